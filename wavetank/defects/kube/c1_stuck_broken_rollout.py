"""C1: a StatefulSet keeps waiting for a pod that is never ready, even after a template fix."""

from wavetank.defects.defect import Anomaly
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.cluster.config import KubeConfig, web_deployment

_WEB = web_deployment().spec

DEFECT = Anomaly(
    id="C1",
    name="sts-stuck-broken-rollout",
    title="A StatefulSet keeps waiting for a pod of a broken revision after the template is fixed, "
    "until a user deletes the pod.",
    source="kubernetes/kubernetes issue 67250",
    layer="kube",
    breaks=("a_mended_stateful_set_recovers",),
    holds=("stateful_sets_converge", "stateful_pods_come_and_go_in_order"),
    config=KubeConfig(
        objects=(StatefulSet(ObjectMeta("web"), StatefulSetSpec(1, _WEB.selector, _WEB.template)),),
    ),
)
