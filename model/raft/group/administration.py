"""Operator actions on a Raft group: membership and leadership changes, limited per run."""

from __future__ import annotations

from wavetank.model.interface import Rule
from wavetank.model.raft.conf_change import ChangeType, ConfChange, ConfChangeSingle
from wavetank.model.raft.conf_change import ConfChangeTransition as JointTransition
from wavetank.model.raft.group.actions import (
    GroupTransition,
    OfMember,
    bounded_rule,
    link_domains,
    member_domains,
    new_message,
    nonzero_limit_predicate,
    request_guard,
    running_member_guard,
    some_leader_is_known,
    submit_proposal,
)
from wavetank.model.raft.group.group import RaftGroup, deliver_member_input
from wavetank.model.raft.group.member import VolatileState
from wavetank.model.raft.log import new_proposal_entry
from wavetank.model.raft.message import MessageType
from wavetank.model.raft.node import NO_MEMBER, Role
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen


def _propose_conf_change(
    group: RaftGroup, limit_name: str, member: MemberId, change: ConfChange
) -> GroupTransition:
    return submit_proposal(group, limit_name, member, new_proposal_entry(change=change))


SIMPLE_CHANGE_TYPES = {
    "voter": ChangeType.ADD_NODE,
    "learner": ChangeType.ADD_LEARNER_NODE,
    "remove": ChangeType.REMOVE_NODE,
}
ALL_CHANGE_TYPES = {**SIMPLE_CHANGE_TYPES, "demote": ChangeType.ADD_LEARNER_NODE}


@frozen
class ChangeMember(OfMember):
    """An operator requests, through a member, a membership change for one server.

    - ``change``: ``voter``, ``learner``, ``remove``, or ``demote`` (make it a learner through a
      joint configuration).
    - ``target``: the id of the server to change.
    """

    change: str
    target: MemberId

    def sentence(self) -> str:
        template = {
            "voter": "make member {} a voter",
            "learner": "make member {} a learner",
            "remove": "remove member {}",
            "demote": "demote member {} to learner through joint consensus",
        }[self.change]
        return f"member {self.member} receives a request to {template.format(self.target)}"


@request_guard("changes")
def _why_not_change_member(group: RaftGroup, action: ChangeMember) -> str | None:
    configuration = group.running(action.member).configuration
    target = action.target
    if action.change == "voter" and target in configuration.voters:
        return f"member {target} is already a voter"
    if action.change == "learner" and target in configuration.learners:
        return f"member {target} is already a learner"
    if action.change == "demote" and target not in configuration.voters:
        return f"member {target} is not a voter"
    if action.change == "remove" and target not in configuration.members():
        return f"member {target} is not in the configuration"
    return None


def change_member(group: RaftGroup, action: ChangeMember) -> GroupTransition:
    single = ConfChangeSingle(ALL_CHANGE_TYPES[action.change], action.target)
    change = ConfChange((single,), v1=True)
    if action.change == "demote":
        change = ConfChange((single,), JointTransition.IMPLICIT)
    return _propose_conf_change(group, "changes", action.member, change)


CHANGE_MEMBER_RULE: Rule[RaftGroup] = bounded_rule(
    ChangeMember,
    change_member,
    "changes",
    lambda group: (
        group.ids,
        tuple(ALL_CHANGE_TYPES if group.config.joint_demotions else SIMPLE_CHANGE_TYPES),
        group.ids,
    ),
    _why_not_change_member,
)


CONF_CHANGE_TRANSITIONS = tuple(each.value for each in JointTransition)


@frozen
class ReplaceMember(OfMember):
    """An operator requests, through a member, that one voter replace another in a single change.

    - ``joins``, ``leaves``: the ids of the new voter and of the removed voter.
    - ``transition``: etcd's name for how the joint configuration is left.
    """

    joins: MemberId
    leaves: MemberId
    transition: str = "Auto"

    def sentence(self) -> str:
        suffixes = {
            "Auto": "",
            "JointImplicit": "",
            "JointExplicit": " and stay in the joint configuration",
        }
        return (
            f"member {self.member} receives a request to replace voter {self.leaves} with member "
            f"{self.joins}{suffixes[self.transition]}"
        )


