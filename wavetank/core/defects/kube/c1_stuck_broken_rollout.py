"""C1: a StatefulSet keeps waiting for a pod that is never ready, even after a template fix."""

from wavetank.core.defects.defect import Anomaly
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec
from wavetank.model.cluster.config import KubeConfig, web_deployment

_WEB_DEPLOYMENT_SPEC = web_deployment().spec

DEFECT = Anomaly(
    id="C1",
    name="sts-stuck-broken-rollout",
    title="A StatefulSet keeps waiting for a pod of a broken revision after the template is fixed, "
    "until a user deletes the pod.",
    source="kubernetes/kubernetes issue 67250",
    model="kube",
    breaks=("statefulset_ordered_recovers_from_bad_template",),
    holds=("statefulset_converges", "statefulset_scales_in_ordinal_order"),
    config=KubeConfig(
        objects=(
            StatefulSet(
                ObjectMeta("web"),
                StatefulSetSpec(1, _WEB_DEPLOYMENT_SPEC.selector, _WEB_DEPLOYMENT_SPEC.template),
            ),
        ),
    ),
)
