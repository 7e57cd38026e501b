"""Small ``full`` worlds beside the plain one: an operator works on etcd below the control plane."""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.hunts.etcd_variants import CHANGING, CUT_OFF
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.etcd.config import OperatorConfig
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.worlds.full_world import FullConfig

_SMALL = KubeConfig(
    nodes=(example_node("n1", "zone-a"),), objects=(web_deployment(),), api_servers=2
)

_BARE = evolve(
    _SMALL,
    api_servers=1,
    controllers=("deployment-controller", "replicaset-controller"),
    faults=FrozenMap(),
    wishes=24,
)
"""Objects come, change and go, and nothing fails but etcd: most steps are then etcd's."""

VARIANTS: Mapping[str, FullConfig] = {
    "maintenance": FullConfig(
        _SMALL, works_behind=True, operator=OperatorConfig(("compaction", "defragmentation"))
    ),
    "snapshots": FullConfig(_SMALL, CUT_OFF, works_behind=True),
    "slow watches": FullConfig(_SMALL, CUT_OFF, stream_capacity=1),
    "one member": FullConfig(
        _SMALL,
        evolve(CUT_OFF, members=1, terms=4, faults=FrozenMap({"crash": 3})),
        works_behind=True,
        operator=OperatorConfig(("compaction", "defragmentation"), 12),
    ),
    "power cuts": FullConfig(
        _BARE,
        evolve(CUT_OFF, members=1, terms=32, snapshots=0, faults=FrozenMap({"crash": 24})),
        slow_applies=True,
        reboots=True,
    ),
    "slow applies": FullConfig(
        evolve(_BARE, api_servers=2, controllers=(*_BARE.controllers, "reader")),
        evolve(CUT_OFF, members=2, terms=1, snapshots=0, faults=FrozenMap()),
        slow_applies=True,
    ),
    "members": FullConfig(_SMALL, CHANGING, operator=OperatorConfig(("members", "leader"), 12)),
}
"""All of them, by name."""
