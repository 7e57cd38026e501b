"""What moves in a group without a clock, a client or a fault."""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache

from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.rules import RULES, Apply, Deliver, HearDisk, Sync
from wavetank.model.sorts import MemberId
from wavetank.model.world import Action, Row

PASSES_MOST = 12
"""Passes over all members until nothing moves, at most; a write takes about three."""

_ROWS: dict[type[Action], Row[RaftGroup]] = {row.action: row for row in RULES}


def turns(group: RaftGroup) -> Iterator[Action]:
    """What may move now: each link's oldest message, each disk, each state machine."""
    for source, target in group.network.queues:
        yield Deliver(source, target)
    yield from _chores(tuple(group.members), group.config.async_storage_writes)


@lru_cache(maxsize=64)
def _chores(members: tuple[MemberId, ...], hear: bool) -> tuple[Action, ...]:
    """What members may do by themselves; only those with an asynchronous disk hear of it."""
    kinds = (Sync, HearDisk, Apply) if hear else (Sync, Apply)
    return tuple(kind(member) for kind in kinds for member in members)


def is_possible(group: RaftGroup, action: Action) -> bool:
    """Whether one of the group's own actions is enabled."""
    return _ROWS[type(action)].why_not(group, action) is None
