"""L4: an autoscaler without a scale-down window removes new pods before their CPU usage counts."""

from wavetank.core.defects.defect import Anomaly
from wavetank.core.variants.building_blocks import loaded_web_deployment, web_autoscaler
from wavetank.model.api.json_mapping import freeze
from wavetank.model.cluster.config import KubeConfig

_NO_STABILIZATION_BEHAVIOR = freeze({"scaleDown": {"stabilizationWindowSeconds": 0}})

DEFECT = Anomaly(
    id="L4",
    name="hpa-flaps-without-window",
    title="An autoscaler without a scale-down window flaps, because new pods take load before "
    "their CPU usage counts.",
    source="pkg/controller/podautoscaler/replica_calculator.go",
    model="kube",
    breaks=("hpa_converges_to_target_utilization",),
    holds=("hpa_replicas_match_metrics",),
    faults="none",
    config=KubeConfig(
        objects=(
            loaded_web_deployment(1, "840m"),
            web_autoscaler(behavior=_NO_STABILIZATION_BEHAVIOR),
        )
    ),
)
