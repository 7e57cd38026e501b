"""A guarantee reads no private state, and the folder of an invariant sets its level."""

import json
import subprocess
import sys
from operator import attrgetter
from types import SimpleNamespace

import pytest
from attrs import evolve

from tests.support.paths import ROOT
from wavetank.core.extensions import invariants_for, lookup_invariant
from wavetank.core.models import all_models, model_named
from wavetank.core.modules.discovery import subcomponent_of
from wavetank.core.runs.run import Run
from wavetank.core.traces.machines import placeholder_invariant
from wavetank.core.traces.record import build_trace
from wavetank.core.traces.replay import invariant_level_of, replay
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants import ghost, trigger
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind, Level
from wavetank.invariants.kube.oracle.public_facts import is_process_up, process_clock
from wavetank.invariants.visibility import public_facts
from wavetank.model.assembled.kube import KUBE
from wavetank.model.client import observed
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.process_actions import Reconcile
from wavetank.model.controllers import pod_gc
from wavetank.model.identity_cache import memoize_last_call
from wavetank.report.focus import EventRanker
from wavetank.report.page_data import describe_outcome
from wavetank.report.terminal import format_counterexample
from wavetank.search.hunts.budget import Budget
from wavetank.search.hunts.impact_search import search_deviation_impact
from wavetank.search.hunts.request import HuntRequest
from wavetank.stateful.options.built_in_invariants import _select_invariants

GUARANTEES = "wavetank.invariants.kube.apps.example"


def declare(module, check=None, kind=Kind.ALWAYS, **options):
    """Return an invariant as if ``module`` had declared it."""

    def example(*arguments):
        yield from check(*arguments) if check else ()

    example.__module__ = module
    return Invariant("example", "kube", kind, "", example, "An example.", **options)


@memoize_last_call
def work_queue(plane):
    return plane.processes["scheduler"].queue


def queue_is_short(plane):
    if plane.clock > 10**9:  # no run gets here
        yield from (str(key) for key in work_queue(plane))


@ghost("kube", start=lambda plane: 0, sees=(ReconcileBegan,))
def reconciles(count, before, seen, after):
    """The number of reconciles."""
    return count + 1


@trigger("kube", sees=(ApiEvent,))
def cache_is_stale(before, seen, after):
    """The scheduler has an event to receive."""
    return after.next_change("scheduler", "Pod") is not None


PRIVATE_READS = {
    "helper": ({"check": queue_is_short}, "queue_is_short -> work_queue -> processes"),
    "getattr": ({"check": lambda plane: getattr(plane, "informers", ())}, "informers"),
    "module": ({"check": lambda seen: [isinstance(seen, observed.Asked)]}, "Asked"),
    "ghost": ({"ghosts": (reconciles,)}, "ReconcileBegan"),
    "trigger": ({"unless": cache_is_stale}, "cache_is_stale -> next_change"),
    "reads": ({"reads": attrgetter("informers")}, "informers"),
    "each": ({"each": attrgetter("processes")}, "processes"),
    "when": ({"when": lambda plane: plane.servers}, "servers"),
    "needs": ({"needs": work_queue}, "work_queue -> processes"),
    "within": ({"kind": Kind.EVENTUALLY, "within": work_queue}, "work_queue -> processes"),
    "deadline": ({"within_seconds": 60}, "the timers"),
    "sees": ({"kind": Kind.HISTORY, "sees": (ApiEvent, Asked)}, "Asked"),
    "sees all": ({"kind": Kind.HISTORY}, "every observation"),
    "actions": ({"kind": Kind.TRANSITION, "actions": (Reconcile,)}, "Reconcile"),
}


@pytest.mark.parametrize(("options", "path"), PRIVATE_READS.values(), ids=PRIVATE_READS)
def test_a_guarantee_that_reads_private_state_is_refused(options, path):
    with pytest.raises(TypeError, match=f"guarantee example .* reads private state: .*{path}"):
        Checker.of(KUBE, [declare(GUARANTEES, **options)])


