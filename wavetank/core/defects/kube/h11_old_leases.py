"""H11: a node lifecycle controller with a stale Lease cache considers healthy nodes lost."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config

DEFECT = Anomaly(
    id="H11",
    name="node-stale-lease",
    title="The node lifecycle controller marks a healthy node unreachable, because its stale cache "
    "does not show the renewed Lease.",
    source="KEP-5647, circuit breaking",
    model="kube",
    breaks=("node_with_fresh_lease_is_not_marked_unknown",),
    holds=("unreachable_node_is_tainted_and_evicted_on_time",),
    faults="a watch that stalls for a minute",
    config=minimal_config(
        nodes=1, max_user_operations=0, controllers=("node-lifecycle-controller",)
    ),
)
