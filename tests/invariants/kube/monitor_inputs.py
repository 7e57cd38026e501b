"""Objects and requests for testing history invariants on one observation."""

from __future__ import annotations

from typing import Any

from attrs import evolve

from wavetank.invariants.invariant import declared_invariants
from wavetank.invariants.kube.oracle.ownership import WORKLOAD_KINDS
from wavetank.model.api.batch import (
    CronJob,
    CronJobSpec,
    JobSpec,
    JobTemplate,
)
from wavetank.model.api.daemon_set import DaemonSet, DaemonSetSpec
from wavetank.model.api.json_mapping import UntypedFields, freeze
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, key_of
from wavetank.model.api.pod import PodStatus, ResourceRequirements, with_ready_condition
from wavetank.model.api.stateful_set import (
    StatefulSet,
    StatefulSetSpec,
)
from wavetank.model.api.storage import (
    PersistentVolumeClaim,
    PersistentVolumeClaimSpec,
    StorageClass,
)
from wavetank.model.api.times import parse_time
from wavetank.model.apiserver.requests import UpdateStatus
from wavetank.model.apiserver.watch_cache import CachedObject
from wavetank.model.client.index import InformerCache
from wavetank.model.client.observed import Asked
from wavetank.model.client.view import View
from wavetank.model.cluster.config import batch_job, web_deployment
from wavetank.model.controllers.daemon_set.nodes import new_pod as new_daemon
from wavetank.model.controllers.job.pods import new_pod as new_worker
from wavetank.model.controllers.stateful_set.members import new_pod as new_member
from wavetank.model.frozen_map import FrozenMap

KINDS = (
    "ControllerRevision",
    "CronJob",
    "DaemonSet",
    "Deployment",
    "Job",
    "Node",
    "PersistentVolume",
    "PersistentVolumeClaim",
    "Pod",
    "ReplicaSet",
    "StatefulSet",
    "StorageClass",
)
NOW = parse_time("2026-03-29T01:05:00Z") or 0


def request_violations(monitor: Any, request: Any, *shown: Any) -> list[str]:
    """What the monitor says of a request for the first of these objects; its sender sees all."""
    invariant = next(each for each in declared_invariants() if each.name == monitor.__name__)
    process = invariant.by[0]
    caches = tuple(
        InformerCache.of(
            FrozenMap({key_of(obj): CachedObject(obj, 1) for obj in shown if obj.kind == kind})
        )
        for kind in KINDS
    )
    for name in invariant.by:
        if WORKLOAD_KINDS.get(name, (None,))[0] is type(shown[0]):
            process = name
    view = View(tuple(KINDS), caches, NOW)  # type: ignore[arg-type]
    seen = Asked(process, key_of(shown[0]), request, True, view, None)  # type: ignore[arg-type]
    return list(monitor(invariant.start, seen))


def with_metadata(obj: Any, **metadata: Any) -> Any:
    return evolve(obj, metadata=evolve(obj.metadata, **metadata))


def as_running_pod(pod: Any, owner: Any, name: str, node: str = "n1", **status: Any) -> Any:
    """The pod as it runs, ready for long."""
    metadata = evolve(pod.metadata, name=name, uid=name, owner_references=(owner_of(owner),))
    reported = with_ready_condition(PodStatus(**{"phase": "Running", **status}), True, 0)
    return evolve(pod, metadata=metadata, status=reported, spec=evolve(pod.spec, node_name=node))


WEB = with_metadata(web_deployment(2), uid="web")
_SPEC = WEB.spec
_CLAIMED = freeze({"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"]}})
SET = StatefulSet(
    ObjectMeta("db", uid="db"),
    StatefulSetSpec(2, _SPEC.selector, _SPEC.template, "db", volume_claim_templates=(_CLAIMED,)),
)
LOG = DaemonSet(ObjectMeta("log", uid="log"), DaemonSetSpec(_SPEC.selector, _SPEC.template))
JOB = with_metadata(
    batch_job(JobSpec(2, 3, completion_mode="Indexed", backoff_limit_per_index=1)), uid="job"
)
JOB = evolve(JOB, spec=evolve(JOB.spec, selector=_SPEC.selector))
MEMBER = new_member(SET, SET.spec.template, "db-v2", 0)
DAEMON = new_daemon(LOG, "v2", "n1")
WORKER = with_metadata(new_worker(JOB, 1, None), labels=_SPEC.template.labels)


def status_update(owner: Any, status: Any) -> UpdateStatus:
    return UpdateStatus(evolve(owner, status=status))


def cron(schedule: str, zone: str | None = None, **more: Any) -> CronJob:
    template = JobTemplate(spec=batch_job(JobSpec()).spec)
    spec = CronJobSpec(schedule, template, time_zone=zone, **more)
    return CronJob(ObjectMeta("tick", uid="tick"), spec)


MODES = UntypedFields({"accessModes": ("ReadWriteOnce",)})
FAST = StorageClass(ObjectMeta("fast", ""), "disks.example.com")
CLAIM = PersistentVolumeClaim(
    ObjectMeta("data", uid="claim"),
    PersistentVolumeClaimSpec(
        ResourceRequirements(FrozenMap({"storage": 5})), "", UntypedFields({"volumeName": "b"})
    ),
)
