"""Both sides of a step, part by part, as the invariants are shown them.

Rules of this file: nothing is taken out of a world twice, what has changed is worked out once,
however many invariants look at it, and nothing is taken out of a component that a step has left
alone. All of it is by identity: what a step leaves alone stays the same object.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from operator import is_
from typing import Any

from attrs import frozen

from wavetank.model.frozen_map import FrozenMap

Projection = Callable[[Any], Any]
"""Takes out of a component what some invariants read. A tuple stands for its items: it is the same
as before while they are."""


@frozen
class ComponentViews:
    """A component of a world, and what is read of it, each with its place in a row.

    ``of``: takes it out of the world; ``place``: where it is; ``views``: (place, view) of what is
    taken out of it in turn.
    """

    of: Projection
    place: int
    views: tuple[tuple[int, Projection], ...]


MapChanges = tuple[tuple[Any, Any, Any], ...]
"""Of a map, (key, before, after) of each value that is not the same object; None for not there."""


def _diff_maps(was: Mapping[Any, Any] | None, now: Mapping[Any, Any]) -> MapChanges:
    was = was or {}
    changed = ((key, was.get(key), new) for key, new in now.items() if was.get(key) is not new)
    return (*changed, *((key, old, None) for key, old in was.items() if key not in now))


class StepDiff:
    """The worlds ``before`` and ``after`` a step, by what a row of views shows of them.

    ``was`` and ``now``: what each view shows, in the order of their places; before the first world
    None. ``changed``: has the bit of each place where these differ.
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
        """What has changed in the map that the view in this place shows."""
        found = self._moved.get(place)
        if found is None:
            was, now = self.was[place], self.now[place]
            know = isinstance(now, FrozenMap) and isinstance(was, FrozenMap)
            found = self._moved[place] = now.changes_from(was) if know else _diff_maps(was, now)
        return found
