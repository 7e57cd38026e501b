"""An autoscaler follows the load that a Deployment declares, within its bounds and at its pace."""

from __future__ import annotations

from typing import Any

from attrs import evolve

from wavetank.model.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerSpec,
    ScaleTarget,
)
from wavetank.model.api.meta import ObjectMeta, condition
from wavetank.model.assembled.fair_round import fair_round
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.controllers.autoscaling.behavior import History, limited
from wavetank.model.controllers.autoscaling.metrics import LOAD
from wavetank.model.frozen_map import FrozenMap


def world(load: str | None, replicas: int = 1, **spec: Any) -> ControlPlane:
    """A Deployment whose pods request half a cpu each and bear this load, and an autoscaler."""
    web = web_deployment(replicas)
    notes = FrozenMap({} if load is None else {f"{LOAD}cpu": load})
    web = evolve(web, metadata=evolve(web.metadata, annotations=notes))
    wanted = HorizontalPodAutoscalerSpec(ScaleTarget("Deployment", "web"), 1, 5, **spec)
    return KUBE.start(KubeConfig(objects=(web, HorizontalPodAutoscaler(ObjectMeta("web"), wanted))))


def later(plane: ControlPlane, rounds: int) -> tuple[int, HorizontalPodAutoscaler]:
    """(replicas of the Deployment, its autoscaler) after so many fair rounds."""
    for _ in range(rounds):
        plane = fair_round(KUBE, plane)
    scaler = plane.object("HorizontalPodAutoscaler", "default/web")
    return plane.object("Deployment", "default/web").spec.replicas, scaler


def test_there_are_as_many_pods_as_the_load_asks_for() -> None:
    replicas, scaler = later(world("1200m"), 12)
    assert replicas == 3  # 1200m at 80 % of 500m a pod
    assert scaler.status.current_metrics[0]["resource"]["current"]["averageUtilization"] == 80


def test_the_bounds_hold_whatever_the_load() -> None:
    assert later(world("20"), 12)[0] == 5
    assert later(world(None, 9), 3)[0] == 5


def test_without_metrics_nothing_is_scaled_and_it_is_said_why() -> None:
    replicas, scaler = later(world(None, 3), 6)
    active = condition(scaler.status.conditions, "ScalingActive")
    assert replicas == 3
    assert active is not None
    assert (active.status, active.reason) == ("False", "FailedGetResourceMetric")


def test_a_load_that_is_gone_is_waited_out_for_five_minutes() -> None:
    plane = world("400m", 4)
    assert later(plane, 20)[0] == 4
    assert later(plane, 45)[0] == 1


def test_between_two_looks_no_more_is_added_than_the_rules_let() -> None:
    policy = FrozenMap({"type": "Pods", "value": 1, "periodSeconds": 60})
    rules = FrozenMap({"scaleUp": FrozenMap({"policies": (policy,)})})
    assert limited(2, 9, 1, 10, History(), rules, 100)[0] == 3
    assert limited(3, 9, 1, 10, History(changes=((1, 90),)), rules, 100)[0] == 3
    assert limited(3, 9, 1, 10, History(changes=((1, 40),)), rules, 100)[0] == 4


def test_a_tenth_more_than_the_target_is_tolerated() -> None:
    assert [later(world(load, 2), 6)[0] for load in ("860m", "920m")] == [2, 3]
