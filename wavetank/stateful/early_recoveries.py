"""Finds the pods that have recovered some seconds sooner in a run than they would in Kubernetes.

Unlike the differences in ``model_differences.py``, these are common and only shift a time. So only
a test that can have a deadline warns of them.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.cluster.cluster import ControlPlane

TOLERATED_SECONDS = 5
"""Times on a real cluster vary by this much anyway."""

_AFTER_BACK_OFF = (
    "a pod recovered early from CrashLoopBackOff; a real kubelet restarts a container several "
    "seconds after its back-off, so allow for that in deadlines"
)


def early_recoveries(start: ControlPlane, end: ControlPlane) -> Iterator[str]:
    """Yield a warning for each early recovery among the writes between two states."""
    crash_looping = set()
    for event in end.store.events_after(start.store.revision):
        if event.previous is None:
            continue
        old = event.previous.value
        new = event.current.value
        if isinstance(new, StatefulSet):
            yield from _check_availability(old, new)
        elif isinstance(new, Pod) and not old.status.ready:
            if _is_crash_looping(old):
                crash_looping.add(old.metadata.uid)
            if new.status.ready and new.metadata.uid in crash_looping:
                yield _AFTER_BACK_OFF


def _is_crash_looping(pod: Pod) -> bool:
    """The first restart has no back-off."""
    statuses = (*pod.status.init_container_statuses, *pod.status.container_statuses)
    waits = (each.state.waiting for each in statuses if each.restart_count)
    return any(each and each.reason == "CrashLoopBackOff" for each in waits)


def _check_availability(old: StatefulSet, new: StatefulSet) -> Iterator[str]:
    seconds = new.spec.min_ready_seconds
    has_risen = new.status.available_replicas > old.status.available_replicas
    if has_risen and seconds > TOLERATED_SECONDS:
        yield (
            f"StatefulSet {key_of(new)} recovered early; Kubernetes 1.34 can wait twice its "
            f"minReadySeconds, so allow another {seconds} s for each pod in deadlines"
        )
