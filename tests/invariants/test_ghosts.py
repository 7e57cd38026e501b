"""Ghosts: what has happened so far, declared once, folded once, read by any invariant."""

import pytest
from attrs import evolve, frozen

from wavetank.invariants import Ghost, ghost
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Component, Model, Observation, Rule, Transition


@frozen
class Bucket:
    level: int = 0
    lid: str = "open"
    drains: FrozenMap[str, int] = FrozenMap()


@frozen
class Pour(Action):
    litres: int


@frozen
class Close(Action):
    pass


@frozen
class Open(Action):
    drain: str
    width: int


@frozen
class Poured(Observation):
    litres: int


def pour(reservoir: Bucket, action: Pour) -> Transition[Bucket]:
    """Pours in two goes, so that one step has two observations."""
    first = action.litres // 2
    seen = (Poured(first), Poured(action.litres - first))
    return Transition(evolve(reservoir, level=reservoir.level + action.litres), seen)


MODEL = Model(
    name="reservoir",
    config=Bucket,
    start=lambda config: config,
    rules=(
        Rule(Pour, pour, lambda reservoir: ((2, 4, -2),)),
        Rule(Close, lambda reservoir, action: Transition(evolve(reservoir, lid="closed"))),
        Rule(
            Open,
            lambda reservoir, action: Transition(
                evolve(reservoir, drains=reservoir.drains.set(action.drain, action.width))
            ),
            lambda reservoir: (("left", "right"), (1, 2)),
        ),
    ),
    components=(Component("reservoir", lambda reservoir: reservoir),),
    recovery=lambda reservoir: (),
)


def counting_ghost(calls: list[str]) -> Ghost[int]:
    @ghost("reservoir", start=lambda reservoir: reservoir.level, sees=(Poured,))
    def poured(total: int, before: Bucket, seen: Poured, after: Bucket) -> int:
        """All that was ever in the reservoir."""
        calls.append(f"{total}+{seen.litres} ({before.level}->{after.level})")
        return total + seen.litres

    return poured


def make_invariant(kind: Kind, check, *ghosts, name="toy", **more) -> Invariant:
    return Invariant(name, "reservoir", kind, "this test", check, "Doc.", ghosts=ghosts, **more)


class CheckedRun:
    """A run of the reservoir under some invariants, with the last step's results and readings."""

    def __init__(self, *invariants: Invariant, start: Bucket = Bucket()) -> None:
        self.checker = Checker.of(MODEL, invariants)
        self.state = start
        self.readings, findings = self.checker.start(start)
        self.said = [f.evidence for f in findings]

    def take(self, action: Action) -> CheckedRun:
        moved = MODEL.step(self.state, action)
        self.readings, findings = self.checker.read(self.readings, self.state, action, moved)
        self.readings = self.checker.reach(self.readings, moved.state, self.state)
        self.said, self.state = [f.evidence for f in findings], moved.state
        return self


def test_ghost_is_folded_once_for_all_readers_and_sees_the_state() -> None:
    calls: list[str] = []
    poured = counting_ghost(calls)

    def look(reservoir: Bucket, total: int):
        if total > 4:
            yield f"{total} litres went in, {reservoir.level} are there"

    first, second = (
        make_invariant(Kind.ALWAYS, look, poured),
        make_invariant(Kind.ALWAYS, look, poured, name="other"),
    )
    run = CheckedRun(first, second, start=Bucket(level=1)).take(Pour(2))
    assert (run.said, calls) == ([], ["1+1 (1->3)", "2+1 (1->3)"])
    assert run.take(Pour(2)).said == [("5 litres went in, 5 are there",)] * 2
    assert run.readings.ghosts == FrozenMap({"poured": 5})
    assert hash(run.readings.ghosts) == hash(FrozenMap({"poured": 5}))


def test_unread_ghost_is_not_folded() -> None:
    calls: list[str] = []
    counting_ghost(calls)
    run = CheckedRun(make_invariant(Kind.ALWAYS, lambda reservoir: iter(()))).take(Pour(2))
    assert (calls, run.readings.ghosts) == ([], FrozenMap())


def test_monitor_sees_the_ghost_value_before_its_observation() -> None:
    def rising(state: None, seen: Poured, total: int):
        yield f"{total} before {seen.litres}"

    run = CheckedRun(make_invariant(Kind.HISTORY, rising, counting_ghost([]))).take(Pour(4))
    assert run.said == [("0 before 2", "2 before 2")]


