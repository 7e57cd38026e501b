"""The outcomes of recovery: convergence, a livelock, or no convergence within the bound."""

from collections.abc import Callable, Generator, Hashable
from typing import Any

import pytest
from attrs import evolve, frozen

from wavetank.core.runs.recovery import RecoveryResult, run_recovery_phase
from wavetank.core.runs.run import Run
from wavetank.core.runs.shrink import shrink
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.canonical import FormWithOutline
from wavetank.model.interface import Action, Component, Model, Rule, Transition


@frozen
class Turn(Action):
    """The wheel turns by one."""


@frozen
class Wheel:
    """A wheel of three spokes that is turned once a round."""

    turns: int = 0


WHEEL: Model[Wheel] = Model(
    name="wheel",
    config=Wheel,
    start=lambda config: config,
    rules=(Rule(Turn, lambda wheel, _: Transition(Wheel(wheel.turns + 1))),),
    components=(Component("wheel", lambda wheel: wheel),),
    recovery=lambda wheel: (Turn(),),
    shape=lambda wheel: wheel.turns % 3,
)

Check = Callable[[Wheel], Generator[str, None, Hashable]]


def run_recovery(check: Check, within: int = 20, lasting: int = 8) -> RecoveryResult[Any]:
    """The verdict on one ``eventually`` invariant of the wheel."""
    invariant = Invariant(
        "toy", "wheel", Kind.EVENTUALLY, "this test", check, "Doc.", within=within, lasting=lasting
    )
    checker = Checker.of(WHEEL, [invariant])
    return run_recovery_phase(checker, checker.start(Wheel())[0], Wheel())


def always_holds(wheel: Wheel):
    yield from ()


def never_holds(wheel: Wheel):
    yield "all of it"


@pytest.mark.parametrize("spoke", [0, 1, 2])
def test_condition_missing_once_per_cycle_is_never_stable(spoke: int) -> None:
    """Also where the wheel comes back to a spoke at which nothing is missing."""

    def but_there(wheel: Wheel):
        if wheel.turns % 3 == spoke:
            yield f"spoke {spoke}"

    verdict = run_recovery(but_there)
    assert verdict.verdict == "livelock"
    assert [finding.evidence for finding in verdict.findings] == [(f"spoke {spoke}",)]


def test_value_that_changes_with_the_cycle_is_never_stable() -> None:
    def which(wheel: Wheel):
        yield from ()
        return wheel.turns

    verdict = run_recovery(which)
    assert verdict.verdict == "livelock"
    assert verdict.findings[0].evidence == ("it was reached, then changed from 2 to 3",)


def test_condition_holding_for_a_whole_cycle_is_stable() -> None:
    verdict = run_recovery(always_holds)
    assert (verdict.verdict, verdict.rounds) == ("reached", 3), "one whole turn is enough"


def test_condition_stable_for_long_enough_is_no_longer_checked() -> None:
    verdict = run_recovery(always_holds, lasting=1)
    assert (verdict.verdict, verdict.rounds) == ("reached", 2)


def test_condition_that_becomes_true_later_is_reached() -> None:
    def after_two(wheel: Wheel):
        if wheel.turns < 2:
            yield "patience"

    assert run_recovery(after_two, lasting=0).verdict == "reached"


def test_unmet_condition_is_livelock_within_the_bound_else_not_reached() -> None:
    assert run_recovery(never_holds).verdict == "livelock"
    late = run_recovery(never_holds, within=1)
    assert (late.verdict, late.findings[0].evidence) == ("not_reached", ("all of it",))


def test_condition_lost_while_waiting_for_another_is_shrunk_too() -> None:
    def early(wheel: Wheel):
        yield from ["too late"] * (wheel.turns >= 10)

    def late(wheel: Wheel):
        yield from ["too early"] * (wheel.turns < 10)

    model = evolve(WHEEL, shape=lambda wheel: wheel)
    both = [
        Invariant(each.__name__, "wheel", Kind.EVENTUALLY, "this test", each, "Doc.", within=20)
        for each in (early, late)
    ]
    run = Run(model, Wheel(), Checker.of(model, both))
    run.follow([Turn()] * 4)
    assert [each.invariant.name for each in run.settle()] == ["early"]
    assert len(shrink(run).run.actions) <= 1


def test_an_outline_defers_forms_without_changing_the_result() -> None:
    computed = []

    def form(wheel: Wheel):
        computed.append(wheel.turns)
        return (wheel.turns % 3,)

    model = evolve(WHEEL, shape=FormWithOutline(form, lambda wheel: wheel.turns % 3 == 1))
    invariant = Invariant(
        "toy", "wheel", Kind.EVENTUALLY, "this test", never_holds, "Doc.", within=20
    )
    checker = Checker.of(model, [invariant])
    result = run_recovery_phase(checker, checker.start(Wheel())[0], Wheel())
    assert (result.verdict, result.rounds, result.cycle) == ("livelock", 3, 3)
    assert computed == [0, 2, 3]