@request_guard("changes")
def _why_not_replace_member(group: RaftGroup, action: ReplaceMember) -> str | None:
    voters = group.running(action.member).configuration.voters
    if action.joins in voters:
        return f"member {action.joins} is already a voter"
    return None if action.leaves in voters else f"member {action.leaves} is not a voter"


def replace_member(group: RaftGroup, action: ReplaceMember) -> GroupTransition:
    changes = (
        ConfChangeSingle(ChangeType.ADD_NODE, action.joins),
        ConfChangeSingle(ChangeType.REMOVE_NODE, action.leaves),
    )
    change = ConfChange(changes, JointTransition(action.transition))
    return _propose_conf_change(group, "changes", action.member, change)


REPLACE_MEMBER_RULE: Rule[RaftGroup] = bounded_rule(
    ReplaceMember,
    replace_member,
    "changes",
    lambda group: (group.ids, group.ids, group.ids, CONF_CHANGE_TRANSITIONS),
    _why_not_replace_member,
)


@frozen
class LeaveJoint(OfMember):
    """An operator requests, through a member, that the group leave its joint configuration."""

    def sentence(self) -> str:
        return f"member {self.member} receives a request to leave the joint configuration"


@running_member_guard
def _why_not_leave_joint(group: RaftGroup, action: LeaveJoint, memory: VolatileState) -> str | None:
    node = memory.node
    if not node.configuration.is_joint or node.configuration.auto_leave:
        return (
            f"member {action.member} is not in a joint configuration that must be left explicitly"
        )
    if group.used.get("leaves", 0) >= group.config.changes:
        return f"the run has reached its limit (changes={group.config.changes})"
    return None if node.leader != NO_MEMBER else f"member {action.member} has no leader"


def leave_joint(group: RaftGroup, action: LeaveJoint) -> GroupTransition:
    return _propose_conf_change(group, "leaves", action.member, ConfChange())


LEAVE_JOINT_RULE: Rule[RaftGroup] = Rule(
    LeaveJoint,
    leave_joint,
    member_domains,
    _why_not_leave_joint,
    weight=2,
    candidates=lambda group: None if some_leader_is_known(group) else (),
    allowed=nonzero_limit_predicate("changes"),
)


@frozen
class TransferLeadership(OfMember):
    """An operator requests, through a member, a leadership transfer to ``target``."""

    target: MemberId

    def sentence(self) -> str:
        return (
            f"member {self.member} receives a request to transfer leadership to member "
            f"{self.target}"
        )


@request_guard("transfers")
def _why_not_transfer_leadership(group: RaftGroup, action: TransferLeadership) -> str | None:
    is_leader = group.running(action.member).leader == action.target
    return f"member {action.target} is already the leader" if is_leader else None


def transfer_leadership(group: RaftGroup, action: TransferLeadership) -> GroupTransition:
    message = new_message(MessageType.TRANSFER_LEADER, action.target, action.member)
    return deliver_member_input(group.use("transfers"), action.member, message)


TRANSFER_LEADERSHIP_RULE: Rule[RaftGroup] = bounded_rule(
    TransferLeadership, transfer_leadership, "transfers", link_domains, _why_not_transfer_leadership
)


@frozen
class ForgetLeader(OfMember):
    """The application makes a member forget its leader."""

    def sentence(self) -> str:
        return f"member {self.member} forgets its leader"


@request_guard("forgets")
def _why_not_forget_leader(group: RaftGroup, action: ForgetLeader) -> str | None:
    is_follower = group.running(action.member).role is Role.FOLLOWER
    return None if is_follower else f"member {action.member} is not a follower"


def forget_leader(group: RaftGroup, action: ForgetLeader) -> GroupTransition:
    message = new_message(MessageType.FORGET_LEADER, action.member, action.member)
    return deliver_member_input(group.use("forgets"), action.member, message)


FORGET_LEADER_RULE: Rule[RaftGroup] = bounded_rule(
    ForgetLeader, forget_leader, "forgets", why_not=_why_not_forget_leader
)
