"""Compound actions that run replication until the cluster is quiescent, as it does undisturbed.

They schedule only the Raft group's primitive steps: deliver, sync, receive storage responses and
apply. No clock ticks and no timer fires, so work that needs a new leader keeps waiting.
"""

from __future__ import annotations

from wavetank.model.etcd.cluster import EtcdWorld
from wavetank.model.interface import Action, Schedule, Steps
from wavetank.model.raft.group.background_work import PASSES_MOST, is_possible, turns
from wavetank.model.raft.group.rules import Apply
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen


@frozen
class Replicate(Action):
    """The servers deliver, sync and apply until the cluster is quiescent.

    This bundles primitive steps that often occur without interleaving.
    """

    def sentence(self) -> str:
        return "etcd replicates and applies all pending entries"


@frozen
class ReplicateAround(Action):
    """Replication runs to quiescence, but ``server`` only receives and syncs; it applies
    nothing.
    """

    server: MemberId

    def sentence(self) -> str:
        return f"etcd replicates all pending entries, but server {self.server} does not apply them"


def is_quiet(world: EtcdWorld, but: Action | None = None) -> bool:
    """Return whether no background action is enabled, ignoring the action ``but``."""
    return not any(
        is_possible(world.group, action) and action != but for action in turns(world.group)
    )


def replication(world: EtcdWorld, but: Action | None = None) -> Steps[EtcdWorld]:
    """Deliver, sync and apply until quiescent or for ``PASSES_MOST`` passes, skipping ``but``."""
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
    why_not=lambda world, _: "nothing is pending" if is_quiet(world) else None,
    weight=4,
    sure=True,
)
REPLICATE_AROUND: Schedule[EtcdWorld] = Schedule(
    ReplicateAround,
    lambda world, action: replication(world, Apply(action.server)),
    lambda world: (world.group.ids,),
    lambda world, action: "nothing is pending" if is_quiet(world, Apply(action.server)) else None,
    weight=48,
    allowed=lambda world: world.config.servers.slow_applies,
)
