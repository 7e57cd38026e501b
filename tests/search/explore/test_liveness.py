"""A fair loop in which a liveness invariant is violated is reported, and can be replayed."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from attrs import frozen

from tests.search.explore.questions import invariant
from tests.support.paths import ROOT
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


def reaches_room_z(room: str) -> Iterator[str]:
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
def test_only_fair_loops_are_livelocks(doors: str, lasso: tuple[str, str] | None) -> None:
    assert find_lasso(doors, Go("x"), Go("y")) == lasso


def test_fairness_covers_every_step_of_a_round() -> None:
    assert find_lasso("AyB ByA AxZ BxZ", Round()) is None


def test_each_state_has_its_own_liveness_bound() -> None:
    """A and B come to C by the same round."""
    hurried = invariant(
        reaches_room_z, Kind.EVENTUALLY, "rooms", within=lambda r: 1 if r == "B" else 5
    )
    assert find_violation("AxC BxC CxD DxZ AoB", (Go("x"),), hurried).actions == (Go("o"),)


def test_exceeded_liveness_bound_hides_no_violation() -> None:
    late = invariant(reaches_room_z, Kind.EVENTUALLY, "rooms", within=1)
    never = invariant(lambda room: iter(["it is in Q"] * (room == "Q")), of="rooms")
    doors = "AxB BxC CxZ CoQ QxZ"
    assert find_violation(doors, (Go("x"),), late).verdict == "not_reached"
    assert find_violation(doors, (Go("x"),), late, never).evidence == ("it is in Q",)


@pytest.mark.parametrize(("counts_to", "verdict"), [(5, None), (4, "livelock")])
def test_repeating_state_with_a_changing_ghost(counts_to: int, verdict: str | None) -> None:
    @ghost("rooms", start=lambda room: 0)
    def doors_passed(count: int, *_: Any) -> int:
        """As far as it counts."""
        return min(count + 1, counts_to)

    def it_gets_far(room: str, count: int) -> Iterator[str]:
        yield from ["not yet"] * (count < 5)

    far = invariant(it_gets_far, Kind.EVENTUALLY, "rooms", within=9, ghosts=(doors_passed,))
    trace = find_violation("AxB BxA", (Go("x"),), far)
    assert (trace and trace.verdict) == verdict


def find_lasso(doors: str, *recovery: Action) -> Any:
    trace = find_violation(
        doors, recovery, invariant(reaches_room_z, Kind.EVENTUALLY, "rooms", within=9)
    )
    return trace and tuple("".join(go.by for go in way) for way in (trace.actions, trace.loop))


def find_violation(doors: str, recovery: tuple[Action, ...], *invariants: Invariant) -> Any:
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
    model = Model("rooms", object, lambda _: "A", (go, fall, both), parts, lambda _: recovery)
    return explore(SearchProblem(model, None, invariants), liveness=True).trace


@pytest.mark.costly
def test_a_livelock_is_saved_with_its_loop(wavetank: Callable[..., Any], tmp_path: Path) -> None:
    own = ("--with", str(ROOT / "examples/own_model.py"))
    assert (
        wavetank("explore", "--model", "polite", "--liveness", "candidates=2", *own).returncode == 1
    )
    (saved,) = tmp_path.rglob("polite-*.json")
    replayed = wavetank("replay", str(saved), *own).stdout
    assert "repeats: give way who=2" in replayed
    assert "still violated" in replayed
