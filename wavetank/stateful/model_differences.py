"""Finds where a run has met a known difference that makes the model kinder than Kubernetes.

The manual lists them under "Differences from a real cluster". They are read from the writes in
etcd's history when the run is over, so they add nothing to a step.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from wavetank.manifests.inventory.differences import (
    describe_assumed_gate,
    describe_automatic_hints,
)
from wavetank.model.api.batch import CronJob, Job
from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.kinds import kinds_from_crd, owner_of
from wavetank.model.api.meta import condition, controller_of, is_deleting, key_of
from wavetank.model.api.node import READY, Node
from wavetank.model.api.pod import MIRROR_ANNOTATION, Pod, is_terminal
from wavetank.model.api.selectors import matches
from wavetank.model.api.service import EndpointSlice, Service
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.storage import PersistentVolume
from wavetank.model.api.volume_binding import claim_ref_of
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.admission.tolerations import DEFAULT_TOLERATION_SECONDS
from wavetank.model.apiserver.deletion import FOREGROUND_FINALIZER
from wavetank.model.client.flags import COUNTED_DELETIONS_FLAG
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.controllers.cron_job.time_zones import SECONDS_PER_DAY, load_time_zone
from wavetank.model.controllers.job.conditions import is_job_finished
from wavetank.model.controllers.job.indexes import parse_indexes
from wavetank.model.controllers.new_replica_set import ROLLBACK_TO_ANNOTATION
from wavetank.model.controllers.node_lifecycle import ready_condition_status
from wavetank.model.kubelet.static_pods import find_static_pod
from wavetank.model.scheduler.preemption import PREEMPTED_CONDITION
from wavetank.model.services.proxy import slice_service_key
from wavetank.stateful.size_differences import sizes_met


def differences_met(start: ControlPlane, end: ControlPlane) -> Iterator[str]:
    """Yield a warning for each difference that a run between two states has met."""
    writes = list(_writes(start, end))
    for old, new in writes:
        if old is not None and (check := _CHECKS_BY_KIND.get(new.kind)):
            yield from check(end, old, new)
    yield from sizes_met(start, end, writes)
    yield from _check_late_dependents(writes)
    yield from _check_full_disruption(end, writes)
    yield from _check_slow_preemptions(writes)
    yield from uncollected_orphans(start, end)
    yield from _check_surplus_daemons(start, end)


def _writes(start: ControlPlane, end: ControlPlane) -> Iterator[tuple[Any, Any]]:
    """Yield each written object before and after. Of compacted writes, only the sum is known.

    A removal yields the same object twice.
    """
    revision = start.store.revision
    if end.store.compact_revision > revision:
        for kind in (*_CHECKS_BY_KIND, ReplicaSet.kind):
            for new in end.stored_objects(kind):
                if (old := start.stored_object(kind, key_of(new))) != new:
                    yield old, new
    for event in end.store.events_after(revision):
        yield event.previous and event.previous.value, event.current.value


def _check_late_dependents(writes: Iterable[tuple[Any, Any]]) -> Iterator[str]:
    """A real garbage collector looks for dependents when their terminating owner changes.

    A terminating StatefulSet recreates its revision, which does not stall a real deletion.
    """
    waiting = set()
    for old, new in writes:
        meta = new.metadata
        is_created = old is None and new.kind != ControllerRevision.kind
        if is_created and any(each.uid in waiting for each in meta.owner_references):
            yield (
                f"a {new.kind} was created during the foreground deletion of its owner; "
                "Kubernetes may keep both until the owner or another dependent changes"
            )
        if is_deleting(new) and FOREGROUND_FINALIZER in meta.finalizers and new is not old:
            waiting.add(meta.uid)
        else:
            waiting.discard(meta.uid)


def _check_slow_preemptions(writes: Iterable[tuple[Any, Any]]) -> Iterator[str]:
    """Bug F22 needs new room before a victim is deleted. A Lease shows that time has passed."""
    is_late: dict[str, bool] = {}
    for old, new in writes:
        if new.kind == "Lease":
            is_late = dict.fromkeys(is_late, True)
        elif new.kind == Pod.kind:
            if is_deleting(new) or new is old or PREEMPTED_CONDITION not in new.status.conditions:
                is_late.pop(new.metadata.uid, None)
            else:
                is_late.setdefault(new.metadata.uid, False)
        makes_room = (new.kind == Node.kind and not old) or (new.kind == Pod.kind and new is old)
        if makes_room and any(is_late.values()):
            yield (
                "the deletion of a preempted pod was delayed; Kubernetes 1.34 may start a second "
                "preemption meanwhile"
            )


def _check_full_disruption(end: ControlPlane, writes: Sequence[tuple[Any, Any]]) -> Iterator[str]:
    """Go back through the versions of the Nodes, to find a long time in which all were silent."""
    ready = {key_of(each): ready_condition_status(each) for each in end.stored_objects(Node.kind)}
    until = end.clock
    for old, new in reversed(writes):
        if new.kind != Node.kind:
            continue
        if old is None:
            ready.pop(key_of(new), None)
            until = new.metadata.creation_timestamp
            continue
        before = ready_condition_status(old)
        after = condition(new.status.conditions, READY)
        if after is not None and after.status != before:
            since = after.last_transition_time or 0
            are_silent = len(ready) > 1 and set(ready.values()) == {"Unknown"}
            if are_silent and until - since >= DEFAULT_TOLERATION_SECONDS:
                yield (
                    "all nodes were unreachable for five minutes, which stops evictions; "
                    "Kubernetes may still evict the pods of one node"
                )
            ready[key_of(new)] = before
            until = since


def uncollected_orphans(start: ControlPlane, end: ControlPlane) -> Iterator[str]:
    """Yield a warning for each object without an owner, if the run has defined an owner's kind."""
    new_kinds = {
        names
        for each in end.stored_objects(CustomResourceDefinition.kind)
        if start.stored_object(each.kind, key_of(each)) is None
        for names, _ in kinds_from_crd(each)
    }
    if not new_kinds:
        return
    stored = [each.value for each in end.store.keys.values()]
    uids = {each.metadata.uid for each in stored}
    for obj in stored:
        owners = obj.metadata.owner_references
        is_orphan = not is_deleting(obj) and uids.isdisjoint(each.uid for each in owners)
        if is_orphan and any((each.api_version, each.kind) in new_kinds for each in owners):
            yield (
                f"{obj.kind} {key_of(obj)} has no owner, so Kubernetes deletes it; the model does "
                "so only if the owner's CustomResourceDefinition is applied first"
            )


