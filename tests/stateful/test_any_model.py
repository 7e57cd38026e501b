"""The machines that ``machine_for`` builds from any model."""

import pytest
from hypothesis import HealthCheck, Phase, settings

from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.extensions import invariants_for
from wavetank.core.models import huntable_model_names, model_named
from wavetank.core.runs.shrink import shrink
from wavetank.invariants import InvariantViolation
from wavetank.model.raft.group.clocks import TimeOut
from wavetank.model.raft.group.links import Deliver
from wavetank.model.raft.group.storage_actions import Sync
from wavetank.search.walks.corpus import corpus_key, encode_actions, write_corpus
from wavetank.stateful import ModelMachine
from wavetank.stateful.any_model import machine_for, run_machine
from wavetank.stateful.pass_warnings import NothingTested
from wavetank.stateful.passes.statistics import pop_totals


def machine(name: str):
    model = model_named(name)
    return machine_for(model, model.config(), invariants_for(model))


def hypothesis_settings(examples: int, steps: int = 10):
    """The profile in force; a plain run makes do with fewer examples than Hypothesis would."""
    longer = settings.default.max_examples > 100
    return settings(
        settings.default,
        deadline=None,
        max_examples=settings.default.max_examples if longer else examples,
        stateful_step_count=settings.default.stateful_step_count if longer else steps,
        suppress_health_check=list(HealthCheck),
    )


@pytest.mark.costly
@pytest.mark.parametrize("name", huntable_model_names())
def test_a_generated_machine_holds(name: str) -> None:
    built = machine(name)
    assert issubclass(built, ModelMachine)
    run_machine(
        built, hypothesis_settings(2, steps=4) if name == "full" else hypothesis_settings(3)
    )


@pytest.mark.costly
@pytest.mark.parametrize("name", ["R2", "R13", "B7"])
def test_generated_machine_finds_an_injected_bug_and_reports_the_run(name: str) -> None:
    defect, runs = defect_named(name), []
    model = model_named(defect.model)
    asked = [inv for inv in invariants_for(model) if inv.name in defect.breaks]
    failing = machine_for(model, defect.config or model.config(), asked, on_run=runs.append)
    much = settings(hypothesis_settings(2000, 20), database=None, derandomize=True)
    with put_back(defect), pytest.raises(InvariantViolation) as caught:
        run_machine(failing, much)
    assert caught.value.name in defect.breaks and runs[-1].findings
    assert len(caught.value.trace.actions) < 40


@pytest.mark.slow
def test_on_run_gets_a_passing_run_without_the_steps_of_its_recovery() -> None:
    model, runs = model_named("raft"), []
    built = machine_for(model, model.config(), invariants_for(model), on_run=runs.append)
    run_machine(built, settings(hypothesis_settings(3, 2), max_examples=3))
    assert len(runs) == 3
    for run in runs:
        state = model.start(run.config)
        for action in run.actions:
            state = model.step(state, action).state
        assert (state, run.recovery.verdict, run.inherited) == (run.state, "reached", 0)


@pytest.mark.costly
def test_without_invariants_it_tests_nothing_unless_on_run_is_given() -> None:
    model = model_named("raft")

    def run(**options) -> None:
        case = machine_for(model, model.config(), [], **options).TestCase
        case.settings = settings(hypothesis_settings(2), max_examples=2)
        case().runTest()

    run(on_run=lambda run: None)
    with pytest.raises(NothingTested):
        run()


@pytest.mark.slow
def test_applying_a_raft_entry_is_not_counted_as_a_user_operation() -> None:
    runs, model = [], model_named("raft")
    built = machine_for(model, model.config(), invariants_for(model), on_run=runs.append)
    run_machine(built, hypothesis_settings(1))
    assert any(model.name_of(action) == "apply" for run in runs for action in run.recovery.actions)
    assert not pop_totals()[-1].counts.operations


@pytest.mark.slow
def test_a_run_begins_with_the_counterexample_of_a_corpus(tmp_path) -> None:
    model = model_named("raft")
    config, asked = model.config(), [i for i in invariants_for(model) if i.kind.value == "always"]
    way = encode_actions(model, [TimeOut(1), Sync(1), Deliver(1, 2), Sync(2), Deliver(2, 1)])
    write_corpus(tmp_path, {corpus_key(model, config): {"elected": [way[:2], way]}})
    short = settings(hypothesis_settings(1), max_examples=1, stateful_step_count=1, database=None)
    with put_back(defect_named("R3")):
        run_machine(machine_for(model, config, asked), short)
        with pytest.raises(InvariantViolation):
            run_machine(machine_for(model, config, asked, corpus=tmp_path), short)


@pytest.mark.slow
def test_failing_machine_carries_a_shrunk_run() -> None:
    model = model_named("raft")
    with put_back(defect_named("R3")):
        failing = machine_for(model, model.config(), invariants_for(model, "R3"))
        assert Phase.shrink not in failing.TestCase.settings.phases
        with pytest.raises(InvariantViolation) as caught:
            failing.TestCase("runTest").runTest()
        run = caught.value.trace
        assert len(shrink(run).run.actions) == len(run.actions) <= 12


@pytest.mark.slow
def test_a_subclass_keeps_its_teardown_and_the_recovery_phase() -> None:
    model, runs, ends = model_named("raft"), [], []

    class Mine(machine_for(model, model.config(), invariants_for(model), on_run=runs.append)):
        def teardown(self):
            super().teardown()
            ends.append(self.state)

    run_machine(Mine, settings(hypothesis_settings(2, 2), max_examples=2))
    assert ends == [run.recovery.state for run in runs] != []


@pytest.mark.slow
def test_a_subclass_can_have_on_run_as_a_method() -> None:
    runs = []

    class Mine(machine("raft")):
        def on_run(self, run):
            runs.append(run)

    run_machine(Mine, settings(hypothesis_settings(2, 2), max_examples=2))
    assert runs
