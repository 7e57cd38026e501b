"""The steps of the built-in rules, which Hypothesis chooses by its draws."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from hypothesis import strategies as st

from wavetank.model.cluster.clock import PassTime
from wavetank.model.interface import Row
from wavetank.stateful.execution.execution import Execution


def is_any_enabled(execution: Execution[Any], rows: Sequence[Row[Any]]) -> bool:
    """Return whether one of these kinds of action is enabled."""
    return any(next(row.enabled(execution.run.state), None) for row in dict.fromkeys(rows))


def take_drawn_action(
    execution: Execution[Any], rows: Sequence[Row[Any]], data: st.DataObject
) -> None:
    """Take an action of the first kind that is enabled, from a drawn position in ``rows``."""
    if not execution.take_opening() or not rows:
        return
    start = data.draw(st.integers(0, len(rows) - 1))
    for offset in range(len(rows)):
        row = rows[(start + offset) % len(rows)]
        if actions := execution.step_cache.enabled(row, execution.run.state):
            execution.advance(actions[data.draw(st.integers(0, len(actions) - 1))])
            return


def take_part_of_fair_round(execution: Execution[Any], data: st.DataObject) -> None:
    """Give each component a turn, up to a drawn number of turns."""
    if not execution.take_opening():
        return
    turns = execution.run.model.recovery(execution.run.state)
    if execution.fair_time:  # passing it would finish all work, and leave nothing to interleave
        turns = tuple(each for each in turns if not isinstance(each, PassTime))
    execution.take_enabled(turns[: data.draw(st.integers(0, 2 * len(turns)))])
