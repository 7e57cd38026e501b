"""The HorizontalPodAutoscaler invariants, on valid and invalid scaling decisions."""

from __future__ import annotations

import pytest
from attrs import evolve

from tests.invariants.kube.batch.test_jobs import observed_request, violation_messages
from wavetank.invariants.kube.autoscaling.scaling_limits import LOAD_PREFIX
from wavetank.invariants.kube.oracle.names import HPA_CONTROLLER
from wavetank.invariants.reference.autoscaling.scaling_rules import (
    hpa_never_scales_up_below_target,
    hpa_respects_min_and_max_replicas,
)
from wavetank.model.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerSpec,
    HorizontalPodAutoscalerStatus,
    ScaleTarget,
)
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Pod, PodStatus, with_ready_condition
from wavetank.model.apiserver.requests import Update
from wavetank.model.cluster.config import web_deployment
from wavetank.model.frozen_map import FrozenMap


@pytest.mark.parametrize(
    ("replicas", "load", "bounds", "little_use"),
    [(2, "900m", 0, 0), (2, "300m", 0, 1), (9, "900m", 1, 0), (3, "", 1, 0)],
)
def test_hpa_scales_within_bounds_and_by_its_metrics(
    replicas: int, load: str, bounds: int, little_use: int
) -> None:
    web = web_deployment(replicas)
    notes = FrozenMap({f"{LOAD_PREFIX}cpu": load} if load else {})
    web = evolve(web, metadata=evolve(web.metadata, annotations=notes))
    pod = Pod(
        ObjectMeta("web-1", labels=web.spec.template.labels),
        web.spec.template.spec,
        with_ready_condition(PodStatus("Running"), True, 0),
    )
    scaler = HorizontalPodAutoscaler(
        ObjectMeta("web"),
        HorizontalPodAutoscalerSpec(ScaleTarget("Deployment", "web"), 1, 5),
        HorizontalPodAutoscalerStatus(1),
    )
    seen = observed_request(HPA_CONTROLLER, Update(web), scaler, pod)
    found = violation_messages(hpa_respects_min_and_max_replicas(None, seen))
    assert len(found) == bounds
    assert len(violation_messages(hpa_never_scales_up_below_target(None, seen))) == little_use
