"""What etcd is asked about its members, and what it answers (``rpc.proto``, service Cluster)."""

from __future__ import annotations

from attrs import frozen

from wavetank.model.sorts import MemberId, Revision


@frozen
class Peer:
    """A member as the others know it.

    ``id``: its own. ``peer_urls``: where they reach it. ``is_learner``: it has no vote.
    """

    id: MemberId
    peer_urls: tuple[str, ...]
    is_learner: bool = False


@frozen
class MemberAdd:
    """Make ``peer`` a member. A real server draws its id; here it is that of a spare."""

    peer: Peer

    def sentence(self) -> str:
        """``add learner 4``."""
        return f"add {'learner' if self.peer.is_learner else 'member'} {self.peer.id}"


@frozen
class MemberRemove:
    """Remove the member ``id``, for good."""

    id: MemberId

    def sentence(self) -> str:
        """``remove member 2``."""
        return f"remove member {self.id}"


@frozen
class MemberPromote:
    """Give the learner ``id`` a vote."""

    id: MemberId

    def sentence(self) -> str:
        """``promote learner 4``."""
        return f"promote learner {self.id}"


@frozen
class MemberUpdate:
    """The member ``id`` is reached at ``peer_urls`` from now on."""

    id: MemberId
    peer_urls: tuple[str, ...]

    def sentence(self) -> str:
        """``move member 2 to http://b:2380``."""
        return f"move member {self.id} to {', '.join(self.peer_urls) or 'no address'}"


@frozen
class MemberList:
    """Which members there are, as far as the server that is asked knows."""

    def sentence(self) -> str:
        """``list the members``."""
        return "list the members"


MemberChange = MemberAdd | MemberRemove | MemberPromote | MemberUpdate
"""What changes the configuration of the group."""


@frozen
class MembersReply:
    """The ``members`` afterwards, ascending by id. ``revision``: always 0, etcd tells none here."""

    members: tuple[Peer, ...]
    revision: Revision = 0
