"""B22: an image volume needs a reference in a pod, but not in a pod template."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config
from wavetank.model.cluster.config import web_deployment
from wavetank.model.cluster.edits import ObjectPatch

_IMAGE_VOLUME_TEMPLATE = {
    "spec": {"volumes": [{"name": "data", "image": {"pullPolicy": "Always"}}]}
}

DEFECT = Anomaly(
    id="B22",
    name="template-without-image-reference",
    title="A workload whose image volume has no reference is accepted, and every pod that it "
    "creates is rejected.",
    source="kubernetes/kubernetes pull 135989, fixed in 1.37",
    model="kube",
    breaks=("accepted_template_yields_valid_pods",),
    holds=("controller_retries_rejected_request_with_backoff",),
    config=minimal_config(
        web_deployment(1),
        nodes=1,
        patches=(ObjectPatch("Deployment", "*", {"spec": {"template": _IMAGE_VOLUME_TEMPLATE}}),),
    ),
)
