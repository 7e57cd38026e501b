"""Transport reports to a leader: unreachable followers and snapshot status."""

from __future__ import annotations

from wavetank.model.interface import Rule
from wavetank.model.raft.group.actions import (
    GroupTransition,
    OfMember,
    link_domains,
    new_message,
    nonzero_limit_predicate,
)
from wavetank.model.raft.group.group import RaftGroup, deliver_member_input
from wavetank.model.raft.message import MessageType
from wavetank.model.raft.node import Role
from wavetank.model.raft.progress import Progress, ProgressState
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen


def _target_progress(
    group: RaftGroup, action: ReportUnreachable | ReportSnapshot
) -> Progress | None:
    node = group.node(action.member)
    if node is None or node.role is not Role.LEADER:
        return None
    progress: Progress | None = node.progress.get(action.target)
    return progress


@frozen
class ReportUnreachable(OfMember):
    """The transport reports to a leader that ``target`` is unreachable."""

    target: MemberId

    def sentence(self) -> str:
        return (
            f"the transport reports to member {self.member} that member {self.target} is "
            "unreachable"
        )


def _why_not_report_unreachable(group: RaftGroup, action: ReportUnreachable) -> str | None:
    progress = _target_progress(group, action)
    if progress is None or progress.state is not ProgressState.REPLICATE:
        return f"member {action.member} is not replicating to member {action.target}"
    reachable = (
        not group.network.is_cut(action.member, action.target)
        and group.members[action.target].memory is not None
    )
    return f"member {action.target} is reachable" if reachable else None


def report_unreachable(group: RaftGroup, action: ReportUnreachable) -> GroupTransition:
    message = new_message(MessageType.UNREACHABLE, action.target, action.member)
    return deliver_member_input(group, action.member, message)


REPORT_UNREACHABLE_RULE: Rule[RaftGroup] = Rule(
    ReportUnreachable,
    report_unreachable,
    link_domains,
    _why_not_report_unreachable,
    weight=1,
    candidates=lambda group: None if group.leaders() else (),
)


@frozen
class ReportSnapshot(OfMember):
    """The transport reports to a leader the status of a snapshot sent to ``target``.

    ``lost``: True if the snapshot was lost, False if it arrived.
    """

    target: MemberId
    lost: bool = False

    def sentence(self) -> str:
        outcome = "was lost" if self.lost else "was delivered"
        return (
            f"the transport reports to member {self.member} that its snapshot for member "
            f"{self.target} {outcome}"
        )


def _why_not_report_snapshot(group: RaftGroup, action: ReportSnapshot) -> str | None:
    node = group.node(action.member)
    may_have_sent = node is not None and node.role is Role.LEADER and node.log.compacted > 0
    if group.config.late_reports and may_have_sent and action.target != action.member:
        return None
    progress = _target_progress(group, action)
    if progress is None or progress.state is not ProgressState.SNAPSHOT:
        return f"member {action.member} has not sent a snapshot to member {action.target}"
    in_flight = group.network.waiting(action.member, action.target)
    if any(message.type is MessageType.SNAP for message in in_flight):
        return "the snapshot is still in flight"
    return None


def report_snapshot(group: RaftGroup, action: ReportSnapshot) -> GroupTransition:
    message = new_message(MessageType.SNAP_STATUS, action.target, action.member, reject=action.lost)
    return deliver_member_input(group, action.member, message)


REPORT_SNAPSHOT_RULE: Rule[RaftGroup] = Rule(
    ReportSnapshot,
    report_snapshot,
    lambda group: (*link_domains(group), (False, True)),
    _why_not_report_snapshot,
    weight=2,
    candidates=lambda group: None if group.leaders() else (),
    allowed=nonzero_limit_predicate("snapshots"),
)
