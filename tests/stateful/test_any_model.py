"""The machines that ``machine_for`` builds from any model."""

import pytest
from hypothesis import HealthCheck, Phase, settings

from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.extensions import invariants_for
from wavetank.core.models import layer_named, world_names
from wavetank.core.runs.shrink import shrink
from wavetank.invariants import InvariantViolation
from wavetank.model.raft.group.rules import Deliver, Sync, TimeOut
from wavetank.search.walks.corpus import corpus_key, encode_actions, write_corpus
from wavetank.stateful import ModelMachine
from wavetank.stateful.any_model import machine_for, run_machine
from wavetank.stateful.statistics import NothingTested, take_totals


def machine(name: str):
    layer = layer_named(name)
    return machine_for(layer, layer.config(), invariants_for(layer))


def ordinary(examples: int, steps: int = 10):
    """The profile in force; a plain run makes do with fewer examples than Hypothesis would."""
    longer = settings.default.max_examples > 100
    return settings(
        settings.default,
        deadline=None,
        max_examples=settings.default.max_examples if longer else examples,
        stateful_step_count=settings.default.stateful_step_count if longer else steps,
        suppress_health_check=list(HealthCheck),
    )


@pytest.mark.slow
@pytest.mark.parametrize("name", world_names())
def test_a_generated_machine_holds(name: str) -> None:
    built = machine(name)
    assert issubclass(built, ModelMachine)
    run_machine(built, ordinary(2, steps=4) if name == "full" else ordinary(3))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["R2", "R13", "B7"])
def test_it_finds_a_planted_bug_and_reports_the_run(name: str) -> None:
    defect, runs = defect_named(name), []
    layer = layer_named(defect.layer)
    asked = [inv for inv in invariants_for(layer) if inv.name in defect.breaks]
    failing = machine_for(layer, defect.config or layer.config(), asked, on_run=runs.append)
    much = settings(ordinary(2000, 20), database=None, derandomize=True)
    with put_back(defect), pytest.raises(InvariantViolation) as caught:
        run_machine(failing, much)
    assert caught.value.name in defect.breaks and runs[-1].findings
    assert len(caught.value.trace.actions) < 40


def test_on_run_gets_a_passing_run_without_the_steps_of_its_recovery() -> None:
    layer, runs = layer_named("raft"), []
    built = machine_for(layer, layer.config(), invariants_for(layer), on_run=runs.append)
    run_machine(built, settings(ordinary(3, 2), max_examples=3))
    assert len(runs) == 3
    for run in runs:
        state = layer.start(run.config)
        for action in run.actions:
            state = layer.step(state, action).world
        assert (state, run.calm.verdict, run.inherited) == (run.world, "reached", 0)


def test_without_invariants_it_tests_nothing_unless_on_run_is_given() -> None:
    layer = layer_named("raft")

    def run(**options) -> None:
        case = machine_for(layer, layer.config(), [], **options).TestCase
        case.settings = settings(ordinary(2), max_examples=2)
        case().runTest()

    run(on_run=lambda run: None)
    with pytest.raises(NothingTested):
        run()


def test_applying_a_raft_entry_is_not_counted_as_a_user_operation() -> None:
    runs, layer = [], layer_named("raft")
    built = machine_for(layer, layer.config(), invariants_for(layer), on_run=runs.append)
    run_machine(built, ordinary(1))
    assert any(layer.name_of(action) == "apply" for run in runs for action in run.calm.actions)
    assert not take_totals()[-1].operations


def test_a_run_begins_with_the_counterexample_of_a_corpus(tmp_path) -> None:
    layer = layer_named("raft")
    config, asked = layer.config(), [i for i in invariants_for(layer) if i.kind.value == "always"]
    way = encode_actions(layer, [TimeOut(1), Sync(1), Deliver(1, 2), Sync(2), Deliver(2, 1)])
    write_corpus(tmp_path, {corpus_key(layer, config): {"elected": [way[:2], way]}})
    short = settings(ordinary(1), max_examples=1, stateful_step_count=1, database=None)
    with put_back(defect_named("R3")):
        run_machine(machine_for(layer, config, asked), short)
        with pytest.raises(InvariantViolation):
            run_machine(machine_for(layer, config, asked, corpus=tmp_path), short)


def test_a_machine_that_fails_carries_a_run_that_our_shrinker_has_reduced() -> None:
    layer = layer_named("raft")
    with put_back(defect_named("R3")):
        failing = machine_for(layer, layer.config(), invariants_for(layer, "R3"))
        assert Phase.shrink not in failing.TestCase.settings.phases
        with pytest.raises(InvariantViolation) as caught:
            failing.TestCase("runTest").runTest()
        run = caught.value.trace
        assert len(shrink(run).run.actions) == len(run.actions) <= 12


def test_a_subclass_keeps_its_teardown_and_the_recovery_phase() -> None:
    layer, runs, ends = layer_named("raft"), [], []

    class Mine(machine_for(layer, layer.config(), invariants_for(layer), on_run=runs.append)):
        def teardown(self):
            super().teardown()
            ends.append(self.state)

    run_machine(Mine, settings(ordinary(2, 2), max_examples=2))
    assert ends == [run.calm.world for run in runs] != []
