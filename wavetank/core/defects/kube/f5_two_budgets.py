"""F5: two PodDisruptionBudgets select the same pod, so a drain of its node never finishes."""

from attrs import evolve

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import web_pdb
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.frozen_map import FrozenMap

_FIRST_PDB = web_pdb(max_unavailable=1)

DEFECT = Anomaly(
    id="F5",
    name="pdb-multi",
    title="A pod that two PodDisruptionBudgets select can never be evicted, so a drain of its node "
    "never finishes.",
    source="pkg/registry/core/pod/storage/eviction.go; documentation: Disruptions",
    model="kube",
    breaks=("node_drain_completes",),
    holds=("pdb_status_matches_cache",),
    faults="none",
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"), example_node("n2", "zone-b")),
        objects=(web_deployment(2), _FIRST_PDB, evolve(_FIRST_PDB, metadata=ObjectMeta("all"))),
        images=(),
        scales=(),
        faults=FrozenMap(),
        max_user_operations=2,
        warm_up=4,
    ),
)
