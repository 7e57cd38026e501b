"""Crash and restart actions for the members of a Raft group."""

from __future__ import annotations

from wavetank.model.evolve import evolve
from wavetank.model.faults import fault_rule
from wavetank.model.interface import Rule
from wavetank.model.raft.group.actions import (
    GroupTransition,
    OfMember,
    member_domains,
    why_member_down,
)
from wavetank.model.raft.group.disk import disk_after_crash
from wavetank.model.raft.group.group import RaftGroup, apply_member_outcome
from wavetank.model.raft.group.member import (
    MemberStepResult,
    crash_member,
    crash_with_torn_write,
    restart_member,
)
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen

UNSYNCED_SURVIVAL_LEVELS = ("nothing", "part", "everything")


@frozen
class Crash(OfMember):
    """A member crashes and loses its memory. ``kept`` says how much unsynced data survives."""

    kept: str = "nothing"

    def sentence(self) -> str:
        verb = {"part": "keeps some of", "everything": "keeps all of"}.get(self.kept, "loses")
        return f"member {self.member} crashes and {verb} its unsynced writes"


def _take_member_down(
    group: RaftGroup, member: MemberId, outcome: MemberStepResult
) -> GroupTransition:
    return apply_member_outcome(
        evolve(group, network=group.network.without(member)), member, outcome
    )


def _why_not_crash(group: RaftGroup, action: Crash) -> str | None:
    """Disallow a crash known to break etcd's Raft; only the ``tear`` fault may cause it.

    A member that keeps two configuration changes but loses their commit index campaigns with a
    configuration that is two changes behind, so one term can have two leaders (anomaly W5 in
    docs/reference/bugs.md).
    """
    if action.kept == "part" and group.config.changes:
        surviving = disk_after_crash(group.members[action.member].disk, action.kept).synced
        committed = max(surviving.commit, surviving.snapshot.index)
        if sum(e.change is not None for e in surviving.log.entries if e.index > committed) > 1:
            return (
                "only the tear fault may keep two configuration changes but lose their commit "
                "index (anomaly W5)"
            )
    return why_member_down(group, action)


def crash_member_step(group: RaftGroup, action: Crash) -> GroupTransition:
    member = action.member
    return _take_member_down(
        group, member, crash_member(group.members[member], member, action.kept)
    )


CRASH_RULE: Rule[RaftGroup] = fault_rule(
    "crash",
    Crash,
    crash_member_step,
    lambda group: (*member_domains(group), UNSYNCED_SURVIVAL_LEVELS),
    _why_not_crash,
    weight=2,
)


@frozen
class Tear(OfMember):
    """A member crashes while writing an entry, leaving a torn record at the end of its log."""

    def sentence(self) -> str:
        return f"member {self.member} crashes while writing its last entry (torn write)"


def torn_write_step(group: RaftGroup, action: Tear) -> GroupTransition:
    member = action.member
    return _take_member_down(group, member, crash_with_torn_write(group.members[member], member))


TORN_WRITE_RULE: Rule[RaftGroup] = fault_rule(
    "tear", Tear, torn_write_step, member_domains, why_member_down, weight=2
)
"""The torn-write fault, enabled only if the configuration sets a limit for ``tear``."""


@frozen
class Restart(OfMember):
    """A member that is down restarts from its disk."""

    def sentence(self) -> str:
        return f"member {self.member} restarts"


def _why_not_restart(group: RaftGroup, action: Restart) -> str | None:
    up = group.members[action.member].memory is not None
    return f"member {action.member} is already running" if up else None


def restart_member_step(group: RaftGroup, action: Restart) -> GroupTransition:
    member = action.member
    config = group.config.node_config()
    return apply_member_outcome(
        group, member, restart_member(group.members[member], member, config)
    )


RESTART_RULE: Rule[RaftGroup] = Rule(
    Restart, restart_member_step, member_domains, _why_not_restart, weight=6
)
