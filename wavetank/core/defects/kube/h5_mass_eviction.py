"""H5: the control plane is partitioned from all nodes, and evicts the pods of all of them."""

from collections.abc import Iterable

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.controllers.zones import ZoneState
from wavetank.model.frozen_map import FrozenMap


def is_full_disruption(states: Iterable[ZoneState]) -> bool:
    """Bug: never detect a full disruption, so every unreachable node counts as lost."""
    return False


DEFECT = Defect(
    id="H5",
    name="node-mass-eviction",
    title="The control plane is partitioned from all nodes, and evicts the pods of every node.",
    source="kubernetes/kubernetes issue 24597, pull request 28897",
    model="kube",
    breaks=("unreachable_node_is_tainted_and_evicted_on_time",),
    faults="a partition of every node",
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"), example_node("n2", "zone-b")),
        objects=(web_deployment(2),),
        faults=FrozenMap({"cut node": 4}),
        max_user_operations=0,
        warm_up=4,
    ),
    replaces=(
        Replacement("wavetank.model.controllers.zones", "is_full_disruption", is_full_disruption),
    ),
)
