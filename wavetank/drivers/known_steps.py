"""Steps that were made and checked before: most cases of Hypothesis begin as an earlier one did.

Worlds go by identity. A step that is looked up leads to the very same world again, so a whole
beginning is looked up, and no world is hashed.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.world import Action, Row
from wavetank.runs.run import Run

KEPT = 4000
"""Entries at most; then all are forgotten. Hypothesis changes its latest cases only."""


class KnownSteps:
    """Those of one checker. An entry keeps alive what it is known by."""

    def __init__(self) -> None:
        self._known: dict[tuple[Any, ...], tuple[Any, ...]] = {}

    def enabled(self, row: Row[Any], world: Any) -> list[Action]:
        """The actions of a row that are possible in this world."""
        key = id(world), id(row)
        if key not in self._known:
            self._known[key] = world, list(row.enabled(world))
        actions: list[Action] = self._known[key][1]
        return actions

    def take(self, run: Run[Any], row: Row[Any], action: Action) -> None:
        """As :meth:`Run.take`. A step that breaks something is made each time."""
        before = run.world, run.readings
        key = id(run.world), id(run.readings), action
        if known := self._known.get(key):
            run.actions.append(action)
            _, run.world, run.readings, run.observed = known
        elif not run.take(row, action):
            self._known[key] = before, run.world, run.readings, run.observed

    def make_room(self) -> None:
        """Between two cases."""
        if len(self._known) > KEPT:
            self._known.clear()
