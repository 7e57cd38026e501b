"""Actions and rules with which a lagging server receives and opens a snapshot."""

from __future__ import annotations

from wavetank.model.etcd.cluster import EtcdWorld, react
from wavetank.model.etcd.quiescence import replication
from wavetank.model.etcd.raft_adapter import hosting
from wavetank.model.etcd.server import with_snapshots_opened
from wavetank.model.interface import Action, Rule, Schedule, Steps, Transition
from wavetank.model.raft.group import rules as raft
from wavetank.model.raft.group.clocks import TICK
from wavetank.model.raft.group.links import DROP, HEAL
from wavetank.model.raft.group.storage_actions import COMPACT
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen


@frozen
class OpenSnapshot(Action):
    """The apply loop of ``server`` opens the snapshots that its member has received."""

    server: MemberId

    def sentence(self) -> str:
        return f"server {self.server} applies the snapshots that it has received"


@frozen
class HealLate(Action):
    """Links heal only after the leader ``server`` has compacted entries that others still need.

    This compound action ends with a snapshot for each partitioned member. Messages queued on the
    cut links are lost, up to the limit of the ``drop`` fault.
    """

    server: MemberId

    def sentence(self) -> str:
        return (
            f"leader {self.server} compacts its log, then the partition heals and followers catch "
            "up"
        )


def works_behind(world: EtcdWorld) -> bool:
    """Return whether running compactions and opening snapshots are separate background steps."""
    return world.config.servers.works_behind


def _cannot_open(world: EtcdWorld, action: OpenSnapshot) -> str | None:
    server = world.server(action.server)
    return (
        None if server and server.received else f"server {action.server} has no snapshot to apply"
    )


def _open(world: EtcdWorld, action: OpenSnapshot) -> Transition[EtcdWorld]:
    server = world.server(action.server)
    assert server is not None
    return react(world, Transition(hosting(world.group, with_snapshots_opened(server))))


def _cannot_heal_late(world: EtcdWorld, action: HealLate) -> str | None:
    group = world.group
    node = group.node(action.server)
    if node is None or node.leader != node.id:
        return f"server {action.server} is not the leader"
    if all(progress.match >= node.applied for progress in node.progress.values()):
        return "no member is behind the leader"
    return HEAL.why_not(group, raft.Heal()) or COMPACT.why_not(group, raft.Compact(node.id))


def _heal_late(world: EtcdWorld, action: HealLate) -> Steps[EtcdWorld]:
    world = yield raft.Compact(action.server)
    for link in world.group.network.cut:
        while DROP.why_not(world.group, raft.Drop(*link)) is None:
            world = yield raft.Drop(*link)
    world = yield raft.Heal()
    if TICK.why_not(world.group, raft.Tick(action.server)) is None:
        world = yield raft.Tick(action.server)
    yield from replication(world)


OPEN_SNAPSHOT: Rule[EtcdWorld] = Rule(
    OpenSnapshot,
    _open,
    lambda world: (world.group.ids,),
    _cannot_open,
    weight=2,
    allowed=works_behind,
)
HEAL_LATE: Schedule[EtcdWorld] = Schedule(
    HealLate,
    _heal_late,
    lambda world: (world.group.ids,),
    _cannot_heal_late,
    weight=48,
    allowed=works_behind,
)
