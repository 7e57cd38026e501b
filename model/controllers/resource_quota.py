"""ResourceQuota controller: recalculates the usage of each quota.

Models ``pkg/controller/resourcequota``. Admission charges a quota for each creation. This
controller releases the charges for objects that are gone or were never persisted. It recalculates
when a quota is created or its spec changes, when a counted object ends or changes scope, and every
five minutes. It does not recalculate on creations, which its informers may not have seen yet.

Not modelled: object counts for kinds that it does not watch are charged but never released.
"""

from __future__ import annotations

from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.config import ConfigMap, Secret
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.kinds import kind_by_name
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.resize_resources import desired_resources, effective_resource_spec
from wavetank.model.api.service import Service
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.api.untyped_fields import nested_object
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.admission.quota_usage import (
    QuotaUsage,
    entry_applies_to_kind,
    format_quota_entries,
    has_active_deadline,
    matches_quota_scopes,
    object_count_entry,
    parse_quota_entries,
    quota_usage_of,
)
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.effects import Reconciled, Reconciling, requeue_after_error
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import program
from wavetank.model.semantic_types import ProcessName

RESYNC_SECONDS = 300

QUOTA_TRACKED_KINDS = (
    Pod,
    Service,
    PersistentVolumeClaim,
    ConfigMap,
    Secret,
    Deployment,
    ReplicaSet,
    StatefulSet,
    DaemonSet,
    Job,
    CronJob,
)


def unwatched_counts(quota: ResourceQuota) -> list[str]:
    """Return the quota's object counts that the controller never recalculates."""
    kinds = (*RESOURCE_QUOTA_CONTROLLER.watches, *RESOURCE_QUOTA_CONTROLLER.may_watch)
    watched = {object_count_entry(kind_by_name(kind)) for kind in kinds}
    hard = nested_object(quota.spec.rest, "hard")
    return [name for name in hard if name.startswith("count/") and name not in watched]


def is_stuck_terminating(pod: Pod, now: int) -> bool:
    """Return whether a pod is no longer charged (``QuotaV1Pod``, pkg/quota/v1/evaluator/core)."""
    due = pod.metadata.deletion_timestamp
    return due is not None and now > due + (pod.metadata.deletion_grace_period_seconds or 0)


def compute_quota_usage(view: View, quota: ResourceQuota) -> QuotaUsage:
    """Compute a quota's usage from the informer caches."""
    hard = nested_object(quota.spec.rest, "hard")
    used = parse_quota_entries(nested_object(quota.status.rest, "used"))
    totals = {name: used.get(name, 0) for name in hard}
    for kind in view.kinds:
        row = kind_by_name(kind)
        names = [name for name in hard if entry_applies_to_kind(name, row)]
        if not names:
            continue
        totals.update(dict.fromkeys(names, 0))
        for obj in view.list(kind, quota.metadata.namespace):
            if matches_quota_scopes(quota, obj):
                is_stuck = isinstance(obj, Pod) and is_stuck_terminating(obj, view.now)
                usage = {object_count_entry(row): 1} if is_stuck else quota_usage_of(obj, row)
                totals.update({name: totals[name] + usage.get(name, 0) for name in names})
    return totals


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Write one quota's ``status.used`` and ``status.hard``."""
    quota = view.get(ResourceQuota, key)
    if quota is None:
        return Reconciled()
    old_status = quota.status.rest
    status = old_status.update(
        {
            "hard": nested_object(quota.spec.rest, "hard"),
            "used": format_quota_entries(compute_quota_usage(view, quota)),
        }
    )
    if status != old_status:
        updated = evolve(quota, status=evolve(quota.status, rest=status))
        response: Response = yield view.update_status(updated)
        if not response.ok:
            return requeue_after_error(response)
    return Reconciled(requeue_after=RESYNC_SECONDS)


def _changes_quota_scope(event: WatchEvent) -> bool:
    """Return whether a pod has gained a deadline, which moves it to the Terminating scope."""
    return isinstance(event.old, Pod) and has_active_deadline(event.old) != has_active_deadline(
        event.obj
    )


def _changes_pod_usage(event: WatchEvent) -> bool:
    """Return whether a resize has changed what a pod is charged."""
    # A pod's generation is 1 until its spec changes.
    if not isinstance(event.old, Pod) or event.obj.metadata.generation < 2:
        return False
    return desired_resources(effective_resource_spec(event.old)) != desired_resources(
        effective_resource_spec(event.obj)
    )


def _keys_for_event(view: View, event: WatchEvent) -> tuple[str, ...]:
    """Return the quotas whose usage may have dropped, or whose spec changed."""
    if event.kind == ResourceQuota.kind and event.type != "DELETED":
        is_new = event.old is None or event.old.spec != event.obj.spec
        return (event.key,) if is_new else ()
    ended = isinstance(event.obj, Pod) and is_terminal(event.obj)
    ended = ended or _changes_quota_scope(event)  # for the quotas of its old scope
    ended = ended or _changes_pod_usage(event)
    service_changed = event.kind == Service.kind and event.old is not None
    if event.type != "DELETED" and not ended and not service_changed:
        return ()
    return tuple(key_of(each) for each in view.list(ResourceQuota, event.obj.metadata.namespace))


RESOURCE_QUOTA_CONTROLLER = Controller(
    name=ProcessName("resourcequota-controller"),
    watches=(ResourceQuota.kind, *(cls.kind for cls in QUOTA_TRACKED_KINDS)),
    reconcile=reconcile,
    keys=_keys_for_event,
    for_kinds=(ResourceQuota.kind,),
    may_watch=("ReplicationController",),
)
