"""H6: evictions stop when all zones are unreachable, but not when only one zone is."""

from wavetank.defects.defect import Anomaly
from wavetank.variants.building_blocks import minimal_config

DEFECT = Anomaly(
    id="H6",
    name="zone-full-disruption-still-evicts",
    title="When a whole zone is partitioned, its pods are still evicted at the normal rate.",
    source="kubernetes/kubernetes issues 70501 and 110114",
    layer="kube",
    breaks=("a_silent_zone_is_left_alone",),
    holds=("silent_nodes_are_emptied_in_time",),
    faults="a partitioned zone",
    config=minimal_config(
        wishes=0, controllers=("node-lifecycle-controller",), faults={"cut node": 1}
    ),
)
