"""A run asks after every small step, and a step that throws or hangs is a counterexample."""

from collections.abc import Iterator
from typing import Any

import pytest
from attrs import evolve, frozen

from tests.clock import compute_forever, sleep_forever
from wavetank.core.runs.run import Run, forget_initial_states, state_digests
from wavetank.core.runs.shrink import shrink
from wavetank.core.runs.step_failures import (
    EVERY_STEP_ENDS,
    NO_STEP_HANGS,
    InvariantRaised,
    hang_watchdog,
    small_steps_checked,
)
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.interface import Action, Component, Model, Observation, Rule, Schedule, Steps
from wavetank.model.interface import Transition as Moved
from wavetank.model.program import begin

pytestmark = pytest.mark.usefixtures("clock")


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
    return sleep_forever()


@frozen
class Search(Action):
    """The model's own mistake: it computes for ever."""


def search(counter: Counter, action: Search) -> Moved[Counter]:
    return compute_forever()


LAYER: Model[Counter] = Model(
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
    with hang_watchdog():
        run.step(action)
    (finding,) = run.findings
    assert finding.invariant is NO_STEP_HANGS
    assert "does not terminate" in finding.evidence[0]


def never_asks(count: int) -> Iterator[str]:
    sleep_forever()
    yield "the time"


def test_a_program_that_hangs_within_a_step_hangs_and_does_not_throw() -> None:
    rule = Rule(Wait, lambda counter, _: begin(never_asks, 1))
    layer = evolve(LAYER, rules=(rule,))
    run = Run(layer, Settings(), Checker.of(layer, ()))
    with hang_watchdog():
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
    if counter.value > 1:
        compute_forever()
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
    with hang_watchdog(), pytest.raises(InvariantRaised, match=said):
        run.step(Add())


def hangs_at_once(counter: Counter) -> Iterator[str]:
    if counter.value == 0:
        compute_forever()
    yield from ()


def test_nor_does_it_in_the_first_world() -> None:
    with hang_watchdog(), pytest.raises(InvariantRaised, match="does not terminate"):
        Run(LAYER, Settings(), asked(hangs_at_once))


def test_nor_does_it_in_the_calm() -> None:
    liveness = asked(grows, Kind.EVENTUALLY, within=5)
    run = Run(
        LAYER, Settings(), Checker.of(LAYER, (*asked(divides).invariants, *liveness.invariants))
    )
    with pytest.raises(InvariantRaised, match="ZeroDivision"):
        run.settle()


def findings_after(work, steps=1):
    """The findings of a watched run whose every step calls ``work``."""
    layer = evolve(LAYER, rules=(Rule(Wait, lambda counter, _: work() or Moved(counter)),))
    run = Run(layer, Settings(), Checker.of(layer, ()))
    with hang_watchdog():
        run.follow([Wait()] * steps)
    return [finding.invariant for finding in run.findings]


HOLD_UPS = {
    "busy machine": lambda clock: clock.compute(3600, share=0.001),
    "busy machine, short sleeps": lambda clock: clock.advance(3600, sleeps=1, preemptions=3),
    "swapping": lambda clock: clock.advance(3600, sleeps=50, stalls=50),
    "stopped and continued": lambda clock: clock.advance(3600, sleeps=1, stalls=1),
    "paused container": lambda clock: [clock.freeze(60) for _ in range(60)] and None,
    "paused virtual machine": lambda clock: clock.advance(3600),
}


@pytest.mark.parametrize("hold_up", HOLD_UPS.values(), ids=HOLD_UPS)
def test_a_step_that_gets_no_time_to_compute_does_not_hang(clock, hold_up) -> None:
    assert findings_after(lambda: hold_up(clock)) == []
    assert clock.now() == 3600


@pytest.mark.parametrize("hold_up", HOLD_UPS.values(), ids=HOLD_UPS)
@pytest.mark.parametrize("hang", [compute_forever, sleep_forever])
def test_a_hang_is_found_after_a_hold_up(clock, hold_up, hang) -> None:
    assert findings_after(lambda: hold_up(clock) or hang()) == [NO_STEP_HANGS]
    assert 3600 < clock.now() <= 3660


def test_an_endless_loop_is_found_on_a_busy_machine(clock) -> None:
    assert findings_after(lambda: clock.compute(3600, share=0.01)) == [NO_STEP_HANGS]
    assert 4.5 < clock.usage().cpu_seconds < 5


def test_a_step_that_waits_for_less_than_a_minute_does_not_hang(clock) -> None:
    assert findings_after(lambda: clock.sleep(59), steps=5) == []


def test_what_is_slow_but_makes_steps_does_not_hang(clock) -> None:
    assert findings_after(lambda: clock.compute(4), steps=100) == []
    assert clock.now() == 400


@pytest.mark.parametrize("action", [Add(), AddTwice()])
def test_the_world_after_it_is_that_of_the_layer(action: Action) -> None:
    run = Run(LAYER, Settings(), Checker.of(LAYER, ()))
    run.step(action)
    assert run.world == LAYER.step(Counter(), action).world


def test_a_run_that_hangs_has_digests_and_is_replayed_like_any_other() -> None:
    with hang_watchdog():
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
