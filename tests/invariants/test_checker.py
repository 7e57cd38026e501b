"""The checker asks each kind of invariant what it is there to see."""

from attrs import evolve, frozen

from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.interface import Action, Component, Model, Observation, Rule, Transition


@frozen
class Bucket:
    water: tuple[int, ...] = (0,)
    paint: str = "grey"


@frozen
class Pour(Action):
    litres: int


@frozen
class Splash(Observation):
    litres: int


@frozen
class Inspected(Observation):
    """A process has looked at the reservoir."""

    process: str


def pour(reservoir: Bucket, action: Pour) -> Transition[Bucket]:
    return Transition(
        Bucket((*reservoir.water, reservoir.water[-1] + action.litres)), (Splash(action.litres),)
    )


MODEL = Model(
    name="reservoir",
    config=Bucket,
    start=lambda config: Bucket(),
    rules=(Rule(Pour, pour, lambda reservoir: ((1, -1),)),),
    components=(Component("reservoir", lambda reservoir: reservoir),),
    recovery=lambda reservoir: (),
)


def invariant(kind: Kind, check, **more) -> Invariant:
    return Invariant("toy", "reservoir", kind, "this test", check, "Doc.", **more)


def findings_after(invariant: Invariant, *litres: int, model: Model[Bucket] = MODEL):
    """The findings of the last of these steps, and the readings then."""
    checker = Checker.of(model, [invariant])
    state = model.start(None)
    readings, findings = checker.start(state)
    for amount in litres:
        moved = model.step(state, Pour(amount))
        readings, findings = checker.read(readings, state, Pour(amount), moved)
        state = moved.state
    return checker, state, readings, [finding.evidence for finding in findings]


def test_always_sees_the_component() -> None:
    def not_empty(reservoir: Bucket):
        if reservoir.water[-1] < 0:
            yield f"{reservoir.water[-1]} litres"

    assert findings_after(invariant(Kind.ALWAYS, not_empty), 1)[3] == []
    assert findings_after(invariant(Kind.ALWAYS, not_empty), 1, -1, -1)[3] == [("-1 litres",)]


def test_always_is_not_rechecked_while_its_input_is_unchanged() -> None:
    asked = []

    def look(paint: str):
        asked.append(paint)
        yield from ()

    findings_after(invariant(Kind.ALWAYS, look, reads=lambda reservoir: reservoir.paint), 1, 1)
    assert asked == ["grey"]


def test_transition_sees_before_action_and_after() -> None:
    def never_falls(before: Bucket, action: Pour, now: Bucket):
        if now.water[-1] < before.water[-1]:
            yield f"{action.sentence()}: {before.water[-1]} -> {now.water[-1]}"

    assert findings_after(invariant(Kind.TRANSITION, never_falls), 1, -1)[3] == [
        ("pour litres=-1: 1 -> 0",)
    ]


def test_history_folds_over_observations() -> None:
    def one_splash(count: int, seen: Splash):
        if count == 1:
            yield f"a second splash of {seen.litres}"
        return count + 1

    monitor = invariant(Kind.HISTORY, one_splash, start=0)
    assert findings_after(monitor, 1)[3] == []
    assert findings_after(monitor, 1, 1)[3] == [("a second splash of 1",)]


def test_history_receives_only_observations_of_its_processes() -> None:
    def who(names: tuple[str, ...], seen: Splash | Inspected):
        yield from ()
        return (*names, seen.process if isinstance(seen, Inspected) else "-")

    def watched(reservoir: Bucket, action: Pour) -> Transition[Bucket]:
        name = "ann" if action.litres == 1 else "ben-2"
        return Transition(Bucket((action.litres,)), (Splash(1), Inspected(name)))

    model = evolve(MODEL, rules=(Rule(Pour, watched, lambda reservoir: ((1, 2),)),))
    monitor = invariant(Kind.HISTORY, who, start=(), by=("ben",))
    _, _, readings, _ = findings_after(monitor, 1, 2, model=model)
    assert readings.monitors["toy"] == ("-", "-", "ben-2")


def test_sometimes_is_marked_when_reached() -> None:
    reached = invariant(Kind.SOMETIMES, lambda reservoir: reservoir.water[-1] == 2)
    checker, state, readings, _ = findings_after(reached, 1, 1)
    assert [inv.name for inv in readings.unreached] == ["toy"]
    assert checker.reach(readings, state).unreached == ()


def test_eventually_reports_unmet_conditions() -> None:
    def filled(reservoir: Bucket):
        if reservoir.water[-1] < 2:
            yield f"{2 - reservoir.water[-1]} litres"

    checker, state, _, _ = findings_after(invariant(Kind.EVENTUALLY, filled, within=3), 1)
    assert [each.missing for each in checker.reached(state)] == [("1 litres",)]


def test_eventually_may_return_a_value_that_must_stay_stable() -> None:
    def level(reservoir: Bucket):
        yield from ()
        return reservoir.water[-1]

    checker, state, _, _ = findings_after(invariant(Kind.EVENTUALLY, level, within=3), 1, 1)
    assert [(each.missing, each.value) for each in checker.reached(state)] == [((), 2)]


def test_invariants_of_other_components_are_left_out() -> None:
    other = Invariant("far", "sea", Kind.ALWAYS, "this test", lambda sea: iter(()), "Doc.")
    assert Checker.of(MODEL, [other]).invariants == ()
