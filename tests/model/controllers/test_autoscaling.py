"""An autoscaler follows the load that a Deployment declares, within its bounds and at its pace."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve

from wavetank.model.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerSpec,
    ScaleTarget,
)
from wavetank.model.api.meta import ObjectMeta, condition
from wavetank.model.assembled.fair_round import run_fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.controllers.autoscaling.behavior import (
    RecommendationHistory,
    apply_scaling_limits,
)
from wavetank.model.controllers.autoscaling.metrics import LOAD_ANNOTATION_PREFIX
from wavetank.model.frozen_map import FrozenMap


def autoscaled_cluster(load: str | None, replicas: int = 1, **spec: Any) -> ControlPlane:
    """A Deployment whose pods request half a cpu each and bear this load, and an autoscaler."""
    web = web_deployment(replicas)
    notes = FrozenMap({} if load is None else {f"{LOAD_ANNOTATION_PREFIX}cpu": load})
    web = evolve(web, metadata=evolve(web.metadata, annotations=notes))
    wanted = HorizontalPodAutoscalerSpec(ScaleTarget("Deployment", "web"), 1, 5, **spec)
    return KUBE.start(KubeConfig(objects=(web, HorizontalPodAutoscaler(ObjectMeta("web"), wanted))))


def scale_after_rounds(plane: ControlPlane, rounds: int) -> tuple[int, HorizontalPodAutoscaler]:
    """(replicas of the Deployment, its autoscaler) after so many fair rounds."""
    for _ in range(rounds):
        plane = run_fair_round(KUBE, plane)
    scaler = plane.object("HorizontalPodAutoscaler", "default/web")
    return plane.object("Deployment", "default/web").spec.replicas, scaler


def test_replica_count_follows_the_load() -> None:
    replicas, scaler = scale_after_rounds(autoscaled_cluster("1200m"), 12)
    assert replicas == 3  # 1200m at 80 % of 500m a pod
    assert scaler.status.current_metrics[0]["resource"]["current"]["averageUtilization"] == 80


@pytest.mark.slow
def test_replicas_stay_within_min_and_max_at_any_load() -> None:
    assert scale_after_rounds(autoscaled_cluster("20"), 12)[0] == 5
    assert scale_after_rounds(autoscaled_cluster(None, 9), 3)[0] == 5


def test_missing_metrics_prevent_scaling_and_set_a_condition() -> None:
    replicas, scaler = scale_after_rounds(autoscaled_cluster(None, 3), 6)
    active = condition(scaler.status.conditions, "ScalingActive")
    assert replicas == 3
    assert active is not None
    assert (active.status, active.reason) == ("False", "FailedGetResourceMetric")


@pytest.mark.slow
def test_scale_down_waits_for_the_five_minute_stabilization_window() -> None:
    plane = autoscaled_cluster("400m", 4)
    assert scale_after_rounds(plane, 20)[0] == 4
    assert scale_after_rounds(plane, 45)[0] == 1


def test_scale_up_is_limited_by_scaling_policies() -> None:
    policy = FrozenMap({"type": "Pods", "value": 1, "periodSeconds": 60})
    rules = FrozenMap({"scaleUp": FrozenMap({"policies": (policy,)})})
    assert apply_scaling_limits(2, 9, 1, 10, RecommendationHistory(), rules, 100)[0] == 3
    assert (
        apply_scaling_limits(3, 9, 1, 10, RecommendationHistory(changes=((1, 90),)), rules, 100)[0]
        == 3
    )
    assert (
        apply_scaling_limits(3, 9, 1, 10, RecommendationHistory(changes=((1, 40),)), rules, 100)[0]
        == 4
    )


def test_load_within_ten_percent_of_target_does_not_scale() -> None:
    assert [scale_after_rounds(autoscaled_cluster(load, 2), 6)[0] for load in ("860m", "920m")] == [
        2,
        3,
    ]