def _check_surplus_daemons(start: ControlPlane, end: ControlPlane) -> Iterator[str]:
    """Anomaly D22 needs a rolling update, and a second pod of the DaemonSet on one node."""
    if COUNTED_DELETIONS_FLAG in end.config.flags:
        return
    for new in end.stored_objects("DaemonSet"):
        old = start.stored_object(new.kind, key_of(new))
        if old is None or old.spec.template == new.spec.template:
            continue
        written = (each.current.value for each in end.store.events_after(start.store.revision))
        strays = (e for e in written if e.kind == Pod.kind and not e.metadata.generate_name)
        if any(controller_of(each) == owner_of(new) for each in strays):
            yield (
                f"DaemonSet {key_of(new)} adopted a pod and rolled out; Kubernetes may then exceed "
                f"maxUnavailable, which the flag {COUNTED_DELETIONS_FLAG} simulates"
            )


def _check_pod(plane: ControlPlane, _old: Pod, new: Pod) -> Iterator[str]:
    machine = plane.machines.get(new.spec.node_name) if plane.config.static_pods else None
    is_static = machine and find_static_pod(machine, key_of(new))
    if is_static and (is_terminal(new) or MIRROR_ANNOTATION not in new.metadata.annotations):
        yield (
            f"static pod {key_of(new)} ended, or another pod had its name; a real kubelet may not "
            "replace that Pod object"
        )


def _check_node(_plane: ControlPlane, old: Node, new: Node) -> Iterator[str]:
    for name, amount in new.status.allocatable.items():
        if "/" not in name and amount > old.status.allocatable.get(name, amount):
            yield (
                f"a write raised the allocatable {name} of node {key_of(new)}; a real kubelet "
                "resets it, so add or replace a node instead"
            )


