"""C3: a StatefulSet pod on a partitioned node is force-deleted, and then runs twice."""

from wavetank.core.defects.defect import Anomaly
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.frozen_map import FrozenMap

_WEB_DEPLOYMENT_SPEC = web_deployment().spec

DEFECT = Anomaly(
    id="C3",
    name="sts-split-brain-on-force-delete",
    title="A StatefulSet pod on a partitioned node is force-deleted, and keeps running alongside "
    "its replacement.",
    source="kubernetes/kubernetes issue 61832; documentation: Force Delete StatefulSet Pods",
    model="kube",
    breaks=("pod_name_runs_on_one_node_despite_force_delete",),
    holds=("statefulset_scales_in_ordinal_order",),
    faults="a partitioned node, and a user who force-deletes its pod",
    config=KubeConfig(
        nodes=(example_node("n1", "zone-a"), example_node("n2", "zone-b")),
        objects=(
            StatefulSet(
                ObjectMeta("web"),
                StatefulSetSpec(1, _WEB_DEPLOYMENT_SPEC.selector, _WEB_DEPLOYMENT_SPEC.template),
            ),
        ),
        faults=FrozenMap({"cut node": 1}),
        controllers=("statefulset-controller", "scheduler", "sets-garbage-collector"),
        images=(),
        scales=(),
    ),
)
