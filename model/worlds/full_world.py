"""The control plane over replicated etcd, as one world.

Rules of this file: the control plane's code and etcd's are those of the ``kube`` and ``etcd``
layers, and what passes between them is in ``cluster/over_etcd.py``. Here is how it starts.
"""

from __future__ import annotations

from attrs import frozen

from wavetank.model.cluster.cast import Cast
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.over_etcd import WATCH, connect_all, etcd_moved, etcd_of
from wavetank.model.cluster.start import start_plane
from wavetank.model.etcd.cluster import EtcdConfig, EtcdWorld, react, start_etcd
from wavetank.model.etcd.config import OperatorConfig, ServerConfig
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.raft.group.group import REPLICATION_ONLY, RaftConfig, RaftGroup
from wavetank.model.sorts import Moment
from wavetank.model.world import Transition

Moved = Transition["FullWorld"]


@frozen
class FullConfig:
    """A control plane, and the Raft group that keeps its store.

    The bounds and fault budgets of both hold; the group's bounds on proposals and reads do not
    count here, because those come from the control plane.

    ``kube``: of the control plane. ``raft``: of the group. ``works_behind``: etcd's servers run
    compactions and open snapshots in steps of their own. ``operator``: what he asks of etcd.
    ``stream_capacity``: responses on their way from etcd to an API server at most.
    ``slow_applies``: as in ``ServerConfig``. ``reboots``: a crash of a member is often followed
    by its recovery at once.
    """

    kube: KubeConfig = KubeConfig()
    raft: RaftConfig = evolve(
        REPLICATION_ONLY,
        terms=4,
        entries_max=8,
        faults=FrozenMap({"crash": 1, "cut": 1, "drop": 2, "duplicate": 1, "reorder": 1}),
    )
    works_behind: bool = False
    operator: OperatorConfig = OperatorConfig()
    stream_capacity: int = 4
    slow_applies: bool = False
    reboots: bool = False


@frozen
class FullWorld:
    """The control plane, with the replicated etcd that it stands on.

    ``config``: how both were set up. ``plane``: the control plane, with its etcd within.
    """

    config: FullConfig
    plane: ControlPlane

    @property
    def etcd(self) -> EtcdWorld:
        """The etcd below."""
        return etcd_of(self.plane)


def start_full(cast: Cast, config: FullConfig, begins: Moment = 0) -> FullWorld:
    """Every member of etcd has the configured objects, none leads yet; all processes run.

    ``begins``: what the clocks say.
    Raises ``ValueError`` for an object that the API server refuses.
    """
    plane = start_plane(cast, config.kube, begins)
    of_etcd = EtcdConfig(
        clients=0,
        requests=0,
        watches=0,
        watch_ids=(WATCH,),
        stream_capacity=config.stream_capacity,
        raft=config.raft,
        servers=ServerConfig(works_behind=config.works_behind, slow_applies=config.slow_applies),
        operator=config.operator,
    )
    return FullWorld(config, connect_all(plane, start_etcd(of_etcd, plane.store)))


def with_plane(world: FullWorld, moved: Transition[ControlPlane]) -> Moved:
    """The world after a step of its control plane."""
    return Transition(FullWorld(world.config, moved.world), moved.observed)


def with_etcd(world: FullWorld, moved: Transition[EtcdWorld]) -> Moved:
    """The world after a step of etcd: what has arrived reaches the API servers."""
    return with_plane(world, etcd_moved(world.plane, moved))


def with_group(world: FullWorld, moved: Transition[RaftGroup]) -> Moved:
    """The world after a step of the Raft group below etcd."""
    return with_etcd(world, react(world.etcd, moved))
