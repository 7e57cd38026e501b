"""A trigger excuses only the runs, and the subjects, that contain the cause of an anomaly."""

import pytest
from attrs import frozen

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import invariants_for, lookup_invariant
from wavetank.core.runs.run import Run
from wavetank.invariants import always, trigger, with_subject
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.service import Service, ServicePort, ServiceSpec
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.config import KubeConfig, web_deployment
from wavetank.model.cluster.process_actions import CatchUp, Receive, Reconcile, Send
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Component, Model, Rule, Transition


@frozen
class Happen(Action):
    what: str


LOG = Model(
    name="log",
    config=tuple,
    start=lambda config: config,
    rules=(Rule(Happen, lambda log, action: Transition((*log, action.what)), lambda log: ((),)),),
    components=(Component("log", lambda log: log),),
    recovery=lambda log: (),
)


@trigger("log", initially=lambda log: "quake" in log)
def leak_trigger(before, seen, after):
    """An earthquake affects everything, and a knock affects one pipe."""
    last = after[-1]
    return last == "quake" or (last.startswith("knock ") and [last.removeprefix("knock ")])


def no_leak(log):
    for each in log:
        if each.startswith("leak "):
            yield with_subject(each.removeprefix("leak "), each)


def declare(kind=Kind.ALWAYS, unless=leak_trigger):
    return Invariant("no_leak", "log", kind, "", no_leak, "", anomaly="X1", unless=unless)


def evidence(invariant, *events, start=()):
    checker, log = Checker.of(LOG, [invariant]), start
    readings, findings = checker.start(log)
    for what in events:
        before, log = log, (*log, what)
        readings, findings = checker.read(readings, before, Happen(what), Transition(log))
    missing = [each for status in checker.reached(log, readings) for each in status.missing]
    return [each for finding in findings for each in finding.evidence] + missing


@pytest.mark.parametrize("kind", [Kind.ALWAYS, Kind.EVENTUALLY])
@pytest.mark.parametrize(
    ("events", "expected"),
    [
        (["leak a"], ["leak a"]),
        (["quake", "rest", "leak a"], []),
        (["knock a", "knock c", "leak a", "leak b"], ["leak b"]),
        (["knock a", "quake", "leak b"], []),
    ],
)
def test_a_trigger_excuses_the_run_or_its_subjects(kind, events, expected):
    assert evidence(declare(kind).in_hunt_for(""), *events) == expected


def test_the_initial_state_can_contain_the_trigger():
    assert evidence(declare(), start=("quake", "leak a")) == []
    assert evidence(declare(), start=("leak a",)) == ["leak a"]


def test_a_hunt_for_the_anomaly_excuses_nothing():
    declared = declare()
    strict = declared.in_hunt_for("X1")
    assert evidence(strict, "quake", "leak a") == ["leak a"]
    assert strict.violation is declared.violation
    assert declared.in_hunt_for("X2") is declared


def test_an_anomaly_without_a_trigger_is_checked_only_in_its_own_hunt():
    declared = declare(unless=None)
    assert declared.in_hunt_for("") is None
    assert declared.in_hunt_for("X1") is declared


def test_a_plain_function_is_not_a_trigger():
    with pytest.raises(TypeError, match="@trigger"):
        always("log", unless=lambda log: True)(no_leak)


def test_an_invariant_selected_by_name_is_excused_only_for_another_hunt():
    name = "endpointslices_have_no_duplicate_address"
    assert lookup_invariant(KUBE, name).unless is None
    assert lookup_invariant(KUBE, name, "J7") in invariants_for(KUBE, "J7")
    assert lookup_invariant(KUBE, name, "") in invariants_for(KUBE)


def test_a_duplicate_endpoint_without_the_trigger_is_reported():
    spec = ServiceSpec(FrozenMap({"app": "web"}), (ServicePort(80, 8080),))
    config = KubeConfig(objects=(web_deployment(1), Service(ObjectMeta("web"), spec)))
    name = "endpointslice-controller"
    untracked = SourceEdit(
        "wavetank.model.client.consistency",
        "describe_unobserved_write",
        "has_seen < wrote",
        "False",
    )

    def findings():
        checker = Checker.of(
            KUBE, [lookup_invariant(KUBE, "endpointslices_have_no_duplicate_address", "")]
        )
        run = Run(KUBE, config, checker)
        for _ in range(3):
            run.follow(each for each in KUBE.recovery(run.state) if each != CatchUp(name))
        sync = [Reconcile(name), Send(name)]
        pod_event = Receive(f"{name}/Pod")
        run.follow([pod_event] * 3 + sync + [pod_event] + sync)
        return run.findings

    assert not findings()
    with apply_edits([untracked]):
        assert "is duplicated" in findings()[0].evidence[0]
