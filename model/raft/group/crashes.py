"""Crash and restart actions for the members of a Raft group."""

from __future__ import annotations

from wavetank.model.evolve import evolve
from wavetank.model.faults import fault_rule
from wavetank.model.interface import Rule
from wavetank.model.raft.group.actions import Moved, OfMember, is_down, members
from wavetank.model.raft.group.disk import left_after_crash
from wavetank.model.raft.group.group import RaftGroup, became
from wavetank.model.raft.group.member import Outcome, crash_member, restart_member, tear_member
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen

KEPT = ("nothing", "part", "everything")


@frozen
class Crash(OfMember):
    """A member crashes and loses its memory. ``kept`` says how much unsynced data survives."""

    kept: str = "nothing"

    def sentence(self) -> str:
        fate = {"part": "keeps some of", "everything": "keeps all of"}.get(self.kept, "loses")
        return f"member {self.member} crashes and {fate} its unsynced writes"


def _go_down(group: RaftGroup, member: MemberId, outcome: Outcome) -> Moved:
    return became(evolve(group, network=group.network.without(member)), member, outcome)


def _cannot_crash(group: RaftGroup, action: Crash) -> str | None:
    """Disallow a crash known to break etcd's Raft; only the opt-in ``tear`` fault may cause it."""
    if action.kept == "part" and group.config.changes:
        left = left_after_crash(group.members[action.member].disk, action.kept).synced
        committed = max(left.commit, left.snapshot.index)
        if sum(e.change is not None for e in left.log.entries if e.index > committed) > 1:
            return (
                "only the tear fault may keep two configuration changes but lose their commit "
                "index (anomaly W5)"
            )
    return is_down(group, action)


def crash(group: RaftGroup, action: Crash) -> Moved:
    member = action.member
    return _go_down(group, member, crash_member(group.members[member], member, action.kept))


CRASH: Rule[RaftGroup] = fault_rule(
    "crash", Crash, crash, lambda group: (*members(group), KEPT), _cannot_crash, weight=2
)


@frozen
class Tear(OfMember):
    """A member crashes while writing an entry, leaving a torn record at the end of its log."""

    def sentence(self) -> str:
        return f"member {self.member} crashes while writing its last entry (torn write)"


def tear(group: RaftGroup, action: Tear) -> Moved:
    member = action.member
    return _go_down(group, member, tear_member(group.members[member], member))


TEAR: Rule[RaftGroup] = fault_rule("tear", Tear, tear, members, is_down, weight=2)
"""The torn-write fault, enabled only if the configuration sets a limit for ``tear``."""


@frozen
class Restart(OfMember):
    """A member that is down restarts from its disk."""

    def sentence(self) -> str:
        return f"member {self.member} restarts"


def _is_up(group: RaftGroup, action: Restart) -> str | None:
    up = group.members[action.member].memory is not None
    return f"member {action.member} is already running" if up else None


def restart(group: RaftGroup, action: Restart) -> Moved:
    member = action.member
    config = group.config.node_config()
    return became(group, member, restart_member(group.members[member], member, config))


RESTART: Rule[RaftGroup] = Rule(Restart, restart, members, _is_up, weight=6)
