"""A run that leaves a node or a host shut down skips only the built-in liveness invariants."""

import pytest

from tests.stateful.apps import counterexample, deployment, node, run_test
from tests.support.paths import ROOT
from wavetank import (
    ConfigMap,
    ControlPlaneConfig,
    Create,
    CustomKind,
    ObjectMeta,
    add_controller,
    controller,
    eventually,
)
from wavetank.core.runs.run import Run
from wavetank.core.runs.shrink import shrink
from wavetank.invariants.invariant import InvariantViolation
from wavetank.stateful import FullMachine, KubeMachine, RunbookMachine, procedure
from wavetank.stateful.execution.recovery import end_run
from wavetank.stateful.passes.plain_summary import describe_plain_run

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]

APP = (node("n1"), node("n2"), deployment(strategy="Recreate"))
WEBSITE = CustomKind("example.com/v1", "Website")
SITE = [f"\n{path.read_text()}" for path in sorted((ROOT / "examples/operator").glob("*.yaml"))]
SKIPPED = "the built-in liveness invariants where a node or host stays shut down"


def block_rollout(cluster):
    assert cluster.workers.shut_down("n2")
    assert cluster.kubectl.set_image("web", "web:v2")


def summary_after_recovery(cluster):
    end_run(cluster._wavetank)
    return describe_plain_run("test", cluster)


@pytest.mark.costly
@pytest.mark.parametrize("machine", [KubeMachine, RunbookMachine])
def test_a_machine_passes_and_says_what_it_skipped(app, only_singles, machine):
    class Release(app(*APP, machine=machine)):
        vary = ()

        @procedure
        def release(self):
            self.workers.shut_down("n2")
            self.kubectl.drain("n2")

    assert SKIPPED in run_test(Release, is_brief=True)


@pytest.mark.costly
def test_a_plain_test_passes_and_its_steps_replay_without_a_violation(simulate_documents):
    cluster = simulate_documents(*APP)
    block_rollout(cluster)
    assert not cluster.converge()
    run = cluster.current_run
    assert not Run(run.model, run.config, run.checker).play(run.actions, recovers=True).findings
    assert SKIPPED in summary_after_recovery(cluster)
    assert not cluster.state.has_power("n2")


@pytest.mark.costly
@pytest.mark.parametrize(
    "undo",
    [lambda c: c.workers.power_on("n2"), lambda c: c.kubectl.delete("node/n2")],
    ids=["powered on", "deleted"],
)
def test_nothing_is_skipped_once_the_node_is_back_or_gone(simulate_documents, undo):
    cluster = simulate_documents(*APP)
    block_rollout(cluster)
    assert undo(cluster)
    assert SKIPPED not in summary_after_recovery(cluster)
    assert len(cluster.state.serving_pods("web")) == 2


@pytest.mark.costly
def test_only_a_host_that_is_shut_down_waives_invariants(simulate_documents):
    topology = ControlPlaneConfig(hosts=3)
    cluster = simulate_documents(*APP, machine=FullMachine, control_plane=topology)

    def waived():
        return cluster.current_run.checker.waived(cluster.current_run.state)

    assert cluster.inject("crash_node", "n1") and cluster.hosts.reboot("cp2")
    assert not waived()
    assert cluster.hosts.shut_down("cp1")
    assert "deployment_rollout_completes" in waived()
    assert cluster.hosts.remove("cp1")
    assert not waived()


@pytest.mark.costly
def test_a_false_assertion_fails_and_its_trace_replays(app, only_singles):
    class Release(app(*APP, machine=RunbookMachine)):
        vary = ()
        fix_seconds = 0

        @procedure
        def release(self):
            block_rollout(self)
            assert self.kubectl.rollout_status("web", timeout=60)

    trace = counterexample(Release)
    assert trace.is_own_check
    assert Release.replay_trace(trace).outcome == "same"


@pytest.mark.costly
def test_a_users_invariant_sees_the_late_effects_of_the_shutdown(simulate_documents):
    """It holds until the node lifecycle controller misses the node. Shrinking removes ``web``."""

    @eventually("kube", source="test", within=60)
    def web_is_ready(plane):
        """Both pods are ready."""
        if plane.object("Deployment", "default/web").status.ready_replicas != 2:
            yield "web is not ready"

    cluster = simulate_documents(*APP)
    block_rollout(cluster)
    with pytest.raises(InvariantViolation, match="web_is_ready"):
        end_run(cluster._wavetank)
    run = cluster.current_run
    assert [each.invariant.name for each in shrink(run).run.findings] == ["web_is_ready"]


def create_ownerless_settings(view, key):
    if view.get(WEBSITE, key) is not None and view.get(ConfigMap, key) is None:
        yield Create(ConfigMap(ObjectMeta("home")))


@pytest.fixture
def leaky_controller():
    """It recreates a missing ConfigMap, but never deletes one."""
    reconcile = create_ownerless_settings
    add_controller(controller("website-controller", WEBSITE, reconcile, owns=(ConfigMap,)))


@pytest.mark.costly
def test_a_users_controller_is_still_judged(leaky_controller, simulate_documents):
    cluster = simulate_documents(*APP, *SITE)
    block_rollout(cluster)
    assert cluster.kubectl.delete("website/home")
    with pytest.raises(InvariantViolation, match="controller_children_are_deleted_with_parent"):
        end_run(cluster._wavetank)


@pytest.mark.costly
def test_a_controller_is_not_blamed_while_its_hosts_are_off(leaky_controller, simulate_documents):
    topology = ControlPlaneConfig(hosts=3)
    cluster = simulate_documents(*SITE, machine=FullMachine, control_plane=topology)
    assert cluster.kubectl.delete("configmap/home")
    assert cluster.hosts.shut_down("cp2") and cluster.hosts.shut_down("cp3")
    assert SKIPPED in summary_after_recovery(cluster)
    assert not cluster.state.controller_leaders("website-controller")
