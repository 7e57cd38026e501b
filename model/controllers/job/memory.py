"""In-memory state of the Job controller: what its cache does not reflect yet, per Job.

Models ``ControllerExpectations``, ``uidTrackingExpectations`` and ``backoffStore`` (pkg/controller,
pkg/controller/job). The state is lost on restart and dropped when the Job is deleted.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.pod import Pod
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.effects import Ask, Recall, Remember
from wavetank.model.controllers import expectations
from wavetank.model.controllers.expectations import (
    EXPECTATIONS_TTL,
    Expectations,
    gone_by,
    may_sync_pods,
    owner_uid,
)
from wavetank.model.controllers.job.failures import finished_at
from wavetank.model.controllers.job.pod_counts import Tally, is_tracked
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program
from wavetank.model.semantic_types import Moment
from wavetank.model.values import frozen


@frozen
class Known(Expectations):
    """In-memory state for one Job, in addition to its pod expectations.

    - ``let_go``: UIDs of pods whose tracking finalizer is removed, although the cache still shows
      it.
    - ``failures``: the number of pod failures since the last success.
    - ``last_failure``: the time of the latest failure, on the controller's clock.
    - ``has_ended``: the controller has marked the Job finished, whatever the cache shows
      (``finishedJobExpectations``).
    """

    let_go: tuple[str, ...] = ()
    failures: int = 0
    last_failure: Moment | None = None
    has_ended: bool = False


Memory = FrozenMap[str, Known]
"""In-memory state by Job UID."""

NOTHING_KNOWN = Known()


def known_of(uid: str) -> Program[Ask, Any, Known]:
    """Return the current in-memory state for a Job."""
    memory: Memory = yield Recall()
    return memory.get(uid, NOTHING_KNOWN)


def remember(uid: str, **changes: Any) -> Program[Ask, Any, None]:
    """Update fields of a Job's in-memory state."""
    memory: Memory = yield Recall()
    yield Remember(memory.set(uid, evolve(memory.get(uid, NOTHING_KNOWN), **changes)))


def forget(uid: str) -> Program[Ask, Any, None]:
    """Drop the in-memory state of a finished Job."""
    memory: Memory = yield Recall()
    yield Remember(memory.discard(uid))


def patience(uid: str, now: int) -> Program[Ask, Any, int | None]:
    """Return the seconds until the Job's expectations expire, or None if none are pending."""
    known = yield from known_of(uid)
    return None if may_sync_pods(known, now) else known.since + EXPECTATIONS_TTL + 1 - now


def with_ends(known: Known, of: Tally) -> Known:
    """Return the state with consecutive failures updated from the newly finished pods."""
    failures = list(map(finished_at, of.new_failures))
    if of.new_successes:
        since = max(map(finished_at, of.new_successes))
        failures = [at for at in failures if at > since]
        known = evolve(known, failures=0, last_failure=None)
    last = max(failures, default=known.last_failure)
    return evolve(known, failures=known.failures + len(failures), last_failure=last)


def without_let_go(memory: Memory, pod: Pod) -> Memory:
    """Stop overriding the cache's view of this pod's tracking finalizer."""
    known = memory.get(owner_uid(pod))
    if known is None:
        return memory
    others = tuple(uid for uid in known.let_go if uid != pod.metadata.uid)
    return memory.set(owner_uid(pod), evolve(known, let_go=others))


def observe(memory: Any, event: WatchEvent) -> Any:
    """Update the expectations when a pod is added, is deleted or loses its tracking finalizer."""
    if pod := gone_by(event) or (None if is_tracked(event.obj) else event.obj):
        memory = without_let_go(memory, pod)
    return expectations.observe(memory, event)
