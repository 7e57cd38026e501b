"""G1: the old and the new scheduler leader bind pods without seeing each other's bindings."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.scheduler import ONE_PER_NODE, config_in_zones, web_pod
from wavetank.model.frozen_map import FrozenMap

DEFECT = Anomaly(
    id="G1",
    name="sched-leader-overlap-antiaffinity",
    title="The old and the new scheduler leader bind at the same time, and place two pods with "
    "required anti-affinity on one node.",
    source="kubernetes/kubernetes issue 65257",
    model="kube",
    breaks=("anti_affinity_holds_across_scheduler_failover",),
    holds=("scheduler_binds_only_to_nodes_passing_filters",),
    faults="a leader that keeps working after its Lease expires, and a stale cache",
    config=config_in_zones(
        "a",
        web_pod("web-b", affinity=ONE_PER_NODE),
        web_pod("web-a", affinity=ONE_PER_NODE),
        controllers=("scheduler",),
        controller_replicas=2,
        faults=FrozenMap({"miss deadline": 2, "break watch": 4}),
    ),
)
