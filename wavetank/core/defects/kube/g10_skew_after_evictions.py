"""G10: a replacement pod is scheduled while its zone is drained, and is never moved back.

The spread constraint is soft here. With a hard constraint, the reported race needs a scheduler that
sees the replacement before the eviction, which cannot happen with a single pod watch.
"""

from attrs import evolve

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.scheduler import SPREAD_OVER_ZONES, config_in_zones, web_with_pod_spec
from wavetank.model.scheduler.spread import SOFT

DEFECT = Anomaly(
    id="G10",
    name="spread-eviction-skew",
    title="A pod that is evicted during a drain is replaced in another zone and never moved back, "
    "leaving three zones with 0, 1 and 2 pods.",
    source="kubernetes/kubernetes issues 122909 and 105661",
    model="kube",
    breaks=("topology_spread_holds_after_evictions",),
    holds=("scheduler_binds_only_to_nodes_passing_filters",),
    faults="none (a node is drained and then uncordoned)",
    config=config_in_zones(
        "abc",
        web_with_pod_spec(
            3, topology_spread_constraints=(evolve(SPREAD_OVER_ZONES, when_unsatisfiable=SOFT),)
        ),
        max_user_operations=6,
        warm_up=3,
    ),
)
