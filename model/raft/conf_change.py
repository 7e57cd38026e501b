"""Configuration and configuration change types (etcd-io/raft ``raftpb/confchange.go``).

This module holds only the values and their text forms. ``model/raft/membership.py`` applies a
change to a configuration.
"""

from __future__ import annotations

from wavetank.model.raft.enums import FastEnum
from wavetank.model.semantic_types import Ascending, MemberId
from wavetank.model.values import frozen


class ChangeType(FastEnum):
    """The kind of change to one member. The value is the letter used in etcd's test scripts."""

    ADD_NODE = "v"
    REMOVE_NODE = "r"
    UPDATE_NODE = "u"
    ADD_LEARNER_NODE = "l"


class ConfChangeTransition(FastEnum):
    """The way a change uses joint consensus. The value is etcd's ``ConfChangeTransition`` suffix.

    - ``AUTO``: use a joint configuration only if necessary, and leave it as soon as possible.
    - ``IMPLICIT``: always use one, and leave it as soon as possible.
    - ``EXPLICIT``: always use one, and leave it when an empty change is proposed.
    """

    AUTO = "Auto"
    IMPLICIT = "JointImplicit"
    EXPLICIT = "JointExplicit"


@frozen
class ConfChangeSingle:
    """A change to one member.

    ``type``: the kind of change. ``node``: the member's id.
    """

    type: ChangeType
    node: MemberId

    def sentence(self) -> str:
        """Format the change as in etcd's test scripts, for example ``v4``."""
        return f"{self.type.value}{self.node}"

    def words(self) -> str:
        """Describe the change in a counterexample, for example ``add voter 4``."""
        verb = {"v": "add voter", "l": "add learner", "r": "remove member", "u": "update member"}
        return f"{verb[self.type.value]} {self.node}"


@frozen(cache_hash=True)
class ConfChange:
    """The configuration change in a log entry. An empty change leaves the joint configuration.

    - ``changes``: the single-member changes, applied in order.
    - ``transition``: how the joint configuration, if any, is left.
    - ``v1``: whether this is the legacy format, which holds exactly one change and never uses a
      joint configuration.
    """

    changes: tuple[ConfChangeSingle, ...] = ()
    transition: ConfChangeTransition = ConfChangeTransition.AUTO
    v1: bool = False

    @property
    def leaves_joint(self) -> bool:
        """Whether this change leaves a joint configuration."""
        return not self.changes and self.transition is ConfChangeTransition.AUTO

    @property
    def enters_joint(self) -> bool:
        """Whether this change requires or requests a joint configuration."""
        return self.transition is not ConfChangeTransition.AUTO or len(self.changes) > 1

    @property
    def auto_leave(self) -> bool:
        """Whether the joint configuration is left automatically."""
        return self.transition is not ConfChangeTransition.EXPLICIT

    def sentence(self) -> str:
        """Format the change, for example ``v4 r1``; empty if it leaves a joint configuration."""
        return " ".join(change.sentence() for change in self.changes)


def format_member_ids(ids: tuple[MemberId, ...]) -> str:
    """Format member ids, for example ``(1 2 3)``."""
    return f"({' '.join(str(i) for i in ids)})"


@frozen(cache_hash=True)
class Configuration:
    """The voters and learners of a group (etcd-io/raft ``tracker.Config``, ``raftpb.ConfState``).

    All id tuples are in ascending order.

    - ``voters``: the (incoming) voters.
    - ``outgoing``: the old voters, whose majority is also required while the configuration is
      joint; otherwise empty.
    - ``learners``: members that receive the log but never count towards a quorum.
    - ``learners_next``: outgoing voters that become learners when the joint configuration is left.
    - ``auto_leave``: whether the joint configuration is left automatically once it is applied.
    """

    voters: Ascending[MemberId] = ()
    outgoing: Ascending[MemberId] = ()
    learners: Ascending[MemberId] = ()
    learners_next: Ascending[MemberId] = ()
    auto_leave: bool = False

    @property
    def is_joint(self) -> bool:
        """Whether decisions need both the incoming and the outgoing majority."""
        return bool(self.outgoing)

    def all_voters(self) -> tuple[MemberId, ...]:
        """Return the incoming and outgoing voters, in ascending order."""
        if not self.outgoing:
            return self.voters
        return tuple(sorted({*self.voters, *self.outgoing}))

    def members(self) -> tuple[MemberId, ...]:
        """Return all members that the leader replicates to, in ascending order."""
        return tuple(sorted({*self.voters, *self.outgoing, *self.learners}))

    def sentence(self) -> str:
        """Format the configuration as etcd logs it: ``voters=(1 2 3)&&(1 2) learners=(4)``."""
        text = f"voters={format_member_ids(self.voters)}"
        if self.outgoing:
            text += f"&&{format_member_ids(self.outgoing)}"
        if self.learners:
            text += f" learners={format_member_ids(self.learners)}"
        if self.learners_next:
            text += f" learners_next={format_member_ids(self.learners_next)}"
        return text + " autoleave" if self.auto_leave else text

    def protobuf_sentence(self) -> str:
        """Format as a ConfState in protobuf text: ``voters:1 learners:3 auto_leave:false``."""
        fields = (
            ("voters", self.voters),
            ("learners", self.learners),
            ("voters_outgoing", self.outgoing),
            ("learners_next", self.learners_next),
        )
        parts = [f"{name}:{each}" for name, ids in fields for each in ids]
        return " ".join((*parts, f"auto_leave:{str(self.auto_leave).lower()}"))
