"""D1: a restarted DaemonSet controller does not see an existing pod, and creates another."""

from wavetank.core.defects.defect import Anomaly
from wavetank.model.api.daemon_set import DaemonSet, DaemonSetSpec
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.frozen_map import FrozenMap

_WEB_DEPLOYMENT_SPEC = web_deployment().spec

DEFECT = Anomaly(
    id="D1",
    name="ds-duplicate-on-failover",
    title="A restarted DaemonSet controller lists pods from a lagging API server, and creates a "
    "second pod for a node.",
    source="kubernetes/kubernetes issue 54096",
    model="kube",
    breaks=("daemonset_creates_no_duplicate_pod_on_node",),
    holds=("daemonset_converges_to_one_pod_per_node",),
    faults="a controller that crashes and reconnects to another API server",
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"),),
        objects=(
            DaemonSet(
                ObjectMeta("web"),
                DaemonSetSpec(_WEB_DEPLOYMENT_SPEC.selector, _WEB_DEPLOYMENT_SPEC.template),
            ),
        ),
        faults=FrozenMap({"crash process": 1, "reconnect": 1}),
        controllers=("daemonset-controller", "scheduler"),
        api_servers=2,
    ),
)
