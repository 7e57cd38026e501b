"""Requests and responses of etcd's membership API (``rpc.proto``, service Cluster)."""

from __future__ import annotations

from wavetank.model.semantic_types import MemberId, Revision
from wavetank.model.values import frozen


@frozen
class Peer:
    """A cluster member as its peers know it.

    - ``id``: the member's id.
    - ``peer_urls``: the URLs at which its peers reach it.
    - ``is_learner``: whether it is a learner.
    """

    id: MemberId
    peer_urls: tuple[str, ...]
    is_learner: bool = False


@frozen
class MemberAdd:
    """Request to add ``peer`` as a member. etcd generates the id; here it is a spare's id."""

    peer: Peer

    def sentence(self) -> str:
        """Describe the request, for example ``add learner 4``."""
        return f"add {'learner' if self.peer.is_learner else 'member'} {self.peer.id}"


@frozen
class MemberRemove:
    """Request to remove the member ``id`` permanently."""

    id: MemberId

    def sentence(self) -> str:
        """Describe the request, for example ``remove member 2``."""
        return f"remove member {self.id}"


@frozen
class MemberPromote:
    """Request to promote the learner ``id`` to a voter."""

    id: MemberId

    def sentence(self) -> str:
        """Describe the request, for example ``promote learner 4``."""
        return f"promote learner {self.id}"


@frozen
class MemberUpdate:
    """Request to set the ``peer_urls`` of the member ``id``."""

    id: MemberId
    peer_urls: tuple[str, ...]

    def sentence(self) -> str:
        """Describe the request, for example ``set the peer URLs of member 2 to http://b:2380``."""
        return f"set the peer URLs of member {self.id} to {', '.join(self.peer_urls) or 'none'}"


@frozen
class MemberList:
    """Request to list the members known to the receiving server."""

    def sentence(self) -> str:
        """Describe the request: ``list the members``."""
        return "list the members"


MemberChange = MemberAdd | MemberRemove | MemberPromote | MemberUpdate
"""Any request that changes the cluster's membership."""


@frozen
class MembersReply:
    """Response with the resulting ``members``, sorted by id.

    ``revision`` is always 0, as etcd reports none here.
    """

    members: tuple[Peer, ...]
    revision: Revision = 0
