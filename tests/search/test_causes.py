"""Rewording a message does not regroup findings, and different causes stay apart."""

from itertools import count
from random import Random
from types import SimpleNamespace

import pytest
from attrs import evolve

from wavetank.core.defects.source_edit import SourceEdit, apply_edits
from wavetank.core.extensions import lookup_invariant
from wavetank.core.models import model_named
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_failures import finding_for_error
from wavetank.core.traces.record import build_trace
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.invariants.served.state_comparison import describe_final_differences
from wavetank.invariants.statements import symptom_of
from wavetank.invariants.validation import wrap_with_validation
from wavetank.model.cluster.clock import PassTime
from wavetank.model.raft.group.clocks import TimeOut
from wavetank.search.causes import Cause, find_symptoms
from wavetank.search.hunts.causes import FindingGroup, group_by_cause

RANDOM = Random(0)
WORDINGS = {
    "all alike": lambda: "something is wrong",
    "all different": lambda: "".join(RANDOM.choices("abcdefgh", k=12)),
}


def failing_run(seconds, words):
    """A run that fails in one of three ways, depending on how many seconds pass."""
    model = model_named("kube")
    start = model.start(model.config()).clock

    def nested():
        yield words()

    def claim(plane):
        passed = plane.clock - start
        if passed in (1, 2):
            yield words()
        if passed in (3, 4):
            yield from nested()
        assert passed < 5, words()

    check = wrap_with_validation(claim, has_result=False)
    run = Run(
        model,
        model.config(),
        Checker.of(model, [Invariant("x", "kube", Kind.ALWAYS, "", check, "")]),
    )
    assert run.follow([PassTime(seconds)])
    return run


def groups(causes):
    """Number the causes in the order in which they first occur."""
    numbers, counter = {}, count()
    return [numbers[c] if c in numbers else numbers.setdefault(c, next(counter)) for c in causes]


@pytest.mark.slow
@pytest.mark.parametrize("wording", WORDINGS)
def test_each_statement_of_an_invariant_is_one_symptom(wording):
    runs = [failing_run(seconds, WORDINGS[wording]) for seconds in range(1, 7)]
    symptoms = [find_symptoms(r.findings[0], r.model, r.config, r.actions) for r in runs]
    assert groups(symptoms) == [0, 0, 1, 1, 2, 2]


def test_an_invariant_of_raft_inputs_has_a_symptom():
    model = model_named("raft")
    checker = Checker.of(
        model, [lookup_invariant(model, "raft_eligible_voter_campaigns_on_timeout")]
    )
    passive = SourceEdit(
        "wavetank.model.raft.timers", "fire_election_timer", "return campaign(", "return ("
    )
    with apply_edits([passive]):
        run = Run(model, model.config(), checker)
        assert run.follow([TimeOut(1)])
        (symptom,) = find_symptoms(run.findings[0], model, run.config, run.actions)
    assert symptom.location


@pytest.mark.slow
@pytest.mark.parametrize("wording", WORDINGS)
def test_alarms_of_real_components_are_grouped_by_symptom_component_and_release(
    wording, monkeypatch
):
    from wavetank.programs.kubernetes import causes

    monkeypatch.setattr(causes, "known_bug_of", lambda run: "")

    def cause(seconds, component="job-controller", version="1.34.3"):
        run = failing_run(seconds, WORDINGS[wording])
        real = SimpleNamespace(findings=run.findings, model=run.model, actions=run.actions)
        real.config = evolve(run.config, real_components=(component,))
        real.state, real.release = run.state, SimpleNamespace(version=version)
        return causes.alarm_cause(real)

    found = [cause(1), cause(2), cause(3), cause(1, "scheduler"), cause(1, version="1.20.0")]
    assert groups(found) == [0, 0, 1, 2, 3]


def test_findings_of_a_model_merge_by_cause_and_not_by_message():
    run = failing_run(1, WORDINGS["all alike"])
    trace = build_trace(run, None, "", 0)
    shorter = evolve(trace, actions=())
    reworded = evolve(shorter, evidence=("other words",))
    one, other = (Cause("x", bug=each) for each in "ab")
    first = FindingGroup(trace, cause=one)
    assert len(group_by_cause([first, FindingGroup(reworded, cause=one)])) == 1
    assert len(group_by_cause([first, FindingGroup(shorter, cause=other)])) == 2


def test_differences_of_final_states_are_distinguished_by_kind_and_field():
    def symptom(name, expected, found):
        (message,) = describe_final_differences([[name, expected]], [[name, found]])
        return symptom_of(message)

    found = [
        symptom("Pod a/b", {"ports": [1, 2]}, {"ports": [1, 3]}),
        symptom("Pod c/d", {"ports": [4, 5]}, {"ports": [6, 5]}),
        symptom("Service a/b", {"ports": [1, 2]}, {"ports": [1, 3]}),
        symptom("Pod a/b", {"phase": "Running"}, {"phase": "Failed"}),
        symptom("Pod a/b", {"phase": "Running"}, {"phase": "Pending"}),
    ]
    assert groups(found) == [0, 0, 1, 2, 3]


def test_a_step_that_raises_is_distinguished_by_the_exception_and_not_by_its_text():
    def symptom(error):
        try:
            raise error
        except Exception as raised:
            return symptom_of(finding_for_error(PassTime(1), raised).evidence[0])

    assert groups(map(symptom, [KeyError("a"), KeyError("b"), ValueError("a")])) == [0, 0, 1]


def test_a_panic_is_located_in_the_first_function_outside_the_runtime():
    from wavetank.programs.kubernetes.component import _panicking_function

    stack_trace = """
goroutine 7 [running]:
k8s.io/kubernetes/vendor/k8s.io/apimachinery/pkg/util/runtime.HandleCrash({0x0, 0x0})
\t/src/runtime.go:56 +0xcd
panic({0x4a3c20?, 0x7b1e50?})
\truntime/panic.go:785 +0x132
k8s.io/kubernetes/pkg/controller/job.(*Controller).syncJob(0xc000123, {0x55, 0xc0})
\tk8s.io/kubernetes/pkg/controller/job/job_controller.go:812 +0x1a
"""
    assert _panicking_function(stack_trace).endswith("controller/job.(*Controller).syncJob")
