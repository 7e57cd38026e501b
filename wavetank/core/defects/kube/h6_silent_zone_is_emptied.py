"""H6: evictions stop when all zones are unreachable, but not when only one zone is."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config

DEFECT = Anomaly(
    id="H6",
    name="zone-full-disruption-still-evicts",
    title="When a whole zone is partitioned, its pods are still evicted at the normal rate.",
    source="kubernetes/kubernetes issues 70501 and 110114",
    model="kube",
    breaks=("unreachable_zone_gets_no_noexecute_taints",),
    holds=("unreachable_node_is_tainted_and_evicted_on_time",),
    faults="a partitioned zone",
    config=minimal_config(
        max_user_operations=0, controllers=("node-lifecycle-controller",), faults={"cut node": 1}
    ),
)
