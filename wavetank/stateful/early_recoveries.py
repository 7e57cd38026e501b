"""Finds what has recovered sooner in a run than it would in Kubernetes.

Unlike the differences in ``model_differences.py``, these are common and only shift a time. So only
a test that can have a deadline warns of them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

from wavetank.manifests.inventory.differences import TOLERATED_SECONDS, describe_early_availability
from wavetank.manifests.origins import origin_of
from wavetank.model.api.batch import Job
from wavetank.model.api.json_text import parse_json_object
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.apiserver.last_applied import LAST_APPLIED_ANNOTATION
from wavetank.model.client.flags import NO_TAINT_RETRY_FLAG
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.containers import LoseReadiness
from wavetank.model.cluster.failures import RefuseWrite
from wavetank.model.controllers.cordon_taint import CORDON_TAINT_CONTROLLER
from wavetank.model.controllers.revisions import REVISION_HASH_LABEL
from wavetank.model.controllers.stateful_set.members import ordinal_of
from wavetank.model.interface import Action
from wavetank.model.machines.container import containers_and_sidecars
from wavetank.stateful.early_scheduling import EarlyScheduling
from wavetank.stateful.write_history import Write, WriteHistory

MAX_WRITES_BETWEEN_HEARTBEATS = 230
"""The requests of a real controller in 10 s: a burst of 30, then 20 a second."""

MAX_POLLED_SECONDS = 600
"""How long crd_finalizer.go polls every 5 s, a minute at a time, until its back-off is longer."""

_AFTER_BACK_OFF = (
    "a pod recovered early from CrashLoopBackOff; a real kubelet restarts a container several "
    "seconds after its back-off, so allow for that in deadlines"
)


def early_recoveries(
    start: ControlPlane, end: ControlPlane, actions: Sequence[Action]
) -> Iterator[str]:
    """Yield a warning for each early recovery in the run between two states."""
    yield from _check_taint_retries(end, actions)
    yield from _check_bursts(start, end)
    failed_probes = {each.pod for each in actions if isinstance(each, LoseReadiness)}
    crash_looping = set()
    history = WriteHistory(start, end)
    scheduling = EarlyScheduling(history)
    for write in history:
        yield from scheduling.check(write)
        yield from _check_owned_pod(history, write)
        old, new, is_removal = write
        if old is None:
            continue
        if is_removal and is_deleting(old):
            yield from _check_overdue_removal(history, old)
        if isinstance(new, StatefulSet):
            if new.status.available_replicas > old.status.available_replicas:
                yield from describe_early_availability(new)
        elif isinstance(new, Pod) and not old.status.ready:
            if _is_crash_looping(old):
                crash_looping.add(old.metadata.uid)
            if new.status.ready and new.metadata.uid in crash_looping:
                yield _AFTER_BACK_OFF
            if new.status.ready and key_of(new) in failed_probes:
                yield from _check_readiness_probes(new)
    yield from scheduling.check_end()


def _check_overdue_removal(history: WriteHistory, obj: Any) -> Iterator[str]:
    """A real controller treats a long wait for a removal as an error, and backs off."""
    waited = history.now - obj.metadata.deletion_timestamp
    if obj.kind == "CustomResourceDefinition" and waited > MAX_POLLED_SECONDS:
        yield (
            f"{obj.kind} {key_of(obj)} recovered early from a long wait for its objects; "
            "Kubernetes backs off, so allow minutes for its removal in deadlines"
        )
    elif obj.kind == Pod.kind and not obj.metadata.finalizers:
        for each in filter(is_deleting, history.objects("Namespace").values()):
            due = each.metadata.deletion_timestamp + obj.spec.termination_grace_period_seconds
            if key_of(each) == obj.metadata.namespace and history.now > due + TOLERATED_SECONDS:
                yield (
                    f"terminating namespace {key_of(each)} recovered early from an overdue pod; "
                    "Kubernetes backs off, so allow another 60 s in deadlines"
                )


def _check_owned_pod(history: WriteHistory, write: Write) -> Iterator[str]:
    old, pod, is_removal = write
    if pod.kind != Pod.kind or not (reference := controller_of(pod)):
        return
    owner = history.objects(reference.kind).get(reference.uid)
    if isinstance(owner, Job) and is_removal and _backs_off_beside_ready_pods(owner):
        yield (
            f"Job {key_of(owner)} recovered early from a deleted pod; Kubernetes 1.34.3 keeps "
            "that pod until the Job's back-off ends, so allow for that in deadlines"
        )
    if isinstance(owner, StatefulSet) and old is None:
        status = owner.status
        is_updated = pod.metadata.labels.get(REVISION_HASH_LABEL) != status.current_revision
        is_out_of_turn = ordinal_of(pod) < owner.spec.start + status.current_replicas
        if is_updated and is_out_of_turn and _omits_rolling_update(history.end, owner):
            yield (
                f"StatefulSet {key_of(owner)} recovered early from losing a pod in a rollout; "
                "Kubernetes recreates it in the old version, unless you set "
                "updateStrategy.rollingUpdate"
            )


def _backs_off_beside_ready_pods(job: Job) -> bool:
    """Such a Job cannot write its status, or release a pod (kubernetes/kubernetes#139428)."""
    status = job.status
    wanted = job.spec.parallelism or 0
    if job.spec.completions is not None:
        wanted = min(wanted, job.spec.completions - status.succeeded)
    uncounted = status.uncounted_terminated_pods
    has_failures = status.failed or (uncounted and uncounted.failed)
    return bool(has_failures and status.ready and status.active < wanted)


def _omits_rolling_update(plane: ControlPlane, owner: StatefulSet) -> bool:
    """``SetDefaults_StatefulSet`` adds a partition only if the strategy has no type either.

    The model always adds one, so this reads the manifest.
    """
    manifest: Any = parse_json_object(owner.metadata.annotations.get(LAST_APPLIED_ANNOTATION, ""))
    for each in plane.config.objects:
        if not manifest and each.kind == owner.kind and key_of(each) == key_of(owner):
            place = origin_of(each)
            manifest = place and place.tree and place.tree.plain()
    strategy = (manifest or {}).get("spec", {}).get("updateStrategy") or {}
    return strategy.get("type") == "RollingUpdate" and strategy.get("rollingUpdate") is None


def _is_crash_looping(pod: Pod) -> bool:
    """The first restart has no back-off."""
    statuses = (*pod.status.init_container_statuses, *pod.status.container_statuses)
    waits = (each.state.waiting for each in statuses if each.restart_count)
    return any(each and each.reason == "CrashLoopBackOff" for each in waits)


def _check_readiness_probes(pod: Pod) -> Iterator[str]:
    probes = filter(None, (each.readiness_probe for each in containers_and_sidecars(pod.spec)))
    seconds = max((each.success_threshold * each.period_seconds for each in probes), default=0)
    if seconds > TOLERATED_SECONDS:
        yield (
            "a pod recovered early from lose_readiness; a real one must first pass "
            f"successThreshold probes, so allow another {seconds} s in deadlines"
        )


def _check_taint_retries(plane: ControlPlane, actions: Sequence[Action]) -> Iterator[str]:
    """Anomaly H20."""
    refused = {each.process.partition("#")[0] for each in actions if isinstance(each, RefuseWrite)}
    if CORDON_TAINT_CONTROLLER.name in refused and NO_TAINT_RETRY_FLAG not in plane.config.flags:
        yield (
            "a node's unschedulable taint recovered early from a failed request; Kubernetes waits "
            f"for the Node's next change, which the flag {NO_TAINT_RETRY_FLAG} simulates"
        )


def _check_bursts(start: ControlPlane, end: ControlPlane) -> Iterator[str]:
    """A write has no timestamp, but the renewal of a Lease shows that time has passed."""
    written: defaultdict[str, set[str]] = defaultdict(set)
    for event in end.store.events_after(start.store.revision):
        kind = event.current.value.kind
        if kind == "Lease":
            written.clear()
        written[kind].add(event.current.key)
        if len(written[kind]) > MAX_WRITES_BETWEEN_HEARTBEATS:
            yield (
                f"the cluster recovered early from a change of over {MAX_WRITES_BETWEEN_HEARTBEATS}"
                f" {kind} objects; a real controller writes 20 a second, so allow for that in "
                "deadlines"
            )
            return
