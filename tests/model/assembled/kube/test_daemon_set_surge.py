"""A DaemonSet whose new pods come first, and have to be ready for a while."""

from typing import Any

import pytest

from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named, variants_of
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.users import RollOut, Scale
from wavetank.model.interface import Action

pytestmark = pytest.mark.slow

ROLLOUT = RollOut("DaemonSet default/log", "web:2")


def daemons_after(*operations: Action) -> list[Any]:
    """The daemons' pods after two minutes; no invariant may break, then or ever."""
    model = model_named("kube")
    run = Run(
        model, variants_of("kube")["update_strategies"], Checker.of(model, invariants_for(model))
    )
    for operation in operations:
        run.step(operation)
    for _ in range(12):
        assert not run.follow(model.recovery(run.state))
    assert not run.settle()
    return [pod for pod in run.state.objects("Pod") if pod.metadata.name.startswith("log")]


def test_old_pod_is_deleted_after_the_new_one_is_available() -> None:
    assert [pod.spec.containers[0].image for pod in daemons_after(ROLLOUT)] == ["web:2", "web:2"]


def test_unschedulable_surge_pod_blocks_the_update_without_violation() -> None:
    pods = daemons_after(Scale("StatefulSet default/web", 5), ROLLOUT)
    assert [pod.spec.node_name for pod in pods] == ["n1", "n2", ""]
