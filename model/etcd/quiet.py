"""Lets the servers work until nothing moves any more: what often happens without interference.

Rules of this file: a schedule of the group's own small steps (deliver, sync, hear the disk, apply)
and nothing else. No clock ticks and no timer fires, so what needs a new leader goes on waiting.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.etcd.cluster import EtcdWorld
from wavetank.model.raft.group.rules import Apply
from wavetank.model.raft.group.work import PASSES_MOST, is_possible, turns
from wavetank.model.sorts import MemberId
from wavetank.model.world import Action, Schedule, Steps


@frozen
class Replicate(Action):
    """The servers deliver, sync and apply until nothing moves.

    A sequence of smaller steps that often comes without anything in between.
    """

    def sentence(self) -> str:
        return "etcd's members replicate and apply all that is under way"


@frozen
class ReplicateAround(Action):
    """The same, but the apply loop of ``server`` is busy: it hears, syncs, and applies nothing."""

    server: MemberId

    def sentence(self) -> str:
        return f"etcd's members replicate all that is under way; {self.server} applies none of it"


def is_quiet(world: EtcdWorld, but: Action | None = None) -> bool:
    """Whether nothing moves without a clock, a client or a fault, ``but`` for one step."""
    return not any(
        is_possible(world.group, action) and action != but for action in turns(world.group)
    )


def replication(world: EtcdWorld, but: Action | None = None) -> Steps[EtcdWorld]:
    """Deliver, sync and apply in turn until all is quiet (or for so many passes); never ``but``."""
    for _ in range(PASSES_MOST):
        moved = False
        for action in tuple(turns(world.group)):
            if is_possible(world.group, action) and action != but:
                world = yield action
                moved = True
        if not moved:
            return


REPLICATE: Schedule[EtcdWorld] = Schedule(
    Replicate,
    lambda world, action: replication(world),
    why_not=lambda world, _: "nothing moves" if is_quiet(world) else None,
    weight=4,
    sure=True,
)
REPLICATE_AROUND: Schedule[EtcdWorld] = Schedule(
    ReplicateAround,
    lambda world, action: replication(world, Apply(action.server)),
    lambda world: (world.group.ids,),
    lambda world, action: "nothing moves" if is_quiet(world, Apply(action.server)) else None,
    weight=48,
    allowed=lambda world: world.config.servers.slow_applies,
)
