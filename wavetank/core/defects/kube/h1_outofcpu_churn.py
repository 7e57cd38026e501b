"""H1: a pod deleted from the API still runs on its node, so the kubelet rejects the next pod."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.defects.kube.f11_cascade import full_cluster_config
from wavetank.model.cluster.config import web_deployment

DEFECT = Anomaly(
    id="H1",
    name="kubelet-outofcpu-churn",
    title="A pod is bound to a node where a deleted pod is still running, and the kubelet rejects "
    "it with OutOfcpu.",
    source="kubernetes/kubernetes issues 106884, 104560 and 106419",
    model="kube",
    breaks=("kubelet_admits_bound_pods_that_fit",),
    holds=("kubelet_running_pods_fit_allocatable", "kubelet_rejects_only_pods_that_do_not_fit"),
    faults="none (a user force-deletes a pod)",
    config=full_cluster_config({"n1": 500}, (web_deployment(1),)),
)
