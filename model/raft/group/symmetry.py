"""No member of a group is special.

Two things go by name. How long a node waits before it stands for election stands for a draw, of
which ``time_out`` is every outcome, for every member alike: so no clock may tick. In which order a
node puts down what it sends to different members, no link shows.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from wavetank.model.evolve import evolve
from wavetank.model.raft.group.group import RaftGroup
from wavetank.model.raft.group.member import Memory
from wavetank.model.renaming import Symmetry
from wavetank.model.sorts import MemberId


def anonymous(memory: Memory) -> Memory:
    """The memory of a member without what goes by name."""
    writes = tuple(
        evolve(write, messages=tuple(sorted(write.messages, key=lambda sent: sent.target)))
        for write in memory.writes
    )
    node = evolve(memory.node, timeout=memory.node.config.election_timeout)
    return evolve(memory, node=node, writes=writes)


def of_members(group_of: Callable[[Any], RaftGroup]) -> Symmetry:
    """That of the members of the group within a world."""
    return Symmetry(
        "members",
        MemberId,
        lambda start: group_of(start).ids,
        lambda start: {Memory: anonymous},
        unless=("tick", "raft.tick"),
        blurs=("timeout", "messages"),
    )
