"""Small ``etcd`` worlds beside the plain one, each with something that a kind of bug needs."""

from __future__ import annotations

from collections.abc import Mapping

from wavetank.model.etcd.cluster import EtcdConfig
from wavetank.model.etcd.config import OperatorConfig, ServerConfig
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

_RAFT = EtcdConfig().raft
_SOUND = evolve(_RAFT, terms=1, snapshots=0, faults=FrozenMap())
_BEHIND = ServerConfig(works_behind=True)

CUT_OFF = evolve(
    _RAFT, terms=2, snapshots=4, entries_max=8, faults=FrozenMap({"cut": 4, "crash": 1, "drop": 32})
)
"""A group whose members fall behind, and are sent snapshots."""

CHANGING = evolve(
    _RAFT, terms=5, spares=1, changes=4, transfers=2, pre_vote=True, check_quorum=True
)
"""A group that an operator changes; as in etcd, who was removed unseats nobody."""

_LEASES = EtcdConfig(
    requests=24, watches=1, servers=ServerConfig(counts_leases=True), raft=evolve(_RAFT, terms=4)
)

VARIANTS: Mapping[str, EtcdConfig] = {
    "leases": _LEASES,
    "checkpoints": evolve(
        _LEASES,
        lease_ttl=4,
        servers=ServerConfig(counts_leases=True, checkpoint_interval=2),
        operator=OperatorConfig(("leader",)),
    ),
    "maintenance": EtcdConfig(
        servers=_BEHIND,
        operator=OperatorConfig(("compaction", "defragmentation", "status")),
        filters=("put", "delete"),
    ),
    "snapshots": EtcdConfig(requests=24, keys=("a",), servers=_BEHIND, raft=CUT_OFF),
    "members": EtcdConfig(raft=CHANGING, operator=OperatorConfig(("members", "leader"), 12)),
    "auth": EtcdConfig(servers=_BEHIND, raft=CUT_OFF, operator=OperatorConfig(("auth",))),
    "quota": EtcdConfig(
        servers=ServerConfig(works_behind=True, quota=330),
        operator=OperatorConfig(("alarms", "compaction", "defragmentation")),
    ),
    "every request": EtcdConfig(requests=64, raft=evolve(_SOUND, members=1)),
    "slow applies": EtcdConfig(
        requests=24, servers=ServerConfig(slow_applies=True), raft=evolve(_SOUND, members=2)
    ),
}
"""All of them, by name."""
