"""No liveness invariant requires the work of a controller that the cluster does not run."""

import pytest
from attrs import evolve

from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named, variants_of
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig, example_node, web_deployment
from wavetank.model.cluster.users import RollOut

CHECKER = Checker.of(KUBE, invariants_for(KUBE))


def without_controller(config, controller):
    names = KUBE.start(evolve(config, warm_up=0)).names
    assert controller in names
    kept = [name for name in names if name != controller and not name.startswith("kube")]
    return evolve(config, controllers=tuple(kept))


@pytest.mark.slow
@pytest.mark.parametrize(
    "controller",
    ["deployment-controller", "replicaset-controller", "scheduler", "endpointslice-controller"],
)
def test_rollout_without_one_of_its_controllers_is_no_violation(controller):
    run = Run(KUBE, without_controller(KubeConfig(warm_up=2), controller), CHECKER)
    assert not run.step(RollOut("default/web", "web:2"))
    assert not run.settle()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "controller"),
    [
        ("update_strategies", "statefulset-controller"),
        ("update_strategies", "daemonset-controller"),
        ("update_strategies", "scheduler"),
        ("delayed_volume_binding", "persistentvolume-binder-controller"),
        ("delayed_volume_binding", "attachdetach-controller"),
    ],
)
def test_workload_without_one_of_its_controllers_is_no_violation(variant, controller):
    assert not Run(
        KUBE, without_controller(variants_of("kube")[variant], controller), CHECKER
    ).settle()


def test_an_invariant_applies_while_its_controller_runs():
    def unmet(config):
        run = Run(KUBE, config, CHECKER)
        statuses = CHECKER.reached(run.state, run.readings)
        return {each.invariant.name for each in statuses if each.missing}

    assert "endpointslice_endpoints_converge_to_pods" in unmet(KubeConfig())
    assert "endpointslice_endpoints_converge_to_pods" not in unmet(
        without_controller(KubeConfig(), "endpointslice-controller")
    )


@pytest.mark.slow
def test_raft_invariants_see_the_entries_of_the_warm_up():
    full = model_named("full")
    kube = KubeConfig(nodes=(example_node("n1", "a"),), objects=(web_deployment(1),), warm_up=1)
    run = Run(full, evolve(full.config(), kube=kube), Checker.of(full, invariants_for(full)))
    revision = run.state.plane.store.revision
    assert not run.follow(full.recovery(run.state))
    assert run.state.plane.store.revision > revision
