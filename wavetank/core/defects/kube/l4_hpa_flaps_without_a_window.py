"""L4: an autoscaler without a scale-down window removes new pods before their CPU usage counts."""

from wavetank.core.defects.defect import Anomaly
from wavetank.model.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerSpec,
    ScaleTarget,
)
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.controllers.autoscaling.metrics import LOAD_ANNOTATION_PREFIX
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

_WEB_DEPLOYMENT = web_deployment(1)
_METADATA_WITH_LOAD = evolve(
    _WEB_DEPLOYMENT.metadata, annotations=FrozenMap({f"{LOAD_ANNOTATION_PREFIX}cpu": "840m"})
)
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
            evolve(_WEB_DEPLOYMENT, metadata=_METADATA_WITH_LOAD),
            HorizontalPodAutoscaler(
                ObjectMeta("web"),
                HorizontalPodAutoscalerSpec(
                    ScaleTarget("Deployment", "web"), 1, 5, behavior=_NO_STABILIZATION_BEHAVIOR
                ),
            ),
        )
    ),
)
