"""Built-in invariant functions accept the direct calls of release c07ea808, and still detect."""

import warnings
from importlib import import_module

import pytest
from attrs import evolve

from tests.support.shipped_traces import shipped_traces
from wavetank.core.defects.bank import put_back
from wavetank.core.models import model_named
from wavetank.core.traces.replay import ReplayStep, defect_of, replay_steps
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants.evaluation import run_monitor_step
from wavetank.invariants.kube.apps import daemon_sets
from wavetank.invariants.network.requests import service_local_traffic_policy_stays_on_node
from wavetank.invariants.reference.apps.daemon_sets import (
    daemonset_creates_no_duplicate_pod_on_node,
)
from wavetank.invariants.reference.autoscaling.replica_calculation import ScalingHistory
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan, ReconcileRan
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.users import RollOut
from wavetank.model.controllers.expectations import Expectations
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.observed import PodRejected, PodStarted, PodStopped
from wavetank.model.services.outcome import Requested
from wavetank.search.generation.draft import build_manifest, manifest_to_object

KUBE = model_named("kube")


def old(module, name):
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        return getattr(import_module(f"wavetank.invariants.kube.{module}"), name)


def steps_of(defect, model="kube"):
    """Return (before, action, transition) for each small step of a shipped trace."""
    trace = read_trace(shipped_traces(f"{model}-{defect}-")[0])
    with put_back(defect_of(trace)):
        steps = [each for each in replay_steps(trace) if isinstance(each, ReplayStep)]
    small = [each for step in steps for each in step.small]
    states = [steps[0].before, *(transition.world for _, transition in small)]
    return [(before, *step) for before, step in zip(states, small, strict=False)]


def fair_steps(plane, rounds):
    for _ in range(rounds):
        for action in KUBE.calm(plane):
            if KUBE.why_not(plane, action) is None:
                transition = KUBE.step(plane, action)
                yield plane, action, transition
                plane = transition.world


def observations(steps, types, by=""):
    seen = (each for *_, transition in steps for each in transition.observed)
    return [s for s in seen if isinstance(s, types) and getattr(s, "process", by).startswith(by)]


def fold(monitor, state, observed):
    messages = []
    for seen in observed:
        state = run_monitor_step(monitor(state, seen), messages)
    return state, messages


@pytest.mark.slow
def test_the_invariants_on_one_state():
    for defect, check, read in (
        ("T4", old("beliefs_of_workloads", "a_job_of_one_pod_runs_once"), lambda plane: plane),
        ("D1", old("daemon_sets", "one_daemon_a_node"), lambda plane: plane.store),
    ):
        before, _, last = steps_of(defect)[-1]
        assert not list(check(read(before))) and list(check(read(last.world)))


def test_a_rollout_is_seen_in_the_store():
    is_rolling = old("objects", "a_rollout_is_under_way")
    *_, (_, _, running) = fair_steps(KUBE.start(KubeConfig()), 4)
    assert not is_rolling(store=running.world.store)
    steps = fair_steps(KUBE.step(running.world, RollOut("default/web", "web:2")).world, 2)
    assert any(is_rolling(transition.world.store) for *_, transition in steps)


@pytest.mark.slow
@pytest.mark.parametrize(
    "defect, module, name, types, by",
    [
        ("C3", "pod_safety", "one_pod_of_a_name_runs_by_force_too", (PodStarted, PodStopped), ""),
        (
            "D2",
            "daemon_sets",
            "failed_daemons_are_replaced_ever_more_slowly",
            (ReconcileBegan, Asked),
            "daemonset",
        ),
        ("J1", "services", "each_service_has_an_address_of_its_own", ApiEvent, ""),
    ],
)
def test_a_monitor_needs_no_new_ghost(defect, module, name, types, by):
    monitor, steps = old(module, name), steps_of(defect)
    assert not fold(monitor, FrozenMap(), observations(steps[:-1], types, by))[1]
    assert fold(monitor, FrozenMap(), observations(steps, types, by))[1]


@pytest.mark.slow
def test_expired_expectations_are_given_up():
    start, types = old("decisions", "Unseen")(), (ReconcileBegan, Asked, Answered, ApiEvent)
    lenient = old("decisions", "expectations_prevent_surplus_pods")
    expired = observations(steps_of("B2"), types, "replicaset")
    assert fold(old("decisions", "expectations_hold_for_ever"), start, expired)[1]
    unseen, messages = fold(lenient, start, expired)
    assert unseen.given_up and not messages
    assert fold(lenient, start, observations(steps_of("B1"), types, "replicaset"))[1]


