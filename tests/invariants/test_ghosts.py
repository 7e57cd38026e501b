"""Ghosts: what has happened so far, declared once, folded once, read by any invariant."""

import pytest
from attrs import evolve, frozen

from wavetank.invariants import Ghost, ghost
from wavetank.invariants.checker import Checker
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Component, Model, Observation, Rule, Transition


@frozen
class Tank:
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


def pour(tank: Tank, action: Pour) -> Transition[Tank]:
    """Pours in two goes, so that one step has two observations."""
    first = action.litres // 2
    seen = (Poured(first), Poured(action.litres - first))
    return Transition(evolve(tank, level=tank.level + action.litres), seen)


LAYER = Model(
    name="tank",
    config=Tank,
    start=lambda config: config,
    rules=(
        Rule(Pour, pour, lambda tank: ((2, 4, -2),)),
        Rule(Close, lambda tank, action: Transition(evolve(tank, lid="closed"))),
        Rule(
            Open,
            lambda tank, action: Transition(
                evolve(tank, drains=tank.drains.set(action.drain, action.width))
            ),
            lambda tank: (("left", "right"), (1, 2)),
        ),
    ),
    components=(Component("tank", lambda tank: tank),),
    calm=lambda tank: (),
)


def counting(calls: list[str]) -> Ghost[int]:
    @ghost("tank", start=lambda tank: tank.level, sees=(Poured,))
    def poured(total: int, before: Tank, seen: Poured, after: Tank) -> int:
        """All that was ever in the tank."""
        calls.append(f"{total}+{seen.litres} ({before.level}->{after.level})")
        return total + seen.litres

    return poured


def law(kind: Kind, check, *ghosts, name="toy", **more) -> Invariant:
    return Invariant(name, "tank", kind, "this test", check, "Doc.", ghosts=ghosts, **more)


class Watched:
    """A run of the tank under some invariants: what they said of the last step, and readings."""

    def __init__(self, *invariants: Invariant, start: Tank = Tank()) -> None:
        self.checker = Checker.of(LAYER, invariants)
        self.world = start
        self.readings, findings = self.checker.start(start)
        self.said = [f.evidence for f in findings]

    def take(self, action: Action) -> "Watched":
        moved = LAYER.step(self.world, action)
        self.readings, findings = self.checker.read(self.readings, self.world, action, moved)
        self.readings = self.checker.reach(self.readings, moved.world, self.world)
        self.said, self.world = [f.evidence for f in findings], moved.world
        return self


def test_it_is_folded_once_however_many_read_it_and_sees_the_world() -> None:
    calls: list[str] = []
    poured = counting(calls)

    def look(tank: Tank, total: int):
        if total > 4:
            yield f"{total} litres went in, {tank.level} are there"

    first, second = law(Kind.ALWAYS, look, poured), law(Kind.ALWAYS, look, poured, name="other")
    run = Watched(first, second, start=Tank(level=1)).take(Pour(2))
    assert (run.said, calls) == ([], ["1+1 (1->3)", "2+1 (1->3)"])
    assert run.take(Pour(2)).said == [("5 litres went in, 5 are there",)] * 2
    assert run.readings.ghosts == FrozenMap({"poured": 5})
    assert hash(run.readings.ghosts) == hash(FrozenMap({"poured": 5}))


def test_a_ghost_that_nobody_reads_is_not_folded() -> None:
    calls: list[str] = []
    counting(calls)
    run = Watched(law(Kind.ALWAYS, lambda tank: iter(()))).take(Pour(2))
    assert (calls, run.readings.ghosts) == ([], FrozenMap())


def test_a_monitor_sees_it_as_it_was_before_its_observation() -> None:
    def rising(state: None, seen: Poured, total: int):
        yield f"{total} before {seen.litres}"

    run = Watched(law(Kind.HISTORY, rising, counting([]))).take(Pour(4))
    assert run.said == [("0 before 2", "2 before 2")]


def test_a_transition_sees_it_after_the_step_and_may_see_the_observations() -> None:
    def no_loss(before: Tank, action: Action, after: Tank, seen, total: int):
        yield f"{before.level} {[s.litres for s in seen]} {after.level} {total}"

    run = Watched(law(Kind.TRANSITION, no_loss, counting([]), sees=(Poured,)))
    assert run.take(Pour(4)).said == [("0 [2, 2] 4 4",)]
    assert run.take(Close()).said == [], "nothing was poured"


