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
from wavetank.model.world import Action, Component, Layer, Rule, Transition


@frozen
class Go(Action):
    by: str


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
        ("AfB BfA AxZ ByZ", None),  # f is no part of a fair round: faults end
        ("AxZ AfB", ("f", "")),  # a dead end
    ],
)
def test_which_loops_are_livelocks(doors: str, lasso: tuple[str, str] | None) -> None:
    leads = {(room, Go(by)): then for room, by, then in doors.split()}
    go = Rule(
        Go,
        lambda room, action: Transition(leads[room, action]),
        lambda room: ("xyf",),
        lambda room, action: None if (room, action) in leads else "no such door",
    )
    parts = (Component("rooms", lambda room: room),)
    layer = Layer("rooms", object, lambda _: "A", (go,), parts, lambda _: (Go("x"), Go("y")))
    arrives = invariant(it_arrives, Kind.EVENTUALLY, "rooms", within=9)
    trace: Any = explore(Question(layer, None, (arrives,)), liveness=True).trace
    found = trace and tuple("".join(go.by for go in way) for way in (trace.actions, trace.loop))
    assert found == lasso


def test_a_livelock_is_saved_with_its_loop(wavetank: Callable[..., Any], tmp_path: Path) -> None:
    own = ("--with", str(Path(__file__).parents[2] / "examples/own_world.py"))
    assert wavetank("explore", "polite", "--liveness", *own).returncode == 1
    (saved,) = tmp_path.rglob("polite-*.json")
    replayed = wavetank("replay", str(saved), *own).stdout
    assert "again and again: give way who=2" in replayed
    assert "still broken" in replayed
