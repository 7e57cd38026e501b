"""G9: bindings are not validated, so two schedulers overcommit and the kubelet rejects a pod."""

from attrs import evolve

from wavetank.core.defects.defect import Anomaly
from wavetank.core.defects.kube.f11_cascade import full_cluster_config
from wavetank.core.variants.scheduler import TWO_SCHEDULERS, web_pod

DEFECT = Anomaly(
    id="G9",
    name="binding-not-revalidated",
    title="Two schedulers assign the same node capacity to two pods, and the kubelet rejects one "
    "of them.",
    source="kubernetes/kubernetes issue 60469",
    model="kube",
    breaks=("multiple_schedulers_never_overcommit_node",),
    holds=("scheduler_binds_only_to_nodes_passing_filters", "kubelet_running_pods_fit_allocatable"),
    faults="none (each scheduler has its own cache)",
    config=evolve(
        full_cluster_config({"n1": 600}, (web_pod("web"), web_pod("job", scheduler_name="batch"))),
        schedulers=TWO_SCHEDULERS,
        max_user_operations=0,
        warm_up=0,
    ),
)
