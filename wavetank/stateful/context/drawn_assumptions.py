"""Lets Hypothesis draw the durations and the placement of a random run, and shrinks them."""

from __future__ import annotations

from collections.abc import Callable

from attrs import evolve
from hypothesis import strategies as st

from wavetank.core.algorithms.bisection import first_where
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions, AssumptionSpace
from wavetank.search.assumptions.drawn_placement import draw_label
from wavetank.stateful.hypothesis_api.contexts import DrawFunction


def draw_assumptions(
    space: AssumptionSpace, draw: DrawFunction, *, is_preferred: bool
) -> Assumptions:
    """Draw each duration of each container from its whole range, and the placements.

    Only a run that draws nothing can check built-in liveness or stall components. About one in
    two does that, or one in four if a run with drawn assumptions ``is_preferred``.
    """
    starts = space.leader_starts()
    start, kind = divmod(draw(st.integers(0, 4 * len(starts) - 1)), 4)
    if kind < (1 if is_preferred else 2):
        return LUCKIEST
    drawn = _draw_durations_and_placement(space, draw)
    return evolve(drawn, leaders=starts[start].leaders)


def _draw_durations_and_placement(space: AssumptionSpace, draw: DrawFunction) -> Assumptions:
    seconds = {
        f"{name} {key}": (draw(st.integers(each.least, each.most)), each.least)
        for key, name, each in space.variables()
    }
    chosen = {name: drawn for name, (drawn, least) in seconds.items() if drawn != least}
    return Assumptions(placement=_draw_placement(space, draw), chosen=FrozenMap(chosen))


def _draw_placement(space: AssumptionSpace, draw: DrawFunction) -> str:
    """Draw a node for each pod in half of the runs, and one of the known placements in the rest."""
    if (moves := space.worst.moves) is not None and draw(st.booleans()):
        return draw_label(moves, lambda count: draw(st.integers(0, count - 1)))
    return str(draw(st.sampled_from(("", *space.placements))))


def plainest(assumptions: Assumptions, fails: Callable[[Assumptions], bool]) -> Assumptions:
    """Return the assumptions without those that a failure does not need, and with short times."""
    while simpler := next(filter(fails, assumptions.simpler()), None):
        assumptions = simpler
    for name in assumptions.chosen:
        assumptions = _with_shortest_time(assumptions, name, fails)
    return assumptions


def _with_shortest_time(
    assumptions: Assumptions, name: str, fails: Callable[[Assumptions], bool]
) -> Assumptions:
    def with_time(seconds: int) -> Assumptions:
        return evolve(assumptions, chosen=assumptions.chosen.set(name, seconds))

    return with_time(first_where(lambda each: fails(with_time(each)), 0, assumptions.chosen[name]))
