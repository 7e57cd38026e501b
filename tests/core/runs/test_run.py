"""A run asks after every small step, and a step that throws or hangs is a counterexample."""

from collections.abc import Iterator
from typing import Any

import pytest
from attrs import evolve, frozen

from tests.support.clock import compute_forever, sleep_forever
from wavetank.core.errors import InvariantRaised
from wavetank.core.runs.run import Run, clear_initial_state_cache, sampled_digests, state_digests
from wavetank.core.runs.shrink import shrink
from wavetank.core.runs.step_failures import (
    NO_STEP_HANGS,
    NO_STEP_RAISES,
    hang_watchdog,
    small_steps_checked,
)
from wavetank.core.traces.drift import DriftDetector
from wavetank.core.traces.trace import Trace
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.interface import Action, Component, Model, Observation, Rule, Schedule, Steps
from wavetank.model.interface import Transition as Moved
from wavetank.model.program import start_program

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


def fill_disabled_reason(counter: Counter, action: Fill) -> str | None:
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


MODEL: Model[Counter] = Model(
    name="counter",
    config=Settings,
    start=lambda config: Counter(),
    rules=(
        Rule(Add, add),
        Rule(Fill, add, why_not=fill_disabled_reason),
        Schedule(AddTwice, add_twice),
        Schedule(AddPastTheEnd, fill_twice),
        Rule(Divide, divide),
        Rule(Wait, wait),
        Rule(Search, search),
    ),
    components=(Component("counter", lambda counter: counter),),
    recovery=lambda counter: (Add(),),
)


def never_one(counter: Counter) -> Iterator[str]:
    if counter.value == 1:
        yield "it is 1"


def writes_stay_small(was: Counter, action: Any, now: Counter, wrote: Any) -> Iterator[str]:
    for each in wrote:
        if each.value > 3:
            yield f"{each.value} was written"


def checker_for(check: Any, kind: Kind = Kind.ALWAYS, **more: Any) -> Checker[Counter]:
    invariant = Invariant(check.__name__, "counter", kind, "here", check, "A law.", **more)
    return Checker.of(MODEL, (invariant,))


def test_invariant_sees_the_state_in_the_middle_of_a_schedule() -> None:
    run = Run(MODEL, Settings(), checker_for(never_one))
    run.step(AddTwice())
    assert [f.evidence for f in run.findings] == [("it is 1",)]
    assert run.state == Counter(1)
    assert run.actions == [AddTwice()], "the trace keeps the short word"


def test_transition_invariant_gets_the_writes_of_each_small_step() -> None:
    run = Run(MODEL, Settings(), checker_for(writes_stay_small, Kind.TRANSITION, sees=(Wrote,)))
    run.step(AddTwice())
    assert not run.findings
    run.step(AddTwice())
    assert [f.evidence for f in run.findings] == [("4 was written",)]


def test_step_that_raises_is_a_counterexample_with_its_location() -> None:
    run = Run(MODEL, Settings(), Checker.of(MODEL, ()))
    run.follow([Add(), Divide()])
    assert not run.findings
    run = Run(MODEL, Settings(), Checker.of(MODEL, ()))
    run.follow([Divide()])
    (finding,) = run.findings
    assert finding.invariant is NO_STEP_RAISES
    assert finding.evidence[0].startswith("divide: ZeroDivisionError: ")
    assert finding.evidence[0].endswith(", divide)")


def test_step_exception_trace_shrinks_and_has_digests() -> None:
    run = Run(MODEL, Settings(), Checker.of(MODEL, ()))
    run.follow([Add(), Add(), Divide()])
    assert not run.findings  # 1 // 2 is a number
    run.follow([Divide()])
    shrunk = shrink(run).run
    assert shrunk.actions == [Divide()]
    assert len(state_digests(MODEL, Settings(), shrunk.actions)) == 2


@pytest.mark.parametrize("action", [Wait(), Search()])
def test_a_step_that_hangs_is_a_counterexample(action: Action) -> None:
    run = Run(MODEL, Settings(), Checker.of(MODEL, ()))
    with hang_watchdog():
        run.step(action)
    (finding,) = run.findings
    assert finding.invariant is NO_STEP_HANGS
    assert "does not terminate" in finding.evidence[0]


def hanging_program(count: int) -> Iterator[str]:
    sleep_forever()
    yield "the time"


def test_program_hanging_in_a_step_is_a_hang_not_an_exception() -> None:
    rule = Rule(Wait, lambda counter, _: start_program(hanging_program, 1))
    model = evolve(MODEL, rules=(rule,))
    run = Run(model, Settings(), Checker.of(model, ()))
    with hang_watchdog():
        run.step(Wait())
    assert [finding.invariant for finding in run.findings] == [NO_STEP_HANGS]