def test_eventually_and_sometimes_read_it_too() -> None:
    poured = counting([])

    def all_there(tank: Tank, total: int):
        if tank.level < total:
            yield f"{total - tank.level} litres"

    run = Watched(
        law(Kind.EVENTUALLY, all_there, poured, within=3),
        law(Kind.SOMETIMES, lambda tank, total: total > 3, poured, name="much"),
    )
    run.take(Pour(2))
    assert [inv.name for inv in run.readings.unreached] == ["much"]
    run.take(Pour(2))
    assert run.readings.unreached == ()
    assert [r.missing for r in run.checker.reached(Tank(level=1), run.readings)] == [("3 litres",)]


def test_an_invariant_is_asked_again_when_only_its_ghost_has_changed() -> None:
    asked = []

    def look(lid: str, total: int):
        asked.append((lid, total))
        yield from ()

    poured = counting([])
    run = Watched(law(Kind.ALWAYS, look, poured, reads=lambda tank: tank.lid))
    assert asked == [("open", 0)]
    run.take(Pour(2))
    run.take(Pour(0))
    assert asked == [("open", 0), ("open", 2)]


def test_each_is_asked_of_all_values_when_its_ghost_has_changed() -> None:
    asked = []

    def look(name: str, width: int, total: int):
        asked.append(name)
        yield from ()

    run = Watched(law(Kind.ALWAYS, look, counting([]), each=lambda tank: tank.drains))
    run.take(Open("left", 1)).take(Open("right", 1)).take(Pour(2))
    assert asked == ["left", "left", "right", "left", "right"]


def test_without_observations_it_is_folded_once_a_step() -> None:
    @ghost("tank", start=lambda tank: (tank.level, tank.level))
    def levels(seen: tuple[int, int], before: Tank, nothing: None, after: Tank) -> tuple[int, int]:
        """The lowest and the highest level so far."""
        return min(seen[0], after.level), max(seen[1], after.level)

    run = Watched(law(Kind.ALWAYS, lambda tank, seen: iter(()), levels))
    run.take(Pour(4)).take(Pour(-2)).take(Close())
    assert run.readings.ghosts == FrozenMap({"levels": (0, 4)})


def test_a_transition_may_be_about_each_value_that_has_changed() -> None:
    def never_narrower(name: str, before: int | None, action: Action, after: int | None):
        yield f"{name}: {before} -> {after}"

    run = Watched(law(Kind.TRANSITION, never_narrower, each=lambda tank: tank.drains))
    run.take(Open("left", 2))
    assert run.said == [("left: None -> 2",)]
    assert run.take(Open("right", 1)).said == [("right: None -> 1",)]
    assert run.take(Close()).said == []
    gone = Transition(evolve(run.world, drains=run.world.drains.discard("left")))
    _, findings = run.checker.read(run.readings, run.world, Close(), gone)
    assert [f.evidence for f in findings] == [("left: 2 -> None",)]


def test_sometimes_is_asked_only_about_what_has_changed() -> None:
    asked = []

    def is_wide(name: str, width: int) -> bool:
        asked.append((name, width))
        return width > 1

    run = Watched(law(Kind.SOMETIMES, is_wide, each=lambda tank: tank.drains))
    run.take(Open("left", 1)).take(Close()).take(Open("right", 1)).take(Pour(2))
    assert asked == [("left", 1), ("right", 1)]
    assert run.take(Open("left", 2)).readings.unreached == ()


def test_two_ghosts_of_one_name_are_refused() -> None:
    here = counting([])
    there = evolve(here, fold=lambda *all: 0)
    there.fold.__module__ = "elsewhere"
    with pytest.raises(TypeError, match=r"ghost poured is declared in both .* and elsewhere"):
        Watched(law(Kind.ALWAYS, None, here), law(Kind.ALWAYS, None, there, name="other"))


def test_a_ghost_without_a_docstring_is_described_by_its_name() -> None:
    @ghost("tank", start=lambda tank: 0)
    def litres_poured(value, before, seen, after):
        return value

    assert litres_poured.doc == "Litres poured."
