"""``workers`` reboots nodes. The plain tests also check the built-in invariants."""

import pytest

from tests.stateful.apps import cause_of, counterexample, run_test
from tests.support.paths import ROOT
from wavetank import ControlPlaneConfig
from wavetank.core.errors import BadInput
from wavetank.stateful import (
    FullMachine,
    KubeMachine,
    NetworkMachine,
    RunbookMachine,
    procedure,
    requests_succeed,
)

EXAMPLES = ROOT / "examples" / "runbooks"

pytestmark = pytest.mark.slow


@pytest.mark.costly
@pytest.mark.parametrize(
    ("machine", "boot"),
    [(KubeMachine, 0), (KubeMachine, 400), (NetworkMachine, 30), (FullMachine, 70)],
)
def test_a_wait_outlasts_the_old_ready_condition(tank_simulation, machine, boot):
    cluster = tank_simulation(machine=machine, durations={"boot": boot})
    start = cluster.state.clock
    assert cluster.workers.reboot("n1")
    assert cluster.state.get("Node", "n1").status.ready == "True"
    assert not cluster.workers.is_ready("n1")
    assert len(cluster.state.serving_pods("web")) == 2
    assert cluster.workers.wait_until_ready("n1")
    assert boot <= cluster.state.clock - start <= boot + 10
    assert cluster.workers.status("n1").boots == 1
    assert cluster.converge()
    assert len(cluster.state.serving_pods("web")) == 3


def test_pods_have_a_fresh_status_after_the_wait(tank_simulation):
    cluster = tank_simulation(EXAMPLES / "node_pool.yaml", durations={"startup": 20})
    cluster.workers.reboot("n1")
    assert cluster.workers.wait_until_ready("n1")
    assert len(cluster.state.ready_pods("web")) == 2


def test_a_shutdown_is_no_fault(tank_simulation):
    cluster = tank_simulation()
    assert cluster.workers.shut_down("n1")
    assert not cluster.heal()
    answer = cluster.workers.wait_until_booted("n1", within=90)
    assert answer.error == "after 90 s, node n1 is shut down"
    assert cluster.state.get("Node", "n1").status.ready == "Unknown"
    assert not cluster.workers.reboot("n1")
    assert cluster.workers.power_on("n1")
    assert cluster.workers.wait_until_ready("n1")


def test_a_node_that_fails_in_its_boot_stays_down(tank_simulation):
    cluster = tank_simulation()
    workers = cluster.workers
    workers.reboot("n1")
    assert cluster.inject("crash_node", "n1")
    for verb in (workers.reboot, workers.shut_down, workers.power_on):
        assert verb("n1").error == "node n1 is down"
    assert not workers.wait_until_ready("n1", within=60)
    assert cluster.heal()
    assert workers.wait_until_ready("n1")


def test_a_reboot_ends_the_crash_of_a_kubelet_but_no_partition(tank_simulation):
    cluster = tank_simulation()
    cluster.inject("crash_process", "kubelet-n1")
    cluster.inject("cut_node", "n2")
    assert cluster.workers.reboot("n1")
    assert cluster.workers.reboot("n2")
    assert cluster.workers.wait_until_ready("n1")
    assert not cluster.workers.wait_until_ready("n2", within=30)


@pytest.mark.costly
def test_wrong_names_are_reported(tank_simulation):
    cluster = tank_simulation(machine=FullMachine, control_plane=ControlPlaneConfig(hosts=1))
    assert cluster.workers.names() == ("n1", "n2", "n3")
    with pytest.raises(BadInput, match="use hosts"):
        cluster.workers.reboot("cp1")
    with pytest.raises(BadInput, match="use workers"):
        cluster.hosts.reboot("n1")
    with pytest.raises(BadInput, match="unknown node 'n9'"):
        cluster.workers.reboot("n9")
    with pytest.raises(BadInput, match="unknown option 'workers'"):
        tank_simulation(workers=5)


class Cheap(RunbookMachine):
    vary = ["boot"]
    max_disturbances = 1


@pytest.mark.costly
def test_the_search_refutes_a_short_wait(no_margins):
    class Impatient(Cheap):
        @procedure
        def reboot(self):
            self.workers.reboot("n1")
            assert self.workers.wait_until_ready("n1", within=100)

    cause = cause_of(counterexample(Impatient))
    assert "node n1 is booting, which takes" in cause
    assert "a user reboots node n1" in cause


@pytest.mark.costly
def test_one_worker_boots_slowly(no_margins):
    class WaitsForTheLast(Cheap):
        @procedure
        def reboot(self):
            self.workers.reboot("n1")
            self.workers.reboot("n2")
            assert self.workers.wait_until_ready("n2")
            self.run_for(15)
            assert self.workers.is_ready("n1")

    assert "node n1 is booting" in cause_of(counterexample(WaitsForTheLast))


def test_a_reboot_may_fail_without_an_effect(no_margins):
    class Unchecked(Cheap):
        @procedure(lost_replies=True)
        def reboot(self):
            self.workers.reboot("n1")
            assert self.workers.status("n1").boots

    assert "the request timed out" in cause_of(counterexample(Unchecked))


def test_an_accepted_node_loss_does_not_excuse_a_reboot(tank_simulation, tmp_path):
    path = tmp_path / "accepted.yaml"
    entry = "{id: node-loss-outage, object: Service default/web, reason: rare}"
    path.write_text(f"version: 3\naccept: [{entry}]")
    cluster = tank_simulation(
        EXAMPLES / "node_pool.yaml", accepted_findings=path, durations={"endpoints": 0}
    )
    cluster.claim(requests_succeed("web"))
    cluster.inject("crash_node", "n1")
    cluster.run_for(90)
    with pytest.raises(AssertionError, match="node n2"):
        cluster.workers.reboot("n2")


def test_a_pass_gives_a_range_only_for_what_it_has_varied():
    class Patient(Cheap):
        @procedure
        def reboot(self):
            assert self.workers.reboot("n1")
            assert self.workers.wait_until_ready("n1")

    summary = run_test(Patient)
    assert "start-up 0 s" in summary
    assert "boot 30 to 180 s" in summary


@pytest.mark.costly
def test_a_short_boot_is_tried_with_a_slow_start(no_margins):
    class ReliesOnTheBoot(Cheap):
        manifests = str(EXAMPLES / "node_pool.yaml")
        durations = {"web": {"startup": (0, 90), "shutdown": 0}}
        vary = ["durations"]

        @procedure
        def reboot(self):
            self.kubectl.drain("n1")
            self.run_for(5)
            self.workers.reboot("n1")
            self.workers.wait_until_ready("n1")
            assert len(self.state.serving_pods("web")) == 3

    assert "does not listen yet" in cause_of(counterexample(ReliesOnTheBoot))
