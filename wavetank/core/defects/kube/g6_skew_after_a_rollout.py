"""G6: a rollout ends with skew, because old pods count when the new ones are spread."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.scheduler import SPREAD_OVER_ZONES, config_in_zones, web_with_pod_spec

DEFECT = Anomaly(
    id="G6",
    name="spread-rollout-skew",
    title="Old pods count towards topology spread during a rollout, so each new pod satisfies "
    "maxSkew but all end up in one zone.",
    source="kubernetes/kubernetes issues 98215 and 105661",
    model="kube",
    breaks=("topology_spread_holds_after_rollout",),
    holds=("scheduler_binds_only_to_nodes_passing_filters",),
    faults="none (a rollout without matchLabelKeys)",
    config=config_in_zones(
        "aab",
        web_with_pod_spec(2, topology_spread_constraints=(SPREAD_OVER_ZONES,)),
        images=("web:2",),
        max_user_operations=1,
        warm_up=3,
    ),
)
