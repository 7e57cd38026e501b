"""Operator actions on a Raft group: membership and leadership changes, limited per run."""

from __future__ import annotations

from wavetank.model.interface import Rule
from wavetank.model.raft.conf_change import ChangeType, ConfChange, ConfChangeSingle
from wavetank.model.raft.conf_change import Transition as JointTransition
from wavetank.model.raft.group.actions import (
    Moved,
    OfMember,
    allowed,
    bounded,
    cannot_ask,
    links,
    members,
    message_to,
    proposed,
    some_leader_is_known,
)
from wavetank.model.raft.group.group import RaftGroup, give
from wavetank.model.raft.log import unplaced
from wavetank.model.raft.message import MessageType
from wavetank.model.raft.node import NONE, Role
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen


def _change(group: RaftGroup, what: str, member: MemberId, change: ConfChange) -> Moved:
    return proposed(group, what, member, unplaced(change=change))


CHANGES = {
    "voter": ChangeType.ADD_NODE,
    "learner": ChangeType.ADD_LEARNER_NODE,
    "remove": ChangeType.REMOVE_NODE,
}
JOINTLY = {**CHANGES, "demote": ChangeType.ADD_LEARNER_NODE}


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
        what = {
            "voter": "make member {} a voter",
            "learner": "make member {} a learner",
            "remove": "remove member {}",
            "demote": "demote member {} to learner through joint consensus",
        }[self.change]
        return f"member {self.member} receives a request to {what.format(self.target)}"


def _cannot_change(group: RaftGroup, action: ChangeMember) -> str | None:
    why = cannot_ask(group, action, "changes")
    if why is not None:
        return why
    now = group.running(action.member).configuration
    target = action.target
    if action.change == "voter" and target in now.voters:
        return f"member {target} is already a voter"
    if action.change == "learner" and target in now.learners:
        return f"member {target} is already a learner"
    if action.change == "demote" and target not in now.voters:
        return f"member {target} is not a voter"
    if action.change == "remove" and target not in now.members():
        return f"member {target} is not in the configuration"
    return None


def change_member(group: RaftGroup, action: ChangeMember) -> Moved:
    single = ConfChangeSingle(JOINTLY[action.change], action.target)
    change = ConfChange((single,), v1=True)
    if action.change == "demote":
        change = ConfChange((single,), JointTransition.IMPLICIT)
    return _change(group, "changes", action.member, change)


CHANGE_MEMBER: Rule[RaftGroup] = bounded(
    ChangeMember,
    change_member,
    "changes",
    lambda group: (
        group.ids,
        tuple(JOINTLY if group.config.joint_demotions else CHANGES),
        group.ids,
    ),
    _cannot_change,
)


TRANSITIONS = tuple(each.value for each in JointTransition)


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
        how = {
            "Auto": "",
            "JointImplicit": "",
            "JointExplicit": " and stay in the joint configuration",
        }
        return (
            f"member {self.member} receives a request to replace voter {self.leaves} with member "
            f"{self.joins}{how[self.transition]}"
        )


def _cannot_replace(group: RaftGroup, action: ReplaceMember) -> str | None:
    why = cannot_ask(group, action, "changes")
    if why is not None:
        return why
    voters = group.running(action.member).configuration.voters
    if action.joins in voters:
        return f"member {action.joins} is already a voter"
    return None if action.leaves in voters else f"member {action.leaves} is not a voter"


def replace_member(group: RaftGroup, action: ReplaceMember) -> Moved:
    changes = (
        ConfChangeSingle(ChangeType.ADD_NODE, action.joins),
        ConfChangeSingle(ChangeType.REMOVE_NODE, action.leaves),
    )
    change = ConfChange(changes, JointTransition(action.transition))
    return _change(group, "changes", action.member, change)


REPLACE_MEMBER: Rule[RaftGroup] = bounded(
    ReplaceMember,
    replace_member,
    "changes",
    lambda group: (group.ids, group.ids, group.ids, TRANSITIONS),
    _cannot_replace,
)


@frozen
class LeaveJoint(OfMember):
    """An operator requests, through a member, that the group leave its joint configuration."""

    def sentence(self) -> str:
        return f"member {self.member} receives a request to leave the joint configuration"


def _cannot_leave(group: RaftGroup, action: LeaveJoint) -> str | None:
    node = group.node(action.member)
    if node is None:
        return f"member {action.member} is down"
    if not node.configuration.is_joint or node.configuration.auto_leave:
        return (
            f"member {action.member} is not in a joint configuration that must be left explicitly"
        )
    if group.used.get("leaves", 0) >= group.config.changes:
        return f"the run has reached its limit (changes={group.config.changes})"
    return None if node.leader != NONE else f"member {action.member} has no leader"


def leave_joint(group: RaftGroup, action: LeaveJoint) -> Moved:
    return _change(group, "leaves", action.member, ConfChange())


LEAVE_JOINT: Rule[RaftGroup] = Rule(
    LeaveJoint,
    leave_joint,
    members,
    _cannot_leave,
    weight=2,
    candidates=lambda group: None if some_leader_is_known(group) else (),
    allowed=allowed("changes"),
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


def _cannot_transfer(group: RaftGroup, action: TransferLeadership) -> str | None:
    why = cannot_ask(group, action, "transfers")
    if why is not None:
        return why
    leads = group.running(action.member).leader == action.target
    return f"member {action.target} is already the leader" if leads else None


def transfer_leadership(group: RaftGroup, action: TransferLeadership) -> Moved:
    message = message_to(MessageType.TRANSFER_LEADER, action.target, action.member)
    return give(group.use("transfers"), action.member, message)


TRANSFER_LEADERSHIP: Rule[RaftGroup] = bounded(
    TransferLeadership, transfer_leadership, "transfers", links, _cannot_transfer
)


@frozen
class ForgetLeader(OfMember):
    """The application makes a member forget its leader."""

    def sentence(self) -> str:
        return f"member {self.member} forgets its leader"


def _cannot_forget(group: RaftGroup, action: ForgetLeader) -> str | None:
    why = cannot_ask(group, action, "forgets")
    if why is not None:
        return why
    follows = group.running(action.member).role is Role.FOLLOWER
    return None if follows else f"member {action.member} is not a follower"


def forget_leader(group: RaftGroup, action: ForgetLeader) -> Moved:
    message = message_to(MessageType.FORGET_LEADER, action.member, action.member)
    return give(group.use("forgets"), action.member, message)


FORGET_LEADER: Rule[RaftGroup] = bounded(
    ForgetLeader, forget_leader, "forgets", why_not=_cannot_forget
)
