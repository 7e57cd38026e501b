"""H1: a pod deleted from the API still runs on its node, so the kubelet rejects the next pod."""

from wavetank.defects.defect import Anomaly
from wavetank.defects.kube.f11_cascade import full_cluster_config
from wavetank.model.cluster.config import web_deployment

DEFECT = Anomaly(
    id="H1",
    name="kubelet-outofcpu-churn",
    title="A pod is bound to a node where a deleted pod is still running, and the kubelet rejects "
    "it with OutOfcpu.",
    source="kubernetes/kubernetes issues 106884, 104560 and 106419",
    layer="kube",
    breaks=("kubelets_have_room_for_what_is_sent",),
    holds=("a_machine_has_what_it_promises", "kubelets_refuse_what_does_not_fit"),
    faults="none (a user force-deletes a pod)",
    config=full_cluster_config({"n1": 500}, (web_deployment(1),)),
)
