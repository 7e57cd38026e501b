"""Lets Hypothesis draw the durations and the placement of a random run, and shrinks them."""

from __future__ import annotations

from collections.abc import Callable

from attrs import evolve
from hypothesis import strategies as st

from wavetank.model.frozen_map import FrozenMap
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions, AssumptionSpace
from wavetank.stateful.support.stored_draws import DrawFunction


def draw_assumptions(
    space: AssumptionSpace, draw: DrawFunction, *, is_only_aim: bool
) -> Assumptions:
    """Draw each duration of each container from its whole range, and one of the placements.

    Only a run that draws nothing can check the built-in invariants or stall components. About one
    in two does that, or one in four if the user's claims under fair time are the only aim.
    """
    if draw(st.integers(0, 3)) < (1 if is_only_aim else 2):
        return LUCKIEST
    seconds = {
        f"{name} {key}": (draw(st.integers(each.least, each.most)), each.least)
        for key, name, each in space.variables()
    }
    chosen = {name: drawn for name, (drawn, least) in seconds.items() if drawn != least}
    placement = draw(st.sampled_from(("", *space.placements)))
    return Assumptions(placement=placement, chosen=FrozenMap(chosen))


def plainest(assumptions: Assumptions, fails: Callable[[Assumptions], bool]) -> Assumptions:
    """Return the assumptions without those that a failure does not need, and with short times."""
    while simpler := next(filter(fails, assumptions.simpler()), None):
        assumptions = simpler
    for name, failing in assumptions.chosen.items():
        passing = 0
        while failing - passing > 1:
            middle = (passing + failing) // 2
            shorter = evolve(assumptions, chosen=assumptions.chosen.set(name, middle))
            if fails(shorter):
                assumptions, failing = shorter, middle
            else:
                passing = middle
    return assumptions
