"""B12: a manifest and a HorizontalPodAutoscaler both set the number of replicas."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import minimal_config, web_autoscaler, with_metadata
from wavetank.model.cluster.config import web_deployment
from wavetank.model.controllers.autoscaling.metrics import LOAD_ANNOTATION_PREFIX
from wavetank.model.frozen_map import FrozenMap

_LOADED_DEPLOYMENT = with_metadata(
    web_deployment(1), annotations=FrozenMap({f"{LOAD_ANNOTATION_PREFIX}cpu": "1100m"})
)

DEFECT = Anomaly(
    id="B12",
    name="deploy-hpa-apply-fight",
    title="Reapplying an unchanged manifest resets the replicas that a HorizontalPodAutoscaler has "
    "set, and deletes pods that the load needs.",
    source="kubernetes/kubernetes issue 25238",
    model="kube",
    breaks=("hpa_replicas_survive_manifest_reapply",),
    holds=("hpa_converges_to_target_utilization",),
    faults="none",
    config=minimal_config(_LOADED_DEPLOYMENT, web_autoscaler(), warm_up=8),
)
