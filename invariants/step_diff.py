"""The states before and after a step, projected into the views that invariants read.

Each view is extracted from a state once, and each change is computed once, however many invariants
read it. Views of an unchanged component are not extracted again. Changes are detected by identity:
a value that a step does not change remains the same object.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from operator import is_
from typing import Any

from attrs import frozen

from wavetank.model.frozen_map import FrozenMap

Projection = Callable[[Any], Any]
"""A function that selects an invariant's input from a component. A tuple result counts as unchanged
if all its items are the same objects as before.
"""


@frozen
class ComponentViews:
    """A component of the state and its views, each with an index in the list of all views.

    - ``of``: extracts the component from the state.
    - ``place``: the index of the component.
    - ``views``: (index, projection) for each view of the component.
    """

    of: Projection
    place: int
    views: tuple[tuple[int, Projection], ...]


MapChanges = tuple[tuple[Any, Any, Any], ...]
"""The changed entries of a map as (key, before, after). An absent value is None."""


def _diff_maps(was: Mapping[Any, Any] | None, now: Mapping[Any, Any]) -> MapChanges:
    was = was or {}
    changed = ((key, was.get(key), new) for key, new in now.items() if was.get(key) is not new)
    return (*changed, *((key, old, None) for key, old in was.items() if key not in now))


class StepDiff:
    """The views of the states ``before`` and ``after`` a step.

    ``was`` and ``now`` hold the value of each view, by index; before the initial state every value
    is None. ``changed`` is a bit mask of the indexes at which they differ.
    """

    __slots__ = ("_moved", "after", "before", "changed", "now", "was")

    def __init__(
        self, branches: Sequence[ComponentViews], before: Any, was: list[Any], after: Any
    ) -> None:
        now, changed = was.copy(), 0
        for branch in () if after is before else branches:
            component = branch.of(after)
            if component is was[branch.place]:
                continue
            now[branch.place] = component
            changed |= 1 << branch.place
            for place, view in branch.views:
                old, new = was[place], view(component)
                if new is not old and not (
                    type(new) is tuple is type(old)
                    and len(new) == len(old)
                    and all(map(is_, old, new))
                ):
                    now[place] = new
                    changed |= 1 << place
        self.before, self.after = before, after
        self.was, self.now, self.changed = was, now, changed
        self._moved: dict[int, MapChanges] = {}

    def moved(self, place: int) -> MapChanges:
        """Return the changed entries of the map in the view at index ``place``."""
        changes = self._moved.get(place)
        if changes is None:
            was, now = self.was[place], self.now[place]
            are_frozen_maps = isinstance(now, FrozenMap) and isinstance(was, FrozenMap)
            changes = self._moved[place] = (
                now.changes_from(was) if are_frozen_maps else _diff_maps(was, now)
            )
        return changes
