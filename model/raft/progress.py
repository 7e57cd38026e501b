"""Follower progress tracking (etcd-io/raft ``tracker/progress.go``, ``inflights.go``).

A :class:`Progress` is immutable, and each function applies one event to it. It determines what the
leader may send next; this module sends nothing.
"""

from __future__ import annotations

from wavetank.model.evolve import evolve
from wavetank.model.raft.enums import FastEnum
from wavetank.model.semantic_types import Bytes, Index
from wavetank.model.values import SupportsVars, frozen


class ProgressState(FastEnum):
    """The leader's replication mode for a follower. The value is etcd's name for it.

    - ``PROBE``: send one message at a time, until the follower responds.
    - ``REPLICATE``: send optimistically, with ``next`` running ahead.
    - ``SNAPSHOT``: send nothing until the snapshot has arrived.
    """

    PROBE = "StateProbe"
    REPLICATE = "StateReplicate"
    SNAPSHOT = "StateSnapshot"


@frozen
class Progress(SupportsVars):
    """The leader's view of one follower. ``match`` is always less than ``next``.

    - ``match``: the last index known to be on the follower's disk.
    - ``next``: the next index to send.
    - ``state``: the replication mode.
    - ``sent_commit``: the highest commit index in flight to the follower.
    - ``pending_snapshot``: the index of the snapshot in flight, or 0.
    - ``active``: whether the follower has been heard from since the last quorum check.
    - ``paused``: nothing more is sent until the follower responds.
    - ``inflights``: the last index and size in bytes of each unacknowledged MsgApp, ascending.
    - ``learner``: whether the follower is a learner.
    """

    match: Index = Index(0)
    next: Index = Index(1)
    state: ProgressState = ProgressState.PROBE
    sent_commit: Index = Index(0)
    pending_snapshot: Index = Index(0)
    active: bool = False
    paused: bool = False
    inflights: tuple[tuple[Index, Bytes], ...] = ()
    learner: bool = False

    @property
    def is_paused(self) -> bool:
        """Whether sending to the follower is paused."""
        return self.paused or self.state is ProgressState.SNAPSHOT

    def is_full(self, messages: int, size: int | None) -> bool:
        """Return whether the in-flight limit in messages or in bytes has been reached."""
        inflights = self.inflights
        return len(inflights) >= messages or (
            size is not None and sum(each for _, each in inflights) >= size
        )

    def can_bump_commit(self, commit: Index) -> bool:
        """Return whether sending ``commit`` could advance the follower's commit index."""
        return commit > self.sent_commit and self.sent_commit < self.next - 1

    def sentence(self, messages: int, size: int | None) -> str:
        """Format as etcd does, given the limits: ``StateReplicate match=4 next=6 inflight=1``."""
        text = f"{self.state.value} match={self.match} next={self.next}"
        if self.learner:
            text += " learner"
        if self.is_paused:
            text += " paused"
        if self.pending_snapshot:
            text += f" pendingSnap={self.pending_snapshot}"
        if not self.active:
            text += " inactive"
        if self.inflights:
            text += f" inflight={len(self.inflights)}"
            if self.is_full(messages, size):
                text += "[full]"
        return text


def sent_entries(
    progress: Progress, entries: int, size: int, commit: Index, limits: tuple[int, int | None]
) -> Progress:
    """Record that a MsgApp with ``entries`` entries, totalling ``size`` bytes, was sent.

    In the replicate state, a message that reaches or exceeds the in-flight limits counts as a
    probe.
    """
    if progress.state is ProgressState.REPLICATE:
        if entries:
            last = progress.next + entries - 1
            progress = evolve(
                progress, next=last + 1, inflights=(*progress.inflights, (last, size))
            )
        paused = progress.is_full(*limits)
    else:
        paused = progress.paused or entries > 0
    return evolve(progress, paused=paused, sent_commit=commit)


def sent_commit(progress: Progress, commit: Index) -> Progress:
    """Record that a message with commit index ``commit`` was sent."""
    return progress if progress.sent_commit == commit else evolve(progress, sent_commit=commit)


def maybe_update(progress: Progress, index: Index) -> Progress | None:
    """Record an acknowledgement of ``index``. Return None if it is outdated."""
    if index <= progress.match:
        return None
    return evolve(progress, match=index, next=max(progress.next, index + 1), paused=False)


def free_inflights(progress: Progress, index: Index) -> Progress:
    """Release the in-flight messages up to ``index``, which have arrived."""
    remaining = tuple(each for each in progress.inflights if each[0] > index)
    return (
        progress
        if len(remaining) == len(progress.inflights)
        else evolve(progress, inflights=remaining)
    )


def maybe_decrease_to(progress: Progress, rejected: Index, hint: Index) -> Progress | None:
    """Lower ``next`` after the follower rejected the MsgApp that follows index ``rejected``.

    ``hint`` is the index at which its log may match. Return None if the rejection is stale.
    """
    if progress.state is ProgressState.REPLICATE:
        if rejected <= progress.match:
            return None
        next_index = progress.match + 1
        paused = progress.paused
    else:
        if progress.next - 1 != rejected:
            return None
        next_index = max(min(rejected, hint + 1), progress.match + 1)
        paused = False
    return evolve(
        progress,
        next=next_index,
        paused=paused,
        sent_commit=min(progress.sent_commit, next_index - 1),
    )


def _reset_state(progress: Progress, state: ProgressState, next_index: Index) -> Progress:
    return evolve(
        progress,
        state=state,
        paused=False,
        pending_snapshot=0,
        inflights=(),
        next=next_index,
    )


def become_probe(progress: Progress) -> Progress:
    """Switch to probing, starting after the match index or the snapshot that was sent."""
    next_index = progress.match + 1
    if progress.state is ProgressState.SNAPSHOT:
        next_index = max(next_index, progress.pending_snapshot + 1)
    progress = _reset_state(progress, ProgressState.PROBE, next_index)
    return evolve(progress, sent_commit=min(progress.sent_commit, next_index - 1))


def become_replicate(progress: Progress) -> Progress:
    """Switch to optimistic replication, starting after the match index."""
    return _reset_state(progress, ProgressState.REPLICATE, progress.match + 1)


def become_snapshot(progress: Progress, index: Index) -> Progress:
    """Switch to the snapshot state, with a snapshot up to ``index`` in flight."""
    progress = _reset_state(progress, ProgressState.SNAPSHOT, index + 1)
    return evolve(progress, pending_snapshot=index, sent_commit=index)
