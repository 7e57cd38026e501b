"""B12: a manifest and a HorizontalPodAutoscaler both set the number of replicas."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import (
    loaded_web_deployment,
    minimal_config,
    web_autoscaler,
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
    config=minimal_config(loaded_web_deployment(1, "1100m"), web_autoscaler(), warm_up=8),
)
