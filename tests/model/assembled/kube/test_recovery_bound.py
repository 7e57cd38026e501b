"""Recovery waits as long as a slow rollout needs, and no longer for one that is stuck."""

from typing import Any

import pytest
from attrs import evolve

from wavetank.core.extensions import invariants_for
from wavetank.core.runs.recovery import RecoveryResult, run_recovery_phase
from wavetank.invariants.checker import Checker
from wavetank.invariants.kube.oracle.convergence import (
    BASE_ROUNDS,
    MAX_ROLLOUT_ROUNDS,
    rollout_rounds,
    rounds_to_converge,
)
from wavetank.model.api.workloads import Deployment, DeploymentStrategy, RollingUpdateDeployment
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.cluster.users import RollOut
from wavetank.model.interface import Action, Model


def slow_deployment(replicas: int, min_ready_seconds: int) -> Deployment:
    """One pod at a time, each ready for so long."""
    web = web_deployment(replicas)
    spec = evolve(
        web.spec,
        min_ready_seconds=min_ready_seconds,
        progress_deadline_seconds=min_ready_seconds + 600,
        strategy=DeploymentStrategy(rolling_update=RollingUpdateDeployment(1, 0)),
    )
    return evolve(web, spec=spec)


def state_with_rollout_started(deployment: Deployment) -> Any:
    """All its pods are available, and then it gets another image."""
    nodes = tuple(example_node(f"n{number}", "zone-a") for number in (1, 2, 3))
    state = KUBE.start(KubeConfig(nodes=nodes, objects=(deployment,)))
    for _ in range(4):
        for action in KUBE.recovery(state):
            if KUBE.why_not(state, action) is None:
                state = KUBE.step(state, action).state
    state = KUBE.step(state, PassTime(deployment.spec.min_ready_seconds or 10)).state
    return KUBE.step(state, RollOut("default/web", "web:2")).state


def run_recovery(state: Any, model: Model[Any] = KUBE, name: str = "") -> RecoveryResult[Any]:
    asked = [inv for inv in invariants_for(KUBE) if name in ("", inv.name)]
    checker = Checker.of(model, asked)
    return run_recovery_phase(checker, checker.start(state)[0], state)


@pytest.mark.slow
def test_recovery_waits_for_a_rollout_with_long_min_ready_seconds() -> None:
    verdict = run_recovery(state_with_rollout_started(slow_deployment(1, 700)))
    assert (verdict.verdict, verdict.findings) == ("reached", ())
    assert verdict.rounds > BASE_ROUNDS


def without_deployment_controller(plane: Any) -> tuple[Action, ...]:
    """A fair round, but for the one who would have to roll out."""
    return tuple(a for a in KUBE.recovery(plane) if a != CatchUp("deployment-controller"))


@pytest.mark.slow
def test_stuck_rollout_is_reported_however_slow_its_settings() -> None:
    state = state_with_rollout_started(slow_deployment(1, 100))
    stuck = evolve(KUBE, recovery=without_deployment_controller)
    verdict = run_recovery(state, stuck, "deployment_rollout_completes")
    assert verdict.verdict == "livelock"
    assert "has no ReplicaSet for its current pod template" in verdict.findings[0].evidence[0]
    never_the_same = evolve(stuck, shape=lambda _: object())
    late = run_recovery(state, never_the_same, "deployment_rollout_completes")
    assert (late.verdict, late.rounds) == ("not_reached", rounds_to_converge(state))


@pytest.mark.parametrize("replicas", [1, 3, 12])
def test_the_bound_grows_with_the_batches_of_a_rollout(replicas: int) -> None:
    state = KUBE.start(KubeConfig(objects=(slow_deployment(replicas, 100),)))
    assert rounds_to_converge(state) == BASE_ROUNDS + (replicas + 1) * 13


@pytest.mark.slow
def test_recovery_waits_at_most_one_hour() -> None:
    """However long its pods have to be ready, the recovery phase stays bounded."""
    endless = slow_deployment(3, 2_000_000_000)
    assert rollout_rounds(endless) > MAX_ROLLOUT_ROUNDS
    assert run_recovery(state_with_rollout_started(endless)).verdict == "reached"
