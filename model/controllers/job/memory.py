"""What the Job controller remembers of each Job, by uid: what its cache does not show yet.

Models ``ControllerExpectations``, ``uidTrackingExpectations`` and ``backoffStore`` (pkg/controller,
pkg/controller/job). Rules of this file: it is lost with the process, and forgotten with the Job.
"""

from __future__ import annotations

from typing import Any

from attrs import frozen

from wavetank.model.api.pod import Pod
from wavetank.model.client.asks import Ask, Recall, Remember
from wavetank.model.client.controller import WatchEvent
from wavetank.model.controllers import expectations
from wavetank.model.controllers.expectations import (
    EXPECTATIONS_TTL,
    Expectations,
    gone_by,
    may_sync_pods,
    owner_uid,
)
from wavetank.model.controllers.job.failures import finished_at
from wavetank.model.controllers.job.tally import Tally, is_tracked
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program
from wavetank.model.sorts import Moment


@frozen
class Known(Expectations):
    """What is remembered of one Job, beside the pods that are to appear or to go.

    ``let_go``: uids of pods whose tracking finalizer it has taken off, though its cache shows it.
    ``failures``: since a pod has last succeeded; ``last_failure``: the latest, on its clock.
    ``has_ended``: it has told so, whatever its cache shows (``finishedJobExpectations``).
    """

    let_go: tuple[str, ...] = ()
    failures: int = 0
    last_failure: Moment | None = None
    has_ended: bool = False


Memory = FrozenMap[str, Known]
"""By uid of the Job."""

NOTHING_KNOWN = Known()


def known_of(uid: str) -> Program[Ask, Any, Known]:
    """What the process remembers of a Job now."""
    memory: Memory = yield Recall()
    return memory.get(uid, NOTHING_KNOWN)


def remember(uid: str, **changes: Any) -> Program[Ask, Any, None]:
    """It remembers some of it otherwise from now on."""
    memory: Memory = yield Recall()
    yield Remember(memory.set(uid, evolve(memory.get(uid, NOTHING_KNOWN), **changes)))


def forget(uid: str) -> Program[Ask, Any, None]:
    """The Job is over: nothing of it is remembered."""
    memory: Memory = yield Recall()
    yield Remember(memory.discard(uid))


def patience(uid: str, now: int) -> Program[Ask, Any, int | None]:
    """Seconds until what is expected of the Job is given up, None where nothing is."""
    known = yield from known_of(uid)
    return None if may_sync_pods(known, now) else known.since + EXPECTATIONS_TTL + 1 - now


def with_ends(known: Known, of: Tally) -> Known:
    """The failures in a row, after the pods that no status tells of yet have ended."""
    failures = list(map(finished_at, of.new_failures))
    if of.new_successes:
        since = max(map(finished_at, of.new_successes))
        failures = [at for at in failures if at > since]
        known = evolve(known, failures=0, last_failure=None)
    last = max(failures, default=known.last_failure)
    return evolve(known, failures=known.failures + len(failures), last_failure=last)


def without_let_go(memory: Memory, pod: Pod) -> Memory:
    """The cache is right about the finalizer of this pod."""
    known = memory.get(owner_uid(pod))
    if known is None:
        return memory
    others = tuple(uid for uid in known.let_go if uid != pod.metadata.uid)
    return memory.set(owner_uid(pod), evolve(known, let_go=others))


def observe(memory: Any, event: WatchEvent) -> Any:
    """What was expected has happened: a pod is there, is going, or has no finalizer any more."""
    if pod := gone_by(event) or (None if is_tracked(event.obj) else event.obj):
        memory = without_let_go(memory, pod)
    return expectations.observe(memory, event)
