"""A schedule that remembers idle processes takes the same steps, and evaluates fewer guards."""

from collections import Counter
from random import Random
from statistics import median

import pytest

from tests.support.fleets import document, service, write
from wavetank import KUBE, KubeConfig, Restrictions
from wavetank.core.runs import idle_processes
from wavetank.core.runs.enabled_actions import enabled_actions
from wavetank.core.runs.fair_schedule import FairSchedule
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.cluster import process_actions
from wavetank.model.cluster.users import RollOut

pytestmark = pytest.mark.slow


@pytest.fixture
def asked(monkeypatch):
    """Count the evaluations of the guard of each process's turn."""
    counts = Counter()
    guard = process_actions._why_not_catch_up

    def counted(registry, plane, action):
        counts[action.process] += 1
        return guard(registry, plane, action)

    monkeypatch.setattr(process_actions, "_why_not_catch_up", counted)
    return counts


def play(config, disturb):
    """Return the steps and the last state of a run, in which ``disturb`` yields other steps."""
    run = Run(KUBE, config, Checker.of(KUBE, ()))
    schedule = FairSchedule(KUBE, lambda: run.state)
    for action in disturb(run, schedule):
        before = run.state
        run.step(action)
        schedule.note(before, action, run.state)
    return run.actions, run.state


def assert_same_run(monkeypatch, asked, config, disturb):
    asked.clear()
    expected = play(config, disturb)
    every_guard = asked.total()
    asked.clear()
    monkeypatch.setattr(idle_processes, "MIN_PROCESSES", 0)
    assert play(config, disturb) == expected
    assert asked.total() != every_guard  # which shows that the schedule has remembered


@pytest.mark.parametrize("seed", range(2))
def test_random_faults_and_operations_lead_to_the_same_steps(monkeypatch, asked, seed):
    def disturb(run, schedule):
        random = Random(seed)
        for _ in range(8):
            for rule in random.sample(KUBE.rules, len(KUBE.rules) // 6):
                if actions := enabled_actions(rule, run.state):
                    yield random.choice(actions)
            yield from schedule.run_for(random.choice((1, 4, 20)))
            if random.random() < 0.5:
                yield from schedule.heal()

    config = KubeConfig(api_servers=1 + seed % 2, endpoint_lag=2)
    assert_same_run(monkeypatch, asked, Restrictions(True).apply(KUBE, config), disturb)


def test_a_new_condition_of_the_guard_needs_no_change_of_the_schedule(monkeypatch, asked):
    has_pending_work = process_actions._has_pending_work

    def with_pauses(controller, plane):
        return plane.clock % 3 == len(controller.name) % 3 and has_pending_work(controller, plane)

    def disturb(run, schedule):
        yield RollOut("default/web", "web:2")
        for _ in range(20):
            yield from schedule.run_for(1)

    config = Restrictions(True, {}).apply(KUBE, KubeConfig())
    monkeypatch.setattr(process_actions, "_has_pending_work", with_pauses)
    assert_same_run(monkeypatch, asked, config, disturb)


def test_a_rollout_does_not_concern_the_kubelets_of_other_nodes(tank_simulation, tmp_path, asked):
    capacity = {"allocatable": {"cpu": "8", "pods": "110"}}
    nodes = [document("v1", "Node", f"n{number}", status=capacity) for number in range(30)]
    manifests = write(tmp_path, nodes + service("web"))
    cluster = tank_simulation(manifests, durations={"endpoints": 0}, check_model=False)
    assert len(cluster.state.names) >= idle_processes.MIN_PROCESSES
    asked.clear()
    assert cluster.kubectl.set_image("web", "web:2")
    assert cluster.kubectl.rollout_status("web")
    kubelets = [asked[f"kubelet-n{number}"] for number in range(30)]
    assert median(kubelets) <= 2 < 5 <= asked["deployment-controller"]
