"""H8: a pod is scheduled to a node whose taint was removed, and is evicted for that taint."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import with_spec
from wavetank.model.api.selectors import Taint
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.frozen_map import FrozenMap

_NODE_N1 = example_node("n1", "zone-a")

DEFECT = Anomaly(
    id="H8",
    name="taint-stale-node-cache",
    title="The taint eviction controller observes a new pod before the removal of its node's "
    "taint, and evicts the pod.",
    source="kubernetes/kubernetes issues 119862 and 139992",
    model="kube",
    breaks=("taint_eviction_requires_current_noexecute_taint",),
    holds=("unreachable_node_is_tainted_and_evicted_on_time",),
    faults="none (the pod and node watches are not synchronized)",
    config=KubeConfig(
        nodes=(with_spec(_NODE_N1, taints=(Taint("repair", "", "NoExecute"),)),),
        objects=(web_deployment(1),),
        edits=(_NODE_N1,),
        images=(),
        scales=(),
        faults=FrozenMap(),
    ),
)
