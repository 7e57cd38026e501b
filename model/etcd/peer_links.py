"""How long etcd's members have been connected, which decides whether they allow a member change.

A member counts a peer only after five seconds of connection (``numConnectedSince`` in
``etcdserver/util.go``). Only a model with a clock in seconds keeps track of that.
"""

from __future__ import annotations

from itertools import combinations

from wavetank.model.etcd.raft_adapter import is_reachable
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.semantic_types import MemberId

HEALTH_INTERVAL_SECONDS = 5
"""etcd's ``HealthInterval``."""


def is_connected_long_enough(group: RaftGroup, member: MemberId, peer: MemberId) -> bool:
    """Return whether a member has been connected to a peer for the health interval."""
    link = (min(member, peer), max(member, peer))
    return is_reachable(group, member, peer) and link not in group.new_links


def advance_links(group: RaftGroup, members: tuple[MemberId, ...], seconds: int) -> RaftGroup:
    """Return the group after its links have been in their present state for this long.

    A server that is not one of the ``members`` has not started, or has exited.
    """
    links = {link: left - seconds for link, left in group.new_links.items() if left > seconds}
    links |= dict.fromkeys(_broken_links(group, members), HEALTH_INTERVAL_SECONDS)
    if links == dict(group.new_links.items()):
        return group
    return evolve(group, new_links=FrozenMap(links))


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
