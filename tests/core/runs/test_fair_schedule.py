"""Skipping idle time changes nothing that a user can see, except the phase of the polls."""

from itertools import chain

import pytest

from wavetank import KUBE, Delete, KubeConfig, Pod, Restrictions, add_controller, controller
from wavetank.core.models import model_named
from wavetank.core.runs.fair_schedule import FairSchedule
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.cluster.clock import PassTime, pending_timer_delays
from wavetank.model.cluster.failures import BreakWatch, Crash, CrashNode, CutNode
from wavetank.model.cluster.users import DeleteObject, Drain, RemoveNode, RollOut

FAULTS = {"crash_node": 2, "cut_node": 1, "crash_process": 1}


def changes_after(disturbances):
    """Return when pods and nodes change during eight minutes, and the number of steps of time."""
    config = Restrictions(True, FAULTS).apply(KUBE, KubeConfig())
    run = Run(KUBE, config, Checker.of(KUBE, ()))
    schedule, changes = FairSchedule(KUBE, lambda: run.state), {}

    def take(action):
        before = run.state
        run.step(action)
        schedule.note(before, action, run.state)
        pods = tuple(
            (p.metadata.name, p.spec.node_name, p.status.ready, bool(p.metadata.deletion_timestamp))
            for p in run.state.objects("Pod")
        )
        nodes = tuple((n.status.ready, len(n.spec.taints)) for n in run.state.objects("Node"))
        changes.setdefault((pods, nodes), run.state.clock)

    for action in disturbances:
        take(action)
    for action in schedule.run_for(480):
        take(action)
    return changes, sum(isinstance(action, PassTime) for action in run.actions)


@pytest.mark.slow
@pytest.mark.parametrize(
    "disturbances",
    [
        [CrashNode("n1")],
        [CutNode("n2"), RollOut("default/web", "web:2")],
        [CrashNode("n1"), CrashNode("n2")],
        [CrashNode("n1"), Drain("n1")],
        [CrashNode("n3"), RemoveNode("n3")],
        [Crash("scheduler"), Drain("n2")],
    ],
    ids=str,
)
def test_skipped_polls_would_have_found_nothing(disturbances, monkeypatch):
    skipping, few = changes_after(disturbances)
    monkeypatch.setattr(
        "wavetank.core.runs.fair_schedule.seconds_until_timers", pending_timer_delays
    )
    exact, many = changes_after(disturbances)
    assert list(skipping) == list(exact) and len(exact) > 1
    assert all(0 <= skipping[state] - exact[state] < 5 for state in exact)
    assert few < many / 3


@pytest.mark.costly
def test_a_livelock_under_a_lasting_fault_takes_few_steps_for_each_tick():
    """The ReplicaSet controller misses the deletion, and replaces each pod that is collected."""
    config = Restrictions(True, {"break_watch": 1}, ["delete_object"]).apply(KUBE, KubeConfig())
    run = Run(KUBE, config, Checker.of(KUBE, ()))
    schedule = FairSchedule(KUBE, lambda: run.state)
    start = run.state.clock
    stale = BreakWatch("replicaset-controller/ReplicaSet")
    deletion = DeleteObject("Deployment default/web")
    for action in chain((stale, deletion), schedule.run_for(60)):
        before = run.state
        run.step(action)
        schedule.note(before, action, run.state)
    assert run.state.clock == start + 60
    assert 100 < len(run.actions) < 1000


def delete_new_pod(view, key):
    pod = view.get(Pod, key)
    if pod is not None and pod.metadata.deletion_timestamp is None:
        yield Delete("Pod", key, grace_period_seconds=0)


@pytest.mark.costly
@pytest.mark.usefixtures("registries")
def test_a_hot_loop_takes_few_steps_for_each_later_tick():
    add_controller(controller("reaper", Pod, delete_new_pod))
    model = model_named("kube")
    run = Run(model, KubeConfig(), Checker.of(model, ()))
    schedule = FairSchedule(model, lambda: run.state)
    steps = [len([run.step(action) for action in schedule.run_for(1)]) for _ in range(4)]
    assert 0 < steps[-1] < steps[0] / 10 < 100


def test_play_out_does_not_skip_the_timers_of_an_earlier_change():
    config = Restrictions(True, FAULTS).apply(KUBE, KubeConfig())
    run = Run(KUBE, config, Checker.of(KUBE, ()))
    schedule = FairSchedule(KUBE, lambda: run.state)
    for action in chain([CrashNode("n1")], schedule.run_for(1), schedule.play_out()):
        before = run.state
        run.step(action)
        schedule.note(before, action, run.state)
    assert run.state.get("Node", "n1").status.ready == "Unknown"
    assert all(pod.metadata.deletion_timestamp for pod in run.state.pods_on_node("n1"))
