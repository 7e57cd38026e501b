"""L1: an autoscaler counts a rollout's surge pods, and so sees more pods than it requested."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import loaded_web_deployment, web_autoscaler
from wavetank.model.cluster.config import KubeConfig

DEFECT = Anomaly(
    id="L1",
    name="hpa-rollout-surge-feedback",
    title="An autoscaler counts the surge pods of a rollout, and scales up although utilization is "
    "low.",
    source="kubernetes/kubernetes issues 72775 and 84142",
    model="kube",
    breaks=("hpa_never_scales_up_below_target",),
    holds=("hpa_respects_min_and_max_replicas", "hpa_converges_to_target_utilization"),
    faults="none (a rollout in progress)",
    config=KubeConfig(objects=(loaded_web_deployment(1, "430m"), web_autoscaler())),
)
