"""F9: capacity that one scheduler frees by preemption is not reserved against another."""

from attrs import evolve

from wavetank.core.defects.defect import Anomaly
from wavetank.core.defects.kube.f11_cascade import HIGH, full_cluster_config
from wavetank.core.variants.kube import deployment_with_priority
from wavetank.core.variants.scheduler import TWO_SCHEDULERS, web_with_pod_spec

DEFECT = Anomaly(
    id="F9",
    name="preempt-two-schedulers-livelock",
    title="One scheduler preempts a pod, and another scheduler binds the replacement to the freed "
    "capacity, in an endless loop.",
    source="kubernetes/kubernetes issue 130429",
    model="kube",
    breaks=(
        "preemption_does_not_repeat_endlessly",
        "pod_stays_pending_only_if_infeasible",
        "scheduler_eventually_binds_pod_that_fits",
        "replicaset_converges_to_desired_replicas",
    ),
    holds=(
        "scheduler_binds_only_to_nodes_passing_filters",
        "preemption_selects_lower_priority_victims_in_cache",
    ),
    faults="none (the second scheduler is faster)",
    config=evolve(
        full_cluster_config(
            {"n1": 600},
            (HIGH, web_with_pod_spec(1, scheduler_name="batch")),
            deployment_with_priority("db", "high", 500),
        ),
        schedulers=TWO_SCHEDULERS[::-1],
        max_user_operations=1,
    ),
)
