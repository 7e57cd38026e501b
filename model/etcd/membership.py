"""Current and removed cluster members (etcd ``server/etcdserver/api/membership/cluster.go``)."""

from __future__ import annotations

from wavetank.model.etcd.errors import (
    MEMBER_EXISTS,
    MEMBER_NOT_FOUND,
    NOT_A_LEARNER,
    PEER_URL_EXISTS,
    TOO_MANY_LEARNERS,
)
from wavetank.model.etcd.member_requests import (
    MemberAdd,
    MemberChange,
    MemberPromote,
    MemberRemove,
    MemberUpdate,
    Peer,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Ascending, MemberId
from wavetank.model.values import frozen

MAX_LEARNERS = 1
"""Maximum number of learners in a cluster (``--max-learners``)."""


@frozen
class Membership:
    """The cluster membership recorded in a store.

    ``peers``: the members by id; empty in a store whose membership never changes. ``removed``: the
    ids of former members, which are never reused.
    """

    peers: FrozenMap[MemberId, Peer] = FrozenMap()
    removed: Ascending[MemberId] = ()

    def voters(self) -> tuple[MemberId, ...]:
        """Return the ids of the voting members, in ascending order."""
        return tuple([peer.id for peer in self.peers.values() if not peer.is_learner])

    def why_not(self, change: MemberChange) -> str:
        """Return the error with which the change is rejected, or "" if it is accepted."""
        if isinstance(change, MemberAdd):
            return self._why_not_add(change.peer)
        if change.id not in self.peers:
            return MEMBER_NOT_FOUND
        if isinstance(change, MemberPromote) and not self.peers[change.id].is_learner:
            return NOT_A_LEARNER
        if isinstance(change, MemberUpdate) and self._is_any_url_taken(change.peer_urls, change.id):
            return PEER_URL_EXISTS
        return ""

    def _why_not_add(self, peer: Peer) -> str:
        if peer.id in self.removed:
            return MEMBER_NOT_FOUND
        if peer.id in self.peers:
            return MEMBER_EXISTS
        if self._is_any_url_taken(peer.peer_urls, peer.id):
            return PEER_URL_EXISTS
        learners = len(self.peers) - len(self.voters())
        return TOO_MANY_LEARNERS if peer.is_learner and learners >= MAX_LEARNERS else ""

    def _is_any_url_taken(self, urls: tuple[str, ...], except_id: MemberId) -> bool:
        others = (peer for peer in self.peers.values() if peer.id != except_id)
        return any(url in peer.peer_urls for peer in others for url in urls)

    def after(self, change: MemberChange) -> Membership:
        """Return the membership after an accepted change."""
        match change:
            case MemberRemove(removed_id):
                return Membership(
                    self.peers.discard(removed_id), tuple(sorted((*self.removed, removed_id)))
                )
            case MemberAdd(new):
                peer = evolve(new, peer_urls=tuple(sorted(new.peer_urls)))
            case MemberPromote():
                peer = evolve(self.peers[change.id], is_learner=False)
            case MemberUpdate():
                peer = with_peer_urls(self.peers[change.id], change.peer_urls)
        return evolve(self, peers=self.peers.set(peer.id, peer))


def with_peer_urls(peer: Peer, peer_urls: tuple[str, ...]) -> Peer:
    """Return ``peer`` with new URLs. A learner remains a learner."""
    return evolve(peer, peer_urls=peer_urls)


def default_peer(member: MemberId, *, is_learner: bool = False) -> Peer:
    """Return a peer with the member's default URL."""
    return Peer(member, (f"http://member-{member}:2380",), is_learner)