@pytest.mark.parametrize(
    ("module", "level"),
    [
        ("wavetank.invariants.reference.apps.example", Level.REFERENCE),
        ("wavetank.invariants.own.example", Level.CUSTOM),
        ("test_my_cluster", Level.CUSTOM),
    ],
)
def test_other_levels_may_read_private_state(module, level):
    invariant = declare(module, queue_is_short, ghosts=(reconciles,))
    assert invariant.level is level
    assert Checker.of(KUBE, [invariant]).invariants == (invariant,)


def test_a_guarantee_may_read_objects_responses_and_public_facts():
    def check(plane):
        if (
            is_process_up(plane, "scheduler")
            and process_clock(plane, "scheduler")
            and plane.machines
        ):
            yield from plane.objects("Pod")

    invariant = declare(GUARANTEES, check, Kind.TRANSITION, sees=(ApiEvent, Answered))
    assert invariant.level is Level.GUARANTEE
    assert Checker.of(KUBE, [invariant]).invariants == (invariant,)


@pytest.mark.parametrize("name", [entry.name for entry in all_models()])
def test_no_built_in_guarantee_is_refused(name):
    model = model_named(name)
    checker = Checker.of(model, invariants_for(model, None))
    is_about_manifests = {each.name for each in model.components} <= {"operations", "traffic"}
    assert any(each.level is Level.GUARANTEE for each in checker.invariants) != is_about_manifests


def test_few_public_facts_are_declared_outside_their_module():
    for entry in all_models():
        invariants_for(model_named(entry.name))
    functions = [getattr(each, "fold", each) for each in public_facts.values()]
    functions = list(filter(callable, functions))
    elsewhere = {f.__name__ for f in functions if not f.__module__.endswith(".public_facts")}
    assert elsewhere == {"reads", "stores_to_converge"}


def test_a_reference_check_belongs_to_the_component_that_it_mirrors():
    checks = [each for each in invariants_for(KUBE, None) if each.level is Level.REFERENCE]
    assert {"apps", "kubelet", "scheduler"} <= set(map(subcomponent_of, checks))
    assert {each.component for each in checks} == {"kube"}


def levels_violated_by_pod_garbage_collector():
    violated = set()
    for level in (Level.GUARANTEE, Level.REFERENCE):
        checker = Checker.of(KUBE, [each for each in invariants_for(KUBE) if each.level is level])
        run = Run(KUBE, KubeConfig(controllers=("scheduler", "pod-garbage-collector")), checker)
        for _ in range(8):
            if not run.findings:
                run.follow(KUBE.recovery(run.state))
        violated |= {each.invariant.level for each in run.findings or run.settle()}
    return violated


@pytest.mark.slow
def test_another_period_of_the_pod_garbage_collector_violates_no_guarantee(monkeypatch):
    assert levels_violated_by_pod_garbage_collector() == set()
    monkeypatch.setattr(pod_gc, "GC_CHECK_PERIOD", 15)
    assert levels_violated_by_pod_garbage_collector() == {Level.REFERENCE}


def levels_of(invariants):
    return {each.level for each in invariants if each.kind is not Kind.SOMETIMES}


@pytest.mark.slow
@pytest.mark.parametrize("level", [Level.GUARANTEE, Level.REFERENCE])
def test_a_level_is_selected_by_name(level, wavetank):
    request = HuntRequest.of(model="raft", budget=Budget(steps=1), invariant=level.selector)
    assert levels_of(request.asked) == {level}
    assert any(each.kind is Kind.SOMETIMES for each in request.asked)

    available = invariants_for(KUBE)
    only = SimpleNamespace(only_invariants=[level.selector], skip_invariants=())
    skip = SimpleNamespace(only_invariants=None, skip_invariants=[level.selector])
    assert levels_of(_select_invariants(only, available)) == {level}
    assert levels_of(_select_invariants(skip, available)) == levels_of(available) - {level}

    listed = wavetank("invariants", level.selector, "--model", "raft", "--format", "json")
    assert {row["level"] for row in json.loads(listed.stdout)} == {level.value}