def _check_deployment(plane: ControlPlane, old: Deployment, new: Deployment) -> Iterator[str]:
    if not new.metadata.annotations.get(ROLLBACK_TO_ANNOTATION, "0").isdecimal():
        yield f"Deployment {key_of(new)} was rolled back, but Kubernetes needs a numeric revision"
    if new.spec.strategy.type != "Recreate" or old.spec.template == new.spec.template:
        return
    ended = filter(is_terminal, plane.objects(Pod, new.metadata.namespace))
    if any(matches(new.spec.selector, each.metadata.labels) for each in ended):
        yield (
            f"Deployment {key_of(new)} was recreated beside a pod that has ended; Kubernetes may "
            "then miss the exit of the last old pod, and start the new ones minutes later"
        )


def _check_stateful_set(plane: ControlPlane, old: StatefulSet, new: StatefulSet) -> Iterator[str]:
    if old.spec.template != new.spec.template:
        yield from describe_assumed_gate(new, plane.config)


def _check_claim_volume(
    plane: ControlPlane, _old: PersistentVolume, new: PersistentVolume
) -> Iterator[str]:
    key, uid = claim_ref_of(new)
    claim = plane.stored_object("PersistentVolumeClaim", key)
    is_bound = (
        claim and claim.metadata.uid == uid and claim.spec.rest.get("volumeName") == key_of(new)
    )
    if is_bound and plane.stored_object(new.kind, key_of(new)) is None:
        yield f"the volume of PersistentVolumeClaim {key} is gone; Kubernetes marks the claim Lost"


def _check_cron_job(_plane: ControlPlane, old: CronJob, new: CronJob) -> Iterator[str]:
    if old.spec.schedule != new.spec.schedule:
        yield (
            f"the new schedule of CronJob {key_of(new)} took effect at once; Kubernetes starts no "
            "missed run before that schedule next fires"
        )
    zone = load_time_zone(new.spec.time_zone)
    skips_midnight = zone and zone.changes and zone.changes[0].at % SECONDS_PER_DAY == 0
    time = new.status.last_schedule_time
    if zone and skips_midnight and time and zone.ahead(time + SECONDS_PER_DAY) > zone.ahead(time):
        yield (
            f"CronJob {key_of(new)} ran on the day before its time zone skips midnight; "
            "Kubernetes may then start a Job on the wrong day"
        )


def _check_job(_plane: ControlPlane, _old: Job, new: Job) -> Iterator[str]:
    """See ``validateJobStatus`` in pkg/apis/batch/validation/validation.go."""
    status = new.status
    count = new.spec.completions or 0
    failed = parse_indexes(status.failed_indexes or "", count)
    overlaps = failed and set(failed).intersection(parse_indexes(status.completed_indexes, count))
    if overlaps or (count and status.start_time is None and is_job_finished(new)):
        yield (
            f"Job {key_of(new)} finished without starting, or an index both failed and succeeded; "
            "Kubernetes rejects that status, so the Job stalls"
        )


def _check_revision(
    _plane: ControlPlane, old: ControllerRevision, new: ControllerRevision
) -> Iterator[str]:
    owner = controller_of(old)
    if owner and owner.kind == StatefulSet.kind and old.metadata.labels != new.metadata.labels:
        yield (
            f"a ControllerRevision of StatefulSet {owner.name} was relabelled; the model releases "
            "one that no longer matches, and Kubernetes does not"
        )


def _check_slice(plane: ControlPlane, old: EndpointSlice, new: EndpointSlice) -> Iterator[str]:
    service = plane.stored_object(Service.kind, slice_service_key(new))
    if service and any("hints" in each.rest for each in old.endpoints):
        yield from describe_automatic_hints(service)
    is_held = is_deleting(new) and set(new.metadata.finalizers) - {FOREGROUND_FINALIZER}
    if is_held and service and not is_deleting(service) and controller_of(new) == owner_of(service):
        yield (
            f"a finalizer held a deleted EndpointSlice of Service {key_of(service)}; Kubernetes "
            "does not replace it meanwhile, so the endpoints go stale"
        )


_CHECKS_BY_KIND: dict[str, Callable[[ControlPlane, Any, Any], Iterator[str]]] = {
    Pod.kind: _check_pod,
    CronJob.kind: _check_cron_job,
    Job.kind: _check_job,
    Node.kind: _check_node,
    PersistentVolume.kind: _check_claim_volume,
    Deployment.kind: _check_deployment,
    StatefulSet.kind: _check_stateful_set,
    ControllerRevision.kind: _check_revision,
    EndpointSlice.kind: _check_slice,
}
"""The checks of an update or a deletion. Each receives the last state of the run."""
