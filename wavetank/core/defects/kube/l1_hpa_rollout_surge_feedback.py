"""L1: an autoscaler counts a rollout's surge pods, and so sees more pods than it requested."""

from attrs import evolve

from wavetank.core.defects.defect import Anomaly
from wavetank.model.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerSpec,
    ScaleTarget,
)
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.controllers.autoscaling.metrics import LOAD_ANNOTATION_PREFIX
from wavetank.model.frozen_map import FrozenMap

_WEB_DEPLOYMENT = web_deployment(1)
_LOAD_ANNOTATIONS = FrozenMap({f"{LOAD_ANNOTATION_PREFIX}cpu": "430m"})
"""A load of 86% of one pod's request: within the tolerance of the 80% target."""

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
    config=KubeConfig(
        objects=(
            evolve(
                _WEB_DEPLOYMENT,
                metadata=evolve(_WEB_DEPLOYMENT.metadata, annotations=_LOAD_ANNOTATIONS),
            ),
            HorizontalPodAutoscaler(
                ObjectMeta("web"),
                HorizontalPodAutoscalerSpec(ScaleTarget("Deployment", "web"), 1, 5),
            ),
        )
    ),
)
