"""Finds the steps of a ``raft`` or ``etcd`` trace that a long report folds into one line.

These are the first election, and the work of healthy members while a user's code waits. Any other
step was chosen by the search and has survived shrinking, so its place in the order matters.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby

from wavetank.core.scene import Scene
from wavetank.core.traces.replay import ReplayStep
from wavetank.core.traces.trace import Trace
from wavetank.invariants.plurals import format_count
from wavetank.model.etcd.actions import CommitBackend, RunCompaction
from wavetank.model.etcd.lease_actions import PassSecond, RunLessor
from wavetank.model.etcd.observed import Executed, SecondPassed
from wavetank.model.etcd.quiescence import Replicate
from wavetank.model.etcd.watch_actions import FillStream, ReceiveWatch
from wavetank.model.raft.group.observed import (
    Applied,
    BecameLeader,
    ClockTicked,
    Committed,
    ReadConfirmed,
)
from wavetank.model.raft.group.rules import Apply, Deliver, HearDisk, PassTime, Sync, Tick, TimeOut

_CLOCK_ACTIONS = (Tick, PassTime, PassSecond)
_RAFT_WORK = (Deliver, Sync, HearDisk, Apply)
_ETCD_WORK = (Replicate, CommitBackend, RunCompaction, RunLessor, FillStream, ReceiveWatch)
_ROUTINE_ACTIONS = (*_CLOCK_ACTIONS, *_RAFT_WORK, *_ETCD_WORK)
_RAFT_OBSERVATIONS = (BecameLeader, Committed, Applied, ReadConfirmed, ClockTicked)
_ROUTINE_OBSERVATIONS = (*_RAFT_OBSERVATIONS, Executed, SecondPassed)


def group_steps(trace: Trace, steps: Sequence[ReplayStep]) -> Iterator[list[ReplayStep]]:
    """Yield all steps in groups, of which each takes one line. No group spans a call of a rule."""
    election = _length_of_first_election(steps)
    machine = trace.machine
    calls = machine.calls if machine else ()
    set_up = machine.start if machine else 0
    boundaries = {set_up or election, *(each.start for each in calls)}
    boundaries |= {injection.step for call in calls for injection in call.inside}

    def is_folded(step: ReplayStep) -> bool:
        if step.findings and not trace.is_own_check:
            return False
        if step.number <= election or isinstance(step.action, _CLOCK_ACTIONS):
            return True
        is_in_call = any(each.start < step.number <= each.stop for each in calls)
        is_wait = is_in_call or step.number <= set_up or bool(trace.plain_test)
        return is_wait and isinstance(step.action, _ROUTINE_ACTIONS)

    def section(step: ReplayStep) -> int:
        """Consecutive steps that can be folded together have the same result."""
        if is_folded(step):
            return sum(each < step.number for each in boundaries)
        return -step.number

    return (list(group) for _, group in groupby(steps, section))


def _length_of_first_election(steps: Sequence[ReplayStep]) -> int:
    """Return the number of steps up to the first leader, or 0 if anything else happens in them."""
    for step in steps:
        is_campaign = step.number == 1 and isinstance(step.action, TimeOut)
        if not (is_campaign or isinstance(step.action, _ROUTINE_ACTIONS)):
            break
        if any(isinstance(each, BecameLeader) for each in step.transition.observed):
            return step.number
    return 0


def describe_group(group: Sequence[ReplayStep], scene: Scene) -> Iterator[str]:
    """Yield the line for folded steps, and one for each response or event that a client gets."""
    observed = [each for step in group for each in step.transition.observed]
    news = [each.sentence() for each in observed if isinstance(each, BecameLeader)]
    if group[0].number > 1 and any(isinstance(each.action, _CLOCK_ACTIONS) for each in group):
        news.insert(0, "time passes")
    summary = ", and ".join(news) or "the members do their pending work"
    yield f"{summary} ({format_count(len(group), 'step')} folded)"
    notable = (each for each in observed if not isinstance(each, _ROUTINE_OBSERVATIONS))
    yield from (f"> {text}" for text in map(scene.said, notable) if text)
