"""How long etcd's members have been connected, which decides whether they allow a member change.

A member counts a peer only after five seconds of connection (``numConnectedSince`` in
``etcdserver/util.go``). A process that exits closes its connections. A peer that is paused, cut off
or without power only falls silent, and counts as connected until a read times out
(``rafthttp/peer.go``). Only a model with a clock in seconds keeps track of either.
"""

from __future__ import annotations

from collections.abc import Collection
from itertools import combinations

from wavetank.model.etcd.raft_adapter import is_reachable
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.semantic_types import MemberId

HEALTH_INTERVAL_SECONDS = 5
"""etcd's ``HealthInterval``."""

READ_TIMEOUT_SECONDS = 5
"""etcd's ``DefaultConnReadTimeout``."""


def seems_connected(group: RaftGroup, member: MemberId, peer: MemberId) -> bool:
    """Return whether a member reaches a peer, or has not yet noticed that it does not."""
    return is_reachable(group, member, peer) or _link(member, peer) in group.silent_links


def is_connected_long_enough(group: RaftGroup, member: MemberId, peer: MemberId) -> bool:
    """Return whether a member has seemed connected to a peer for the health interval."""
    return seems_connected(group, member, peer) and _link(member, peer) not in group.new_links


def _link(member: MemberId, peer: MemberId) -> tuple[MemberId, MemberId]:
    return min(member, peer), max(member, peer)


def advance_links(
    group: RaftGroup,
    members: tuple[MemberId, ...],
    seconds: int,
    unpowered: Collection[MemberId] = (),
) -> RaftGroup:
    """Return the group after its links have been in their present state for this long.

    A server that is not one of the ``members`` has not started, or has exited. The hosts of the
    ``unpowered`` ones have lost power.
    """
    new = {link: left - seconds for link, left in group.new_links.items() if left > seconds}
    silent = {}
    not_exited = {each for each in members if each in unpowered or group.node(each) is not None}
    for link in _broken_links(group, members):
        was_connected = group.new_links.get(link) != HEALTH_INTERVAL_SECONDS
        left = group.silent_links.get(link, READ_TIMEOUT_SECONDS) - seconds
        if was_connected and left > 0 and not_exited.issuperset(link):
            silent[link] = left
        else:
            new[link] = HEALTH_INTERVAL_SECONDS
    if new == dict(group.new_links.items()) and silent == dict(group.silent_links.items()):
        return group
    return evolve(group, new_links=FrozenMap(new), silent_links=FrozenMap(silent))


@memoize_last_call
def _broken_links(
    group: RaftGroup, members: tuple[MemberId, ...]
) -> tuple[tuple[MemberId, MemberId], ...]:
    running = {each for each in members if is_reachable(group, each, each)}
    return tuple(
        (one, other)
        for one, other in combinations(group.ids, 2)
        if not ({one, other} <= running and is_reachable(group, one, other))
    )
