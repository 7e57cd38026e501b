"""A loop counts when it is fair and something is missing in it; then it is told, and replayed."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from attrs import frozen

from tests.explore.questions import invariant
from wavetank.explore.explore import explore
from wavetank.explore.space import Question
from wavetank.invariants.invariant import Kind
from wavetank.model.world import Action, Component, Layer, Rule, Schedule, Transition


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


def lasso_in(doors: str, *calm: Action) -> Any:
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
    layer = Layer("rooms", object, lambda _: "A", (go, fall, both), parts, lambda _: calm)
    arrives = invariant(it_arrives, Kind.EVENTUALLY, "rooms", within=9)
    trace: Any = explore(Question(layer, None, (arrives,)), liveness=True).trace
    return trace and tuple("".join(go.by for go in way) for way in (trace.actions, trace.loop))


def test_a_livelock_is_saved_with_its_loop(wavetank: Callable[..., Any], tmp_path: Path) -> None:
    own = ("--with", str(Path(__file__).parents[2] / "examples/own_world.py"))
    assert wavetank("explore", "polite", "--liveness", *own).returncode == 1
    (saved,) = tmp_path.rglob("polite-*.json")
    replayed = wavetank("replay", str(saved), *own).stdout
    assert "again and again: give way who=2" in replayed
    assert "still broken" in replayed
