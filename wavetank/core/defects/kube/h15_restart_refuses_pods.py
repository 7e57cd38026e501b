"""H15: a node loses a label, and its restarted kubelet rejects running pods that require it."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import (
    DEPLOYMENT_CONTROLLERS,
    with_metadata,
    with_pod_template,
)
from wavetank.model.api.node import Node
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.frozen_map import FrozenMap


def with_labels(node: Node, **labels: str) -> Node:
    """Return the node with these labels added."""
    return with_metadata(node, labels=node.metadata.labels.update(labels))


N1 = example_node("n1", "zone-a")
SSD_DEPLOYMENT = with_pod_template(web_deployment(1), node_selector=FrozenMap({"disk": "ssd"}))

DEFECT = Anomaly(
    id="H15",
    name="kubelet-restart-refuses-running-pods",
    title="A restarted kubelet rejects running pods whose required node label has since been "
    "removed.",
    source="kubernetes/kubernetes issues 123859 and 124586",
    model="kube",
    breaks=("kubelet_never_rejects_running_pod",),
    holds=("kubelet_rejects_only_pods_that_do_not_fit",),
    faults="a kubelet crash",
    config=KubeConfig(
        nodes=(with_labels(N1, disk="ssd"),),
        objects=(SSD_DEPLOYMENT,),
        edits=(N1,),
        images=(),
        scales=(),
        faults=FrozenMap({"crash process": 4}),
        controllers=DEPLOYMENT_CONTROLLERS,
        warm_up=4,
    ),
)