def test_transition_sees_the_ghost_value_after_the_step() -> None:
    def no_loss(before: Bucket, action: Action, after: Bucket, seen, total: int):
        yield f"{before.level} {[s.litres for s in seen]} {after.level} {total}"

    run = CheckedRun(make_invariant(Kind.TRANSITION, no_loss, counting_ghost([]), sees=(Poured,)))
    assert run.take(Pour(4)).said == [("0 [2, 2] 4 4",)]
    assert run.take(Close()).said == [], "nothing was poured"


def test_eventually_and_sometimes_read_ghosts() -> None:
    poured = counting_ghost([])

    def all_there(reservoir: Bucket, total: int):
        if reservoir.level < total:
            yield f"{total - reservoir.level} litres"

    run = CheckedRun(
        make_invariant(Kind.EVENTUALLY, all_there, poured, within=3),
        make_invariant(Kind.SOMETIMES, lambda reservoir, total: total > 3, poured, name="much"),
    )
    run.take(Pour(2))
    assert [inv.name for inv in run.readings.unreached] == ["much"]
    run.take(Pour(2))
    assert run.readings.unreached == ()
    assert [r.missing for r in run.checker.reached(Bucket(level=1), run.readings)] == [
        ("3 litres",)
    ]


def test_invariant_is_rechecked_when_only_its_ghost_changed() -> None:
    asked = []

    def look(lid: str, total: int):
        asked.append((lid, total))
        yield from ()

    poured = counting_ghost([])
    run = CheckedRun(
        make_invariant(Kind.ALWAYS, look, poured, reads=lambda reservoir: reservoir.lid)
    )
    assert asked == [("open", 0)]
    run.take(Pour(2))
    run.take(Pour(0))
    assert asked == [("open", 0), ("open", 2)]


def test_each_rechecks_all_values_when_its_ghost_changed() -> None:
    asked = []

    def look(name: str, width: int, total: int):
        asked.append(name)
        yield from ()

    run = CheckedRun(
        make_invariant(
            Kind.ALWAYS, look, counting_ghost([]), each=lambda reservoir: reservoir.drains
        )
    )
    run.take(Open("left", 1)).take(Open("right", 1)).take(Pour(2))
    assert asked == ["left", "left", "right", "left", "right"]


def test_ghost_without_observations_is_folded_once_per_step() -> None:
    @ghost("reservoir", start=lambda reservoir: (reservoir.level, reservoir.level))
    def levels(
        seen: tuple[int, int], before: Bucket, nothing: None, after: Bucket
    ) -> tuple[int, int]:
        """The lowest and the highest level so far."""
        return min(seen[0], after.level), max(seen[1], after.level)

    run = CheckedRun(make_invariant(Kind.ALWAYS, lambda reservoir, seen: iter(()), levels))
    run.take(Pour(4)).take(Pour(-2)).take(Close())
    assert run.readings.ghosts == FrozenMap({"levels": (0, 4)})


def test_transition_can_check_each_changed_value() -> None:
    def never_narrower(name: str, before: int | None, action: Action, after: int | None):
        yield f"{name}: {before} -> {after}"

    run = CheckedRun(
        make_invariant(Kind.TRANSITION, never_narrower, each=lambda reservoir: reservoir.drains)
    )
    run.take(Open("left", 2))
    assert run.said == [("left: None -> 2",)]
    assert run.take(Open("right", 1)).said == [("right: None -> 1",)]
    assert run.take(Close()).said == []
    gone = Transition(evolve(run.state, drains=run.state.drains.discard("left")))
    _, findings = run.checker.read(run.readings, run.state, Close(), gone)
    assert [f.evidence for f in findings] == [("left: 2 -> None",)]


def test_sometimes_checks_only_changed_values() -> None:
    asked = []

    def is_wide(name: str, width: int) -> bool:
        asked.append((name, width))
        return width > 1

    run = CheckedRun(
        make_invariant(Kind.SOMETIMES, is_wide, each=lambda reservoir: reservoir.drains)
    )
    run.take(Open("left", 1)).take(Close()).take(Open("right", 1)).take(Pour(2))
    assert asked == [("left", 1), ("right", 1)]
    assert run.take(Open("left", 2)).readings.unreached == ()


def test_two_ghosts_of_one_name_are_refused() -> None:
    here = counting_ghost([])
    there = evolve(here, fold=lambda *all: 0)
    there.fold.__module__ = "elsewhere"
    with pytest.raises(TypeError, match=r"ghost poured is declared in both .* and elsewhere"):
        CheckedRun(
            make_invariant(Kind.ALWAYS, None, here),
            make_invariant(Kind.ALWAYS, None, there, name="other"),
        )


def test_a_ghost_without_a_docstring_is_described_by_its_name() -> None:
    @ghost("reservoir", start=lambda reservoir: 0)
    def litres_poured(value, before, seen, after):
        return value

    assert litres_poured.doc == "Litres poured."
