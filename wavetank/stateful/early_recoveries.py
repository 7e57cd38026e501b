"""Finds what has recovered sooner in a run than it would in Kubernetes.

Unlike the differences in ``model_differences.py``, these are common and only shift a time. So only
a test that can have a deadline warns of them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from wavetank.manifests.inventory.differences import TOLERATED_SECONDS, describe_early_availability
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.client.flags import NO_TAINT_RETRY_FLAG
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.containers import LoseReadiness
from wavetank.model.cluster.failures import RefuseWrite
from wavetank.model.controllers.cordon_taint import CORDON_TAINT_CONTROLLER
from wavetank.model.interface import Action
from wavetank.model.machines.container import containers_and_sidecars

MAX_WRITES_BETWEEN_HEARTBEATS = 230
"""The requests of a real controller in 10 s: a burst of 30, then 20 a second."""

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
    for event in end.store.events_after(start.store.revision):
        if event.previous is None:
            continue
        old = event.previous.value
        new = event.current.value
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
