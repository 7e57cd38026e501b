"""C20: ``completeRollingUpdate`` advances currentRevision only for the strategy RollingUpdate."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetSpec, StatefulSetUpdateStrategy
from wavetank.model.cluster.config import web_deployment

_WEB_DEPLOYMENT_SPEC = web_deployment().spec
_STATEFUL_SET_SPEC = StatefulSetSpec(
    1,
    _WEB_DEPLOYMENT_SPEC.selector,
    _WEB_DEPLOYMENT_SPEC.template,
    update_strategy=StatefulSetUpdateStrategy("OnDelete", None),
)

DEFECT = Anomaly(
    id="C20",
    name="sts-on-delete-keeps-current-revision",
    title="A StatefulSet with the update strategy OnDelete keeps its old currentRevision after "
    "all its pods have been replaced.",
    source="kubernetes/kubernetes pull 136833, fixed in 1.37",
    model="kube",
    breaks=("statefulset_current_revision_follows_completed_update",),
    holds=("statefulset_converges",),
    config=minimal_config(
        StatefulSet(ObjectMeta("web"), _STATEFUL_SET_SPEC),
        nodes=1,
        images=("web:2",),
        max_user_operations=2,
    ),
)
