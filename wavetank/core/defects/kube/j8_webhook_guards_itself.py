"""J8: an admission webhook validates its own pods, so once they are gone none can be created."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.defects.kube.j1_address_repaired_too_early import WEB_SERVICE
from wavetank.model.api.json_mapping import UntypedFields, freeze
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.webhooks import ValidatingWebhookConfiguration
from wavetank.model.apiserver.admission.simulated_webhooks import BEHAVIOUR_ANNOTATION_PREFIX
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.frozen_map import FrozenMap

WEBHOOK_NAME = "pods.example.com"
POD_CREATE_RULE = {
    "apiGroups": [""],
    "apiVersions": ["v1"],
    "resources": ["pods"],
    "operations": ["CREATE"],
}
POD_WEBHOOK = {
    "name": WEBHOOK_NAME,
    "clientConfig": {"service": {"namespace": "default", "name": "web"}},
    "rules": [POD_CREATE_RULE],
    "failurePolicy": "Fail",
    "sideEffects": "None",
    "admissionReviewVersions": ["v1"],
}
WEBHOOK_CONFIGURATION = ValidatingWebhookConfiguration(
    ObjectMeta(
        "guard",
        "",
        annotations=FrozenMap({f"{BEHAVIOUR_ANNOTATION_PREFIX}{WEBHOOK_NAME}": "in-cluster"}),
    ),
    rest=UntypedFields({"webhooks": freeze([POD_WEBHOOK])}),
)

DEFECT = Anomaly(
    id="J8",
    name="webhook-guards-itself",
    title="An admission webhook must admit its own pods, so once they are all gone no pod can be "
    "created.",
    source="kubernetes/kubernetes issue 109964; failurePolicy: Fail",
    model="kube",
    breaks=("replicaset_converges_to_desired_replicas",),
    holds=("endpointslice_endpoints_converge_to_pods",),
    faults="none (a pod is deleted)",
    config=KubeConfig(
        objects=(web_deployment(1), WEB_SERVICE),
        edits=(WEBHOOK_CONFIGURATION,),
        images=(),
        scales=(),
        faults=FrozenMap(),
        warm_up=4,
    ),
)