def test_schedule_yielding_a_disabled_action_is_a_counterexample() -> None:
    run = Run(MODEL, Settings(), Checker.of(MODEL, ()))
    run.follow([Add(), AddPastTheEnd()])
    (finding,) = run.findings
    assert finding.invariant is NO_STEP_RAISES
    assert "it is full" in finding.evidence[0]
    assert len(state_digests(MODEL, Settings(), run.actions)) == 3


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
def test_hanging_or_raising_invariant_is_not_blamed_on_the_step(check: Any, said: str) -> None:
    run = Run(MODEL, Settings(), checker_for(check))
    run.step(Add())
    with hang_watchdog(), pytest.raises(InvariantRaised, match=said):
        run.step(Add())


def hangs_at_once(counter: Counter) -> Iterator[str]:
    if counter.value == 0:
        compute_forever()
    yield from ()


def test_invariant_hanging_in_the_initial_state_raises() -> None:
    with hang_watchdog(), pytest.raises(InvariantRaised, match="does not terminate"):
        Run(MODEL, Settings(), checker_for(hangs_at_once))


def test_invariant_raising_during_recovery_raises() -> None:
    liveness = checker_for(grows, Kind.EVENTUALLY, within=5)
    run = Run(
        MODEL,
        Settings(),
        Checker.of(MODEL, (*checker_for(divides).invariants, *liveness.invariants)),
    )
    with pytest.raises(InvariantRaised, match="ZeroDivision"):
        run.settle()


def findings_after(work, steps=1):
    """The findings of a watched run whose every step calls ``work``."""
    model = evolve(MODEL, rules=(Rule(Wait, lambda counter, _: work() or Moved(counter)),))
    run = Run(model, Settings(), Checker.of(model, ()))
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
def test_step_starved_of_cpu_is_not_a_hang(clock, hold_up) -> None:
    assert findings_after(lambda: hold_up(clock)) == []
    assert clock.now() == 3600


@pytest.mark.parametrize("hold_up", HOLD_UPS.values(), ids=HOLD_UPS)
@pytest.mark.parametrize("hang", [compute_forever, sleep_forever])
def test_hang_is_detected_after_a_machine_pause(clock, hold_up, hang) -> None:
    assert findings_after(lambda: hold_up(clock) or hang()) == [NO_STEP_HANGS]
    assert 3600 < clock.now() <= 3660


def test_an_endless_loop_is_found_on_a_busy_machine(clock) -> None:
    assert findings_after(lambda: clock.compute(3600, share=0.01)) == [NO_STEP_HANGS]
    assert 4.5 < clock.usage().cpu_seconds < 5


def test_a_step_that_waits_for_less_than_a_minute_does_not_hang(clock) -> None:
    assert findings_after(lambda: clock.sleep(59), steps=5) == []


def test_slow_run_that_makes_progress_is_not_a_hang(clock) -> None:
    assert findings_after(lambda: clock.compute(4), steps=100) == []
    assert clock.now() == 400


@pytest.mark.parametrize("action", [Add(), AddTwice()])
def test_run_state_matches_the_model_step(action: Action) -> None:
    run = Run(MODEL, Settings(), Checker.of(MODEL, ()))
    run.step(action)
    assert run.state == MODEL.step(Counter(), action).state


def test_a_run_that_hangs_has_digests_and_is_replayed_like_any_other() -> None:
    with hang_watchdog():
        run = Run(MODEL, Settings(), Checker.of(MODEL, ()))
        run.follow([Add(), Wait()])
        assert [finding.invariant for finding in run.findings] == [NO_STEP_HANGS]
        digests = state_digests(MODEL, Settings(), run.actions)
    assert len(digests) == 3
    assert digests[1] == digests[2], "a step that does not end leaves the state as it is"


def test_runs_of_one_configuration_share_its_initial_state() -> None:
    started = []
    model = evolve(MODEL, start=lambda config: started.append(config) or Counter(1))
    config, checker = Settings(), checker_for(never_one)
    first = Run(model, config, checker)
    first.step(Add())
    second = Run(model, config, checker)
    assert (second.state, second.actions) == (Counter(1), [])
    assert [f.evidence for f in second.findings] == [("it is 1",)]
    assert not Run(model, config, Checker.of(model, ())).findings
    assert len(started) == 1
    clear_initial_state_cache()
    Run(model, config, checker)
    assert len(started) == 2


def test_small_steps_are_counted_in_schedules() -> None:
    run, before = Run(MODEL, Settings(), Checker.of(MODEL, ())), small_steps_checked()
    run.follow([AddTwice(), Add()])
    assert small_steps_checked() - before == 3


def test_long_run_has_a_sample_of_digests_that_still_reveals_drift() -> None:
    model = evolve(MODEL, rules=(Rule(Add, lambda state, _: Moved(Counter(state.value + 1))),))
    actions = (Add(),) * 401
    assert all(sampled_digests(model, Settings(), actions[:300]))
    digests = sampled_digests(model, Settings(), actions)
    trace = Trace(
        model="", config=None, actions=actions, invariant="", evidence=(), digests=digests
    )
    differs = DriftDetector(trace).differs
    assert not any(differs(step, Counter(step)) for step in range(402))
    assert [step for step in range(402) if differs(step, Counter(-1))] == [*range(0, 401, 20), 401]
