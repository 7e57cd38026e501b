"""Symmetry reduction over member ids: the members of a group are interchangeable.

Two things depend on ids and are normalized. A node's election timeout stands in for a random draw;
``time_out`` covers every outcome of that draw for all members equally, so the symmetry holds only
if no clock ticks. The order in which a node queues messages to different members is not visible on
any link.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from wavetank.model.evolve import evolve
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.member import VolatileState
from wavetank.model.renaming import Symmetry
from wavetank.model.semantic_types import MemberId


def normalize_id_dependent_state(memory: VolatileState) -> VolatileState:
    """Return a member's memory with the id-dependent parts normalized."""
    writes = tuple(
        evolve(write, messages=tuple(sorted(write.messages, key=lambda sent: sent.target)))
        for write in memory.writes
    )
    node = evolve(memory.node, timeout=memory.node.config.election_timeout)
    return evolve(memory, node=node, writes=writes)


def member_symmetry(group_of: Callable[[Any], RaftGroup]) -> Symmetry:
    """Return the member symmetry of the Raft group that ``group_of`` extracts from a state."""
    return Symmetry(
        "members",
        MemberId,
        lambda start: group_of(start).ids,
        lambda start: {VolatileState: normalize_id_dependent_state},
        unless=("tick", "raft.tick"),
        blurs=("timeout", "messages"),
    )
