"""A loop counts when it is fair and something is missing in it; then it is told, and replayed."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from attrs import frozen

from tests.paths import ROOT
from tests.search.explore.questions import invariant
from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.interface import Action, Component, Model, Rule, Schedule, Transition
from wavetank.search.explore.explore import explore
from wavetank.search.explore.space import SearchProblem


@frozen
class Go(Action):
    by: str


@frozen
class Fall(Go):
    pass


@frozen
class Round(Action):
    pass


def it_arrives(room: str) -> Iterator[str]:
    if room != "Z":
        yield f"it is in {room}"


@pytest.mark.parametrize(
    ("doors", "lasso"),
    [
        ("AyB ByA AxZ BxZ", None),  # x is owed all along the loop, which so is not fair
        ("AyB ByA AxZ", ("", "yy")),  # in B it is not
        ("AyB ByC CyB AxZ BxZ", ("y", "yy")),
        ("AxZ ZyZ", None),  # nothing is missing in the loop
        ("AfB BfA AxZ ByZ", None),  # f is a fault, and faults end
        ("AoB BoA AxZ ByZ", ("", "oo")),  # o is none, though no fair round has it
        ("AxZ AfB", ("f", "")),  # a dead end
    ],
)
def test_which_loops_are_livelocks(doors: str, lasso: tuple[str, str] | None) -> None:
    assert lasso_in(doors, Go("x"), Go("y")) == lasso


def test_a_schedule_is_not_done_with_its_first_step() -> None:
    assert lasso_in("AyB ByA AxZ BxZ", Round()) is None


def test_each_world_has_its_own_bound() -> None:
    """A and B come to C by the same round."""
    hurried = invariant(it_arrives, Kind.EVENTUALLY, "rooms", within=lambda r: 1 if r == "B" else 5)
    assert found_in("AxC BxC CxD DxZ AoB", (Go("x"),), hurried).actions == (Go("o"),)


def test_what_is_only_late_hides_nothing_that_is_broken() -> None:
    late = invariant(it_arrives, Kind.EVENTUALLY, "rooms", within=1)
    never = invariant(lambda room: iter(["it is in Q"] * (room == "Q")), of="rooms")
    doors = "AxB BxC CxZ CoQ QxZ"
    assert found_in(doors, (Go("x"),), late).verdict == "not_reached"
    assert found_in(doors, (Go("x"),), late, never).evidence == ("it is in Q",)


@pytest.mark.parametrize(("counts_to", "verdict"), [(5, None), (4, "livelock")])
def test_a_world_that_repeats_while_a_ghost_goes_on(counts_to: int, verdict: str | None) -> None:
    @ghost("rooms", start=lambda room: 0)
    def doors_passed(count: int, *_: Any) -> int:
        """As far as it counts."""
        return min(count + 1, counts_to)

    def it_gets_far(room: str, count: int) -> Iterator[str]:
        yield from ["not yet"] * (count < 5)

    far = invariant(it_gets_far, Kind.EVENTUALLY, "rooms", within=9, ghosts=(doors_passed,))
    trace = found_in("AxB BxA", (Go("x"),), far)
    assert (trace and trace.verdict) == verdict


def lasso_in(doors: str, *calm: Action) -> Any:
    trace = found_in(doors, calm, invariant(it_arrives, Kind.EVENTUALLY, "rooms", within=9))
    return trace and tuple("".join(go.by for go in way) for way in (trace.actions, trace.loop))


def found_in(doors: str, calm: tuple[Action, ...], *invariants: Invariant) -> Any:
    leads = {(room, by): then for room, by, then in doors.split()}
    go = Rule(
        Go,
        lambda room, action: Transition(leads[room, action.by]),
        lambda room: ("xyo",),
        lambda room, action: None if (room, action.by) in leads else "no such door",
    )
    fall = Rule(Fall, go.step, lambda room: ("f",), go.why_not, fault="fall")
    both = Schedule(
        Round, lambda *_: (Go(by) for by in "yx"), why_not=lambda room, _: go.why_not(room, Go("y"))
    )
    parts = (Component("rooms", lambda room: room),)
    layer = Model("rooms", object, lambda _: "A", (go, fall, both), parts, lambda _: calm)
    return explore(SearchProblem(layer, None, invariants), liveness=True).trace


def test_a_livelock_is_saved_with_its_loop(wavetank: Callable[..., Any], tmp_path: Path) -> None:
    own = ("--with", str(ROOT / "examples/own_model.py"))
    assert wavetank("explore", "polite", "--liveness", "candidates=2", *own).returncode == 1
    (saved,) = tmp_path.rglob("polite-*.json")
    replayed = wavetank("replay", str(saved), *own).stdout
    assert "repeats: give way who=2" in replayed
    assert "still violated" in replayed
