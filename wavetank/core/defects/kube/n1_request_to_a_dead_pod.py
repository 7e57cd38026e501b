"""N1: nodes keep sending requests to a pod that has exited, until their rules are updated."""

from wavetank.core.defects.defect import Anomaly
from wavetank.model.assembled.network import NetworkConfig
from wavetank.model.frozen_map import FrozenMap

DEFECT = Anomaly(
    id="N1",
    name="request-to-a-dead-pod",
    title="A deleted pod exits immediately, and requests to it fail until kube-proxy has updated "
    "the forwarding rules on every node.",
    source="kubernetes/kubernetes issues 47597, 85643; KEP-1669",
    model="network",
    breaks=("service_never_routes_to_stopped_pod",),
    holds=("service_with_ready_pod_eventually_responds", "kube_proxy_rules_converge"),
    faults="none (the kubelet and kube-proxy run concurrently)",
    config=NetworkConfig(faults=FrozenMap()),
)