@pytest.mark.slow
def test_a_level_without_invariants_is_an_error(wavetank):
    done = wavetank("hunt", "--model", "raft", "--invariant", "custom", "--steps", "10")
    assert done.returncode == 2
    assert "'custom' selects no invariant of the raft model" in done.stderr


@pytest.mark.costly
def test_a_failure_shows_its_level(wavetank):
    hunt = ("hunt", "--defect", "R2", "--invariant", "guarantees", "--steps", "2000", "--no-save")
    assert "\n  level: guarantee\n" in wavetank(*hunt).stdout
    data = json.loads(wavetank(*hunt, "--format", "json").stdout)
    assert [each["level"] for each in data["counterexamples"]] == ["guarantee"]


@pytest.mark.slow
def test_the_page_and_pytest_show_the_level_of_a_reference_check():
    trace = read_trace(next((ROOT / "traces").glob("kube-B1-*")))
    assert describe_outcome(trace, EventRanker.of(trace))["level"].startswith("reference check")
    assert "\n  level: reference check" in "\n".join(format_counterexample(trace))


def test_a_machines_own_invariant_is_custom_in_a_replay():
    assert placeholder_invariant("web_is_available").level is Level.CUSTOM


@pytest.mark.slow
@pytest.mark.parametrize("anomaly", ["kube-B2", "kube-K1", "kube-C3", "raft-R10"])
def test_a_violated_anomaly_is_neither_a_guarantee_nor_a_deviation(anomaly):
    trace = read_trace(next((ROOT / "traces").glob(f"{anomaly}-*")))
    assert "\n  level: anomaly (a property that users" in "\n".join(format_counterexample(trace))
    assert search_deviation_impact(trace) is None


def test_an_excused_anomaly_has_the_level_of_its_folder():
    excused = {each.anomaly: each for each in invariants_for(KUBE)}
    assert excused["C3"].level_label == "guarantee in runs without the cause of anomaly C3"
    assert excused["K1"].level is Level.REFERENCE


@pytest.mark.slow
def test_the_listing_marks_anomalies(wavetank):
    rows = json.loads(wavetank("invariants", "--model", "kube", "--format", "json").stdout)
    assert all((row["level"] == "anomaly") == bool(row["anomaly"]) for row in rows)
    is_public = {row["name"]: row["reads_only_public_state"] for row in rows}
    assert is_public["preemption_respects_pdbs"] and not is_public["leader_is_always_unique"]
    assert "[anomaly R10]" in wavetank("invariants", "anomalies", "--model", "raft").stdout


@pytest.mark.slow
def test_the_trace_of_an_unexcused_anomaly_replays_as_violated():
    saved = read_trace(next((ROOT / "traces").glob("kube-F7-*")))
    run = Run(KUBE, saved.config, Checker.of(KUBE, [lookup_invariant(KUBE, saved.invariant)]))
    run.follow(saved.actions)
    trace = build_trace(run, None, "test", 0)
    assert (trace.defect, invariant_level_of(trace), replay(trace).outcome) == (
        "F7",
        Level.ANOMALY,
        "same",
    )
    assert invariant_level_of(evolve(trace, defect=None)) is Level.REFERENCE


BEFORE_AND_AFTER_LAZY_IMPORTS = """
import sys
from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.invariants import visibility

checks = [each for name in ("network", "full") for each in invariants_for(model_named(name), "")]
before = [each.is_public for each in checks]
resolved = set()
packages = "wavetank.invariants", "wavetank.model"
while modules := {name for name in sys.modules if name.startswith(packages)} - resolved:
    resolved |= modules
    for module in map(sys.modules.get, modules):
        for name in list(vars(module)):
            getattr(module, name)
visibility._verified_values.clear()
print([each.name for each, was_public in zip(checks, before) if each.is_public != was_public])
"""


@pytest.mark.slow
def test_what_is_public_does_not_depend_on_which_lazy_imports_are_resolved():
    pytest.importorskip("cel")
    command = [sys.executable, "-c", BEFORE_AND_AFTER_LAZY_IMPORTS]
    assert subprocess.check_output(command, text=True) == "[]\n"