def test_the_budget_monitor_keeps_only_the_scales():
    spec = {"selector": {"matchLabels": {"app": "web"}}, "maxUnavailable": 1}
    budget = manifest_to_object(build_manifest("PodDisruptionBudget", "web", spec=spec))
    plane = KUBE.start(KubeConfig(objects=(*KubeConfig().objects, budget)))
    observed = observations(fair_steps(plane, 4), (ReconcileBegan, Asked, Answered), "disruption")
    monitor = old("budgets", "a_budget_expects_what_workloads_ask_for")

    def miscounted(seen):
        obj = getattr(seen.request, "obj", None) if isinstance(seen, Asked) else None
        if not isinstance(obj, PodDisruptionBudget) or not obj.status.expected_pods:
            return seen
        obj = evolve(obj, status=evolve(obj.status, expected_pods=2))
        return evolve(seen, request=evolve(seen.request, obj=obj))

    assert not fold(monitor, (), observed)[1]
    assert fold(monitor, (), map(miscounted, observed))[1]


def test_a_rejection_for_resources_is_checked_by_both_functions():
    before, action, transition = steps_of("H16")[-1]
    (seen,) = observations([(transition,)], PodRejected)
    step = before, action, transition.world, (evolve(seen, reason="OutOfcpu"),)
    for check in (
        old("node_pressure", "a_node_takes_what_it_has_room_for"),
        old("kubelets", "kubelets_refuse_what_does_not_fit"),
    ):
        assert list(check(*step, without_room=frozenset()))
        assert not list(check(*step, without_room=frozenset({seen.uid})))


def test_owners_are_excused_by_uid():
    check = old("memories", "nobody_waits_for_what_has_happened")
    plane, name = KUBE.start(KubeConfig()), "replicaset-controller"
    waiting = evolve(plane.processes[name], memory=FrozenMap({"uid": Expectations(1, ())}))
    plane = evolve(plane, processes=plane.processes.set(name, waiting))
    assert list(check(plane, excused=frozenset({"other"})))
    assert not list(check(plane, excused=frozenset({"uid"})))
    assert not list(check(plane, frozenset({("uid", True)})))


@pytest.mark.slow
def test_ghosts_that_only_add_a_check_or_an_excuse_are_optional():
    steps = steps_of("L3")
    observed = observations(steps, (ReconcileBegan, Answered, ReconcileRan), "horizontal")
    monitor = old("recommendations", "an_autoscaler_follows_its_metrics")
    assert fold(monitor, ScalingHistory(), observed)[0].entries
    before, action, transition = steps[0]
    check = old("restarts", "a_restart_finds_nothing_undone")
    assert not list(check(before, action, transition.world, frozenset()))


def test_a_module_with_adapters_is_otherwise_the_present_one(monkeypatch):
    names = {}
    with pytest.warns(DeprecationWarning) as caught:
        exec("from wavetank.invariants.kube.daemon_sets import *", names)
        exec("from wavetank.invariants.kube import daemon_sets as module", names)
        assert names["module"].wants is daemon_sets.daemon_pod_count_range
    present = "daemon_sets.daemonset_creates_no_duplicate_pod_on_node"
    assert any(str(w.message).endswith(present) for w in caught)
    assert names["one_daemon_a_node"] is old("daemon_sets", "one_daemon_a_node")
    assert names["one_daemon_a_node"] is not daemonset_creates_no_duplicate_pod_on_node
    assert names["TERMINAL_PHASES"] == daemon_sets.TERMINAL_PHASES
    monkeypatch.setattr(names["module"], "TERMINAL_PHASES", 1)
    assert daemon_sets.TERMINAL_PHASES == 1
    monkeypatch.undo()
    assert names["TERMINAL_PHASES"] == daemon_sets.TERMINAL_PHASES


def test_the_local_traffic_policy_is_checked_without_a_ghost():
    before, action, transition = last = steps_of("N3", "network")[-1]
    requests = observations([last], Requested)
    check = service_local_traffic_policy_stays_on_node
    assert list(check(before, action, transition.state, requests))
