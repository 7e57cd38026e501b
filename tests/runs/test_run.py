"""A run asks after every small step, and a step that throws or hangs is a counterexample."""

import gc
import time
from collections.abc import Iterator
from typing import Any

import pytest
from attrs import evolve, frozen

from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.program import begin
from wavetank.model.world import Action, Component, Layer, Observation, Rule, Schedule, Steps
from wavetank.model.world import Transition as Moved
from wavetank.runs.run import Run, forget_initial_states, state_digests
from wavetank.runs.shrink import shrink
from wavetank.runs.step_failures import (
    EVERY_STEP_ENDS,
    NO_STEP_HANGS,
    InvariantRaised,
    hang_watchdog,
    small_steps_checked,
)


@frozen
class Counter:
    value: int = 0


@frozen
class Settings:
    pass


@frozen
class Wrote(Observation):
    value: int


@frozen
class Add(Action):
    """One more."""


@frozen
class AddTwice(Action):
    """Two more, one after the other."""


@frozen
class Fill(Action):
    """Only what is empty can be filled."""


@frozen
class AddPastTheEnd(Action):
    """A schedule's mistake: it yields what is not possible."""


@frozen
class Divide(Action):
    """The model's own mistake: it divides by what may be zero."""


@frozen
class Wait(Action):
    """The model's own mistake: it never ends."""


def add(counter: Counter, action: Add) -> Moved[Counter]:
    return Moved(evolve(counter, value=counter.value + 1), (Wrote(counter.value + 1),))


def add_twice(counter: Counter, action: AddTwice) -> Steps[Counter]:
    yield Add()
    yield Add()


def fill_twice(counter: Counter, action: AddPastTheEnd) -> Steps[Counter]:
    yield Fill()
    yield Fill()


def why_not_fill(counter: Counter, action: Fill) -> str | None:
    return "it is full" if counter.value > 1 else None


