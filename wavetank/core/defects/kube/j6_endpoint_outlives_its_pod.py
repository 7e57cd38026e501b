"""J6: a terminating pod exits before it is removed from its Service's endpoints."""

from wavetank.core.defects.defect import Anomaly
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap

DEFECT = Anomaly(
    id="J6",
    name="endpoint-outlives-its-pod",
    title="A terminating pod exits before it is removed from its Service's endpoints, and still "
    "receives requests.",
    source="kubernetes/kubernetes issue 47597, KEP-1669",
    model="kube",
    breaks=("endpoint_is_unready_before_pod_stops",),
    holds=("endpointslice_endpoints_converge_to_pods",),
    faults="none (the kubelet and the EndpointSlice controller run concurrently)",
    config=KubeConfig(faults=FrozenMap(), warm_up=3),
)
