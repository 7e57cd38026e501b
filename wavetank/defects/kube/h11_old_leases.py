"""H11: a node lifecycle controller with a stale Lease cache considers healthy nodes lost."""

from wavetank.defects.defect import Anomaly
from wavetank.variants.building_blocks import minimal_config

DEFECT = Anomaly(
    id="H11",
    name="node-stale-lease",
    title="The node lifecycle controller marks a healthy node unreachable, because its stale cache "
    "does not show the renewed Lease.",
    source="KEP-5647, circuit breaking",
    layer="kube",
    breaks=("a_node_that_renews_its_lease_stays_ready",),
    holds=("silent_nodes_are_emptied_in_time",),
    faults="a watch that stalls for a minute",
    config=minimal_config(nodes=1, wishes=0, controllers=("node-lifecycle-controller",)),
)
