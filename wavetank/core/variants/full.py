"""Small ``full`` variants, in which an operator maintains the etcd under the control plane."""

from __future__ import annotations

from collections.abc import Mapping
from random import Random

from wavetank.core.variants.etcd import LAGGING_GROUP, RECONFIGURED_GROUP, random_raft_config
from wavetank.model.assembled.full_state import FullConfig
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.etcd.config import OperatorConfig
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

_ONE_NODE_CLUSTER = KubeConfig(
    nodes=(example_node("n1", "zone-a"),), objects=(web_deployment(),), api_servers=2
)

_ETCD_FOCUSED_CLUSTER = evolve(
    _ONE_NODE_CLUSTER,
    api_servers=1,
    controllers=("deployment-controller", "replicaset-controller"),
    faults=FrozenMap(),
    max_user_operations=24,
)
"""A cluster in which objects are created, changed and deleted and only etcd fails, so that most
steps are etcd's.
"""

VARIANTS: Mapping[str, FullConfig] = {
    "maintenance": FullConfig(
        _ONE_NODE_CLUSTER,
        works_behind=True,
        operator=OperatorConfig(("compaction", "defragmentation")),
    ),
    "snapshots": FullConfig(_ONE_NODE_CLUSTER, LAGGING_GROUP, works_behind=True),
    "slow watches": FullConfig(_ONE_NODE_CLUSTER, LAGGING_GROUP, stream_capacity=1),
    "one member": FullConfig(
        _ONE_NODE_CLUSTER,
        evolve(LAGGING_GROUP, members=1, terms=4, faults=FrozenMap({"crash": 3})),
        works_behind=True,
        operator=OperatorConfig(("compaction", "defragmentation"), 12),
    ),
    "power cuts": FullConfig(
        _ETCD_FOCUSED_CLUSTER,
        evolve(LAGGING_GROUP, members=1, terms=32, snapshots=0, faults=FrozenMap({"crash": 24})),
        slow_applies=True,
        reboots=True,
    ),
    "slow applies": FullConfig(
        evolve(
            _ETCD_FOCUSED_CLUSTER,
            api_servers=2,
            controllers=(*_ETCD_FOCUSED_CLUSTER.controllers, "reader"),
        ),
        evolve(LAGGING_GROUP, members=2, terms=1, snapshots=0, faults=FrozenMap()),
        slow_applies=True,
    ),
    "members": FullConfig(
        _ONE_NODE_CLUSTER, RECONFIGURED_GROUP, operator=OperatorConfig(("members", "leader"), 12)
    ),
}
"""The variants, by name."""


def random_config(random: Random) -> FullConfig:
    """Return a random variant with random sizes, options and faults in both Kubernetes and etcd."""
    base = random.choice(list(VARIANTS.values()))
    kube = evolve(
        base.kube,
        objects=(web_deployment(random.randint(1, 3)),),
        api_servers=random.randint(1, 3),
        watch_window=random.choice((8, base.kube.watch_window)),
        faults=FrozenMap(
            {name: n for name, n in _ONE_NODE_CLUSTER.faults.items() if random.random() < 0.5}
        ),
    )
    return evolve(
        base,
        kube=kube,
        raft=base.raft if base.raft is RECONFIGURED_GROUP else random_raft_config(random),
        works_behind=random.random() < 0.5,
        stream_capacity=random.choice((1, 2, 4)),
        slow_applies=random.random() < 0.3,
    )