def divide(counter: Counter, action: Divide) -> Moved[Counter]:
    return Moved(Counter(1 // counter.value))


def wait(counter: Counter, action: Wait) -> Moved[Counter]:
    for _ in range(1000):
        time.sleep(0.01)
    return Moved(counter)


@frozen
class Stall(Action):
    """A step that ends, on a machine that gives it no time to compute for a while."""


def stall(counter: Counter, action: Stall) -> Moved[Counter]:
    time.sleep(0.3)
    return Moved(counter)


@frozen
class Search(Action):
    """The model's own mistake: it computes for ever."""


def search(counter: Counter, action: Search) -> Moved[Counter]:
    until = time.monotonic() + 10
    while time.monotonic() < until:
        pass
    return Moved(counter)


LAYER: Layer[Counter] = Layer(
    name="counter",
    config=Settings,
    start=lambda config: Counter(),
    rules=(
        Rule(Add, add),
        Rule(Fill, add, why_not=why_not_fill),
        Schedule(AddTwice, add_twice),
        Schedule(AddPastTheEnd, fill_twice),
        Rule(Divide, divide),
        Rule(Wait, wait),
        Rule(Stall, stall),
        Rule(Search, search),
    ),
    components=(Component("counter", lambda counter: counter),),
    calm=lambda counter: (Add(),),
)


def never_one(counter: Counter) -> Iterator[str]:
    if counter.value == 1:
        yield "it is 1"


def writes_stay_small(was: Counter, action: Any, now: Counter, wrote: Any) -> Iterator[str]:
    for each in wrote:
        if each.value > 3:
            yield f"{each.value} was written"


def asked(check: Any, kind: Kind = Kind.ALWAYS, **more: Any) -> Checker[Counter]:
    invariant = Invariant(check.__name__, "counter", kind, "here", check, "A law.", **more)
    return Checker.of(LAYER, (invariant,))


def test_an_invariant_sees_the_world_in_the_middle_of_a_schedule() -> None:
    run = Run(LAYER, Settings(), asked(never_one))
    run.step(AddTwice())
    assert [f.evidence for f in run.findings] == [("it is 1",)]
    assert run.world == Counter(1)
    assert run.actions == [AddTwice()], "the trace keeps the short word"


def test_a_transition_invariant_is_told_the_writes_of_each_small_step() -> None:
    run = Run(LAYER, Settings(), asked(writes_stay_small, Kind.TRANSITION, sees=(Wrote,)))
    run.step(AddTwice())
    assert not run.findings
    run.step(AddTwice())
    assert [f.evidence for f in run.findings] == [("4 was written",)]


def test_a_step_that_throws_is_a_counterexample_with_its_place() -> None:
    run = Run(LAYER, Settings(), Checker.of(LAYER, ()))
    run.follow([Add(), Divide()])
    assert not run.findings
    run = Run(LAYER, Settings(), Checker.of(LAYER, ()))
    run.follow([Divide()])
    (finding,) = run.findings
    assert finding.invariant is EVERY_STEP_ENDS
    assert finding.evidence[0].startswith("divide: ZeroDivisionError: ")
    assert finding.evidence[0].endswith(", divide)")


def test_it_shrinks_and_has_digests_like_any_other() -> None:
    run = Run(LAYER, Settings(), Checker.of(LAYER, ()))
    run.follow([Add(), Add(), Divide()])
    assert not run.findings  # 1 // 2 is a number
    run.follow([Divide()])
    shrunk = shrink(run).run
    assert shrunk.actions == [Divide()]
    assert len(state_digests(LAYER, Settings(), shrunk.actions)) == 2


@pytest.mark.parametrize("action", [Wait(), Search()])
def test_a_step_that_hangs_is_a_counterexample(action: Action) -> None:
    run = Run(LAYER, Settings(), Checker.of(LAYER, ()))
    with hang_watchdog(seconds=0.05):
        run.step(action)
    (finding,) = run.findings
    assert finding.invariant is NO_STEP_HANGS
    assert "does not terminate" in finding.evidence[0]


def test_a_step_that_gets_no_time_to_compute_does_not_hang() -> None:
    run = Run(LAYER, Settings(), Checker.of(LAYER, ()))
    with hang_watchdog(seconds=0.05):
        run.step(Stall())
    assert not run.findings


def never_asks(count: int) -> Iterator[str]:
    while count:
        time.sleep(0.001)
    yield "the time"


def test_a_program_that_hangs_within_a_step_hangs_and_does_not_throw() -> None:
    rule = Rule(Wait, lambda counter, _: begin(never_asks, 1))
    layer = evolve(LAYER, rules=(rule,))
    run = Run(layer, Settings(), Checker.of(layer, ()))
    with hang_watchdog(seconds=0.05):
        run.step(Wait())
    assert [finding.invariant for finding in run.findings] == [NO_STEP_HANGS]


def test_a_schedule_that_yields_what_is_not_possible_is_a_counterexample() -> None:
    run = Run(LAYER, Settings(), Checker.of(LAYER, ()))
    run.follow([Add(), AddPastTheEnd()])
    (finding,) = run.findings
    assert finding.invariant is EVERY_STEP_ENDS
    assert "it is full" in finding.evidence[0]
    assert len(state_digests(LAYER, Settings(), run.actions)) == 3


def never_ends(counter: Counter) -> Iterator[str]:
    while counter.value > 1:
        pass
    yield from ()


def divides(counter: Counter) -> Iterator[str]:
    if counter.value > 1:
        yield str(1 // (counter.value - counter.value))


def grows(counter: Counter) -> Iterator[str]:
    if counter.value < 4:
        yield "it is small"


@pytest.mark.parametrize(
    ("check", "said"), [(never_ends, "does not terminate"), (divides, "ZeroDivision")]
)
def test_an_invariant_that_hangs_or_throws_says_nothing_of_the_step(check: Any, said: str) -> None:
    run = Run(LAYER, Settings(), asked(check))
    run.step(Add())
    with hang_watchdog(seconds=0.05), pytest.raises(InvariantRaised, match=said):
        run.step(Add())


def hangs_at_once(counter: Counter) -> Iterator[str]:
    while counter.value == 0:
        pass
    yield from ()


def test_nor_does_it_in_the_first_world() -> None:
    with hang_watchdog(seconds=0.05), pytest.raises(InvariantRaised, match="does not terminate"):
        Run(LAYER, Settings(), asked(hangs_at_once))


def test_nor_does_it_in_the_calm() -> None:
    liveness = asked(grows, Kind.EVENTUALLY, within=5)
    run = Run(
        LAYER, Settings(), Checker.of(LAYER, (*asked(divides).invariants, *liveness.invariants))
    )
    with pytest.raises(InvariantRaised, match="ZeroDivision"):
        run.settle()


def test_what_is_slow_but_makes_steps_does_not_hang() -> None:
    run = Run(LAYER, Settings(), Checker.of(LAYER, ()))
    gc.collect()  # not in the middle of a step: what other tests have left takes too long
    until = time.monotonic() + 0.2
    with hang_watchdog(seconds=0.05):
        while time.monotonic() < until:
            run.step(Add())
    assert not run.findings


@pytest.mark.parametrize("action", [Add(), AddTwice()])
def test_the_world_after_it_is_that_of_the_layer(action: Action) -> None:
    run = Run(LAYER, Settings(), Checker.of(LAYER, ()))
    run.step(action)
    assert run.world == LAYER.step(Counter(), action).world


def test_a_run_that_hangs_has_digests_and_is_replayed_like_any_other() -> None:
    with hang_watchdog(seconds=0.05):
        run = Run(LAYER, Settings(), Checker.of(LAYER, ()))
        run.follow([Add(), Wait()])
        assert [finding.invariant for finding in run.findings] == [NO_STEP_HANGS]
        digests = state_digests(LAYER, Settings(), run.actions)
    assert len(digests) == 3
    assert digests[1] == digests[2], "a step that does not end leaves the world as it is"


def test_runs_of_one_configuration_share_its_initial_state() -> None:
    started = []
    layer = evolve(LAYER, start=lambda config: started.append(config) or Counter(1))
    config, checker = Settings(), asked(never_one)
    first = Run(layer, config, checker)
    first.step(Add())
    second = Run(layer, config, checker)
    assert (second.world, second.actions) == (Counter(1), [])
    assert [f.evidence for f in second.findings] == [("it is 1",)]
    assert not Run(layer, config, Checker.of(layer, ())).findings
    assert len(started) == 1
    forget_initial_states()
    Run(layer, config, checker)
    assert len(started) == 2


def test_small_steps_are_counted_in_schedules() -> None:
    run, before = Run(LAYER, Settings(), Checker.of(LAYER, ())), small_steps_checked()
    run.follow([AddTwice(), Add()])
    assert small_steps_checked() - before == 3
