"""The calm waits for a rollout as long as it rightly takes, and no longer for one that hangs."""

from typing import Any

import pytest
from attrs import evolve

from wavetank.core.extensions import invariants_for
from wavetank.core.runs.recovery import CalmResult, run_calm_phase
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.oracle.convergence import (
    BASE_ROUNDS,
    MAX_ROLLOUT_ROUNDS,
    rollout_rounds,
    rounds_to_converge,
)
from wavetank.model.api.workloads import Deployment, DeploymentStrategy, RollingUpdate
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import RollOut
from wavetank.model.interface import Action, Model


def slow(replicas: int, min_ready_seconds: int) -> Deployment:
    """One pod at a time, each ready for so long."""
    web = web_deployment(replicas)
    spec = evolve(
        web.spec,
        min_ready_seconds=min_ready_seconds,
        progress_deadline_seconds=min_ready_seconds + 600,
        strategy=DeploymentStrategy(rolling_update=RollingUpdate(1, 0)),
    )
    return evolve(web, spec=spec)


def rolled_out(deployment: Deployment) -> Any:
    """All its pods are available, and then it gets another image."""
    nodes = tuple(example_node(f"n{number}", "zone-a") for number in (1, 2, 3))
    world = KUBE.start(KubeConfig(nodes=nodes, objects=(deployment,)))
    for _ in range(4):
        for action in KUBE.calm(world):
            if KUBE.why_not(world, action) is None:
                world = KUBE.step(world, action).world
    world = KUBE.step(world, PassTime(deployment.spec.min_ready_seconds or 10)).world
    return KUBE.step(world, RollOut("default/web", "web:2")).world


def calm_of(world: Any, layer: Model[Any] = KUBE, name: str = "") -> CalmResult[Any]:
    asked = [inv for inv in invariants_for(KUBE) if name in ("", inv.name)]
    checker = Checker.of(layer, asked)
    return run_calm_phase(checker, checker.start(world)[0], world)


@pytest.mark.slow
def test_a_rollout_whose_pods_have_to_be_ready_for_long_is_waited_for() -> None:
    verdict = calm_of(rolled_out(slow(1, 700)))
    assert (verdict.verdict, verdict.findings) == ("reached", ())
    assert verdict.rounds > BASE_ROUNDS


def without_deployment_controller(plane: Any) -> tuple[Action, ...]:
    """A fair round, but for the one who would have to roll out."""
    return tuple(a for a in KUBE.calm(plane) if a != CatchUp("deployment-controller"))


@pytest.mark.slow
def test_a_rollout_that_never_completes_is_told_however_slow_it_may_be() -> None:
    world = rolled_out(slow(1, 100))
    stuck = evolve(KUBE, calm=without_deployment_controller)
    verdict = calm_of(world, stuck, "deployment_rollout_completes")
    assert verdict.verdict == "livelock"
    assert "has no ReplicaSet for its current pod template" in verdict.findings[0].evidence[0]
    never_the_same = evolve(stuck, shape=lambda _: object())
    late = calm_of(world, never_the_same, "deployment_rollout_completes")
    assert (late.verdict, late.rounds) == ("not_reached", rounds_to_converge(world))


@pytest.mark.parametrize("replicas", [1, 3, 12])
def test_the_bound_grows_with_the_batches_of_a_rollout(replicas: int) -> None:
    world = KUBE.start(KubeConfig(objects=(slow(replicas, 100),)))
    assert rounds_to_converge(world) == BASE_ROUNDS + (replicas + 1) * 13


def test_what_takes_more_than_an_hour_is_not_waited_for() -> None:
    """However long its pods have to be ready, no calm becomes endless."""
    endless = slow(3, 2_000_000_000)
    assert rollout_rounds(endless) > MAX_ROLLOUT_ROUNDS
    assert calm_of(rolled_out(endless)).verdict == "reached"
