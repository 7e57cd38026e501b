"""``run_for``, ``run_until``, ``heal`` and deadlines."""

import pytest
from hypothesis.errors import InvalidDefinition
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import (
    action_type_names,
    counterexample,
    deployment,
    run_test,
    whole_search_for,
)
from wavetank import Deployment, KubeConfig
from wavetank.core.errors import BadInput
from wavetank.core.traces.replay import replay
from wavetank.stateful import FullMachine, KubeMachine, NetworkMachine, within_seconds

pytestmark = pytest.mark.usefixtures("whole_search")


def nodes_of(pods):
    return sorted(pod.spec.node_name for pod in pods)


@pytest.mark.costly
@pytest.mark.parametrize(
    "machine",
    [KubeMachine, NetworkMachine, pytest.param(FullMachine, marks=pytest.mark.slow)],
)
def test_a_crashed_node_stays_down_and_its_pod_moves(tank_simulation, machine):
    cluster = tank_simulation(machine=machine)
    assert cluster.inject("crash_node", "n1")
    cluster.run_for(45)
    assert nodes_of(cluster.state.ready_pods("web")) == ["n1", "n2", "n3"]
    assert nodes_of(cluster.state.serving_pods("web")) == ["n2", "n3"]
    cluster.run_for(20)
    assert nodes_of(cluster.state.ready_pods("web")) == ["n2", "n3"]
    assert not cluster.run_until(lambda state: len(state.ready_pods("web")) == 3, within=280)
    assert cluster.run_until(lambda: len(cluster.state.ready_pods("web")) == 3, within=20)
    assert "n1" in nodes_of(cluster.state.pods_of("web"))
    assert not cluster.heal("crash_node", "n2") and not cluster.heal("cut_node")
    assert cluster.heal("crash_node", "n1")
    cluster.run_for(10)
    assert "n1" not in nodes_of(cluster.state.pods_of("web"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "fault",
    [("crash_process", "scheduler"), ("crash_process", "replicaset-controller")],
)
def test_a_crashed_process_stays_down_until_it_is_healed(tank_simulation, fault):
    cluster = tank_simulation()
    cluster.inject(*fault)
    cluster.kubectl.scale("web", 4)
    cluster.run_for(600)
    assert len(cluster.state.ready_pods("web")) == 3
    cluster.heal()
    cluster.run_for(0)
    assert len(cluster.state.ready_pods("web")) == 4


@pytest.mark.slow
def test_a_failing_probe_stays_but_a_broken_watch_recovers(tank_simulation):
    cluster = tank_simulation()
    cluster.inject("lose_readiness")
    cluster.inject("break_watch", "replicaset-controller/ReplicaSet")
    cluster.kubectl.scale("web", 4)
    cluster.run_for(120)
    assert (len(cluster.state.pods_of("web")), len(cluster.state.ready_pods("web"))) == (4, 3)


@pytest.mark.slow
def test_a_fault_heals_by_itself_after_its_seconds(tank_simulation):
    cluster = tank_simulation(fault_seconds={"crash_process": 33})
    began = cluster.state.clock
    cluster.inject("crash_process", "scheduler")
    cluster.kubectl.scale("web", 4)
    assert cluster.run_until(lambda state: len(state.ready_pods("web")) == 4, within=300)
    assert cluster.state.clock - began == 33


@pytest.mark.costly
def test_a_standby_takes_over_from_a_crashed_leader(tank_simulation):
    cluster = tank_simulation(config=KubeConfig(controller_replicas=2))
    cluster.inject("crash_process", cluster.state.controller_leader("scheduler"))
    cluster.kubectl.scale("web", 4)
    assert cluster.run_until(lambda state: len(state.ready_pods("web")) == 4, within=30)


def test_whole_seconds_may_be_a_float(tank_simulation):
    cluster = tank_simulation()
    began = cluster.state.clock
    cluster.run_for(1.5 * 60)
    assert repr(cluster.state.clock - began) == "90"


@pytest.mark.slow
@pytest.mark.parametrize(
    "call, message",
    [
        (lambda c: c.run_for(-1), "run_for: expected seconds, 0 or more"),
        (lambda c: c.run_until(True, within=5), "run_until: expected a function"),
        (lambda c: c.heal("crash_nod"), "did you mean 'crash_node'"),
        (lambda c: c.heal("crash_node", "n9"), "unknown node 'n9'"),
    ],
)
def test_bad_arguments_are_explained(tank_simulation, call, message):
    with pytest.raises(BadInput, match=message):
        call(tank_simulation())


def outage_deadline_machine(base):
    class Outage(base):
        faults = {"crash_node": 1}

        @invariant()
        @within_seconds(90)
        def web_answers(self):
            assert self.state.serving_pods("web")

    return Outage


@pytest.mark.costly
def test_an_outage_misses_its_deadline_until_the_manifest_is_fixed(app):
    trace = counterexample(outage_deadline_machine(app(deployment(replicas=1))))
    assert "and the limit is 90 s" in " ".join(trace.evidence)
    fixed = outage_deadline_machine(app(deployment(replicas=2, spread=True)))
    assert "all 3 single disturbances" in run_test(fixed)
    assert fixed.replay_trace(trace).outcome == "holds"


@pytest.mark.costly
def test_an_outage_that_ends_in_time_passes(app, monkeypatch):
    whole_search_for(monkeypatch, rules=5 * 10)
    toleration = """
      tolerations:
      - {operator: Exists, effect: NoExecute, tolerationSeconds: 20}"""
    machine = outage_deadline_machine(app(deployment(replicas=1, pod=toleration)))
    machine.durations = {"startup": (0, 6)}  # and up to 4 s to create the container
    assert "all 3 single disturbances" in run_test(machine, examples=5, stateful_step_count=10)


def rollout_deadline_machine(base, image, seconds=300):
    class Rollout(base):
        began = None

        @rule()
        def release(self):
            if self.kubectl.set_image("web", image):
                self.began = self.state.clock

        @invariant()
        def ends_in_time(self):
            status = self.state.get(Deployment, "web").status
            if self.began is not None and self.state.clock - self.began > seconds:
                images = {p.spec.containers[0].image for p in self.state.pods_of("web")}
                assert images == {image} and status.available_replicas == 2

    return Rollout


@pytest.mark.costly
def test_time_waits_for_healthy_components_in_random_runs(app, monkeypatch):
    whole_search_for(monkeypatch, rules=25 * 20)
    machine = rollout_deadline_machine(app(deployment()), "web:v2", seconds=5)
    machine.max_disturbances = 0
    run_test(machine, examples=25, stateful_step_count=20)
    machine.fair_time = False
    trace = counterexample(machine, examples=25, stateful_step_count=20)
    assert {"PassTime", "PassUntilDue"}.intersection(action_type_names(trace))


@pytest.mark.costly
def test_stuck_rollout_misses_a_clock_based_deadline(app):
    trace = counterexample(rollout_deadline_machine(app(deployment()), "web:v1-bad"))
    assert replay(trace).outcome == "same"


def test_a_deadline_needs_an_invariant(app):
    class Forgotten(app(deployment())):
        @within_seconds(5)
        def never_checked(self):
            assert not self.state.ready_pods("web")

    with pytest.raises(InvalidDefinition, match="add @invariant"):
        Forgotten()
