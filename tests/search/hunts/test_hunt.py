"""Hunts find what is planted, hold where nothing is, and are the same from the same seed."""

import pytest

from wavetank.core.defects.bank import defect_named, put_back
from wavetank.core.errors import BadInput
from wavetank.core.extensions import invariants_for
from wavetank.core.models import model_named
from wavetank.core.runs.run import Run
from wavetank.core.runs.shrink import shrink
from wavetank.core.traces.replay import replay, replay_without_defect
from wavetank.search.hunts.budget import Budget
from wavetank.search.hunts.hunt import HuntProgress, hunt
from wavetank.search.hunts.request import HuntRequest

STEPS = Budget(steps=20_000)


def hunt_for(name: str, seed: int = 0, budget: Budget = STEPS):
    return HuntRequest.of(defect=name, seed=seed, budget=str(budget.steps)).carry_out()


FOUND = {"R2": 0, "R3": 0, "R6": 0, "R7": 0, "R13": 7, "R20": 0, "R25": 5, "R26": 0, "R28": 0}
FOUND |= {"E5": 0, "E20": 6}
"""Planted bugs, each with a seed from which it is found soon."""


@pytest.mark.costly
@pytest.mark.parametrize("name", FOUND)
def test_planted_bug_is_found_and_its_trace_holds_without_it(name: str) -> None:
    trace = hunt_for(name, seed=FOUND[name], budget=Budget(steps=60_000)).traces[0]
    assert trace.invariant in defect_named(name).breaks
    assert replay(trace).outcome == "same"
    assert replay_without_defect(trace).outcome == "holds"


@pytest.mark.slow
def test_the_same_seed_is_the_same_hunt() -> None:
    first, second = hunt_for("R3", seed=7), hunt_for("R3", seed=7)
    assert first.traces[0].actions == second.traces[0].actions
    assert first.traces[0].digests == second.traces[0].digests
    assert (first.steps, first.kinds) == (second.steps, second.kinds)


@pytest.mark.costly
@pytest.mark.parametrize("name", ["raft", "etcd"])
def test_the_clean_model_holds(name: str) -> None:
    """For a while; ``make hunt`` goes on for longer, in every model."""
    model = model_named(name)
    result = hunt(model, model.config(), invariants_for(model), budget=Budget(steps=2500), seed=3)
    assert result.traces == ()
    assert result.steps >= 2500


@pytest.mark.slow
def test_no_action_of_a_shrunk_trace_can_be_left_out() -> None:
    trace = hunt_for("R3").traces[0]
    model = model_named("raft")
    from wavetank.core.extensions import lookup_invariant
    from wavetank.invariants.checker import Checker

    checker = Checker.of(model, (lookup_invariant(model, trace.invariant),))
    with put_back(defect_named("R3")):
        for position in range(len(trace.actions)):
            run = Run(model, trace.config, checker)
            run.follow(trace.actions[:position] + trace.actions[position + 1 :])
            assert not run.findings, f"step {position + 1} is not needed"


@pytest.mark.slow
def test_shrinking_keeps_the_invariant() -> None:
    model = model_named("raft")
    from wavetank.invariants.checker import Checker

    checker = Checker.of(model, invariants_for(model))
    trace = hunt_for("R3").traces[0]
    with put_back(defect_named("R3")):
        run = Run(model, trace.config, checker)
        run.follow(trace.actions)
        assert shrink(run).run.findings[0].invariant.name == trace.invariant


@pytest.mark.parametrize(
    ("text", "budget"),
    [("60s", Budget(seconds=60)), ("2m", Budget(seconds=120)), ("1000", Budget(steps=1000))],
)
def test_a_budget_is_a_time_or_a_number_of_steps(text: str, budget: Budget) -> None:
    assert Budget.parse(text) == budget


@pytest.mark.parametrize("text", ["", "soon", "-1", "0", "s", "1w"])
def test_invalid_budget_error_shows_the_expected_form(text: str) -> None:
    with pytest.raises(BadInput, match="expected a duration such as 60s"):
        Budget.parse(text)


@pytest.mark.slow
def test_interrupt_while_shrinking_keeps_the_counterexample() -> None:
    defect = defect_named("R3")
    model = model_named("raft")

    def interrupt(progress: HuntProgress) -> None:
        if progress.doing.startswith("shrinking"):
            raise KeyboardInterrupt

    asked = invariants_for(model, "R3")
    result = hunt(
        model, model.config(), asked, budget=STEPS, seed=0, defect=defect, on_progress=interrupt
    )
    assert result.interrupted
    (trace,) = result.traces
    assert replay(trace).outcome == "same"


@pytest.mark.slow
def test_second_interrupt_keeps_the_unshrunk_counterexample(monkeypatch) -> None:
    def interrupt(*arguments):
        raise KeyboardInterrupt

    def on_progress(progress: HuntProgress) -> None:
        if progress.doing.startswith("shrinking"):
            monkeypatch.setattr("wavetank.search.hunts.hunt.build_trace", interrupt)
            interrupt()

    result = HuntRequest.of(defect="R3", seed=0, budget="20000").carry_out(1, on_progress)
    assert result.interrupted and not result.is_missed
    (trace,) = result.traces
    assert result.long == (trace.invariant,)
    assert replay(trace).outcome == "same"


@pytest.mark.slow
def test_violated_invariant_is_dropped_so_others_can_be_found() -> None:
    defect = defect_named("R3")
    model = model_named("raft")
    asked = invariants_for(model, "R3")
    result = hunt(model, model.config(), asked, budget=STEPS, seed=0, defect=defect, findings_max=3)
    broken = [trace.invariant for trace in result.traces]
    assert len(broken) == len(set(broken)) == 3


def test_empty_selection_of_invariants_is_an_error() -> None:
    model = model_named("raft")
    with pytest.raises(BadInput, match="no invariant is selected"):
        hunt(model, model.config(), [], budget=STEPS, seed=0)
