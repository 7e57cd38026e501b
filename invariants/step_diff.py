"""The states before and after a step, projected into the views that invariants read.

Each view is extracted from a state once, and each change is computed once, however many invariants
read it. Views of an unchanged component are not extracted again. Changes are detected by identity:
a value that a step does not change remains the same object.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from functools import cache
from itertools import compress
from operator import attrgetter, is_
from typing import Any, TypeVar

from wavetank.model.frozen_map import FrozenMap

Projection = Callable[[Any], Any]
"""A function that selects an invariant's input from a component. A tuple result counts as unchanged
if all its items are the same objects as before.
"""


P = TypeVar("P", bound=Projection)

_Views = tuple[tuple[int, Projection], ...]


def depends_on(*fields: str) -> Callable[[P], P]:
    """Declare the only fields that a projection reads, so that it is skipped while they stay."""

    def declare(view: P) -> P:
        vars(view)["fields_read"] = fields
        return view

    return declare


def _fields_read(view: Projection) -> set[str]:
    """Return the component's fields that a view is known to read, or none if they are unknown."""
    is_getter = type(view) is attrgetter
    paths: Any = view.__reduce__()[1] if is_getter else getattr(view, "fields_read", ())
    return {path.partition(".")[0] for path in paths}


def canonical_view(view: Projection | None) -> Projection | None:
    """Return one shared object for all ``attrgetter`` views of the same attributes."""
    return _getter_of(view.__reduce__()[1]) if type(view) is attrgetter else view


@cache
def _getter_of(paths: tuple[str, ...]) -> Projection:
    return attrgetter(*paths)


def depending_on_all(view: P, parts: Iterable[Projection]) -> P:
    """Declare that a view reads only what ``parts`` read, provided that all of that is known."""
    read = [_fields_read(each) for each in parts]
    return depends_on(*set().union(*read))(view) if all(read) else view


def _selects_whole_fields(view: Projection) -> bool:
    return type(view) is attrgetter and "." not in "".join(view.__reduce__()[1])


class ComponentViews(dict[tuple[bool, ...], tuple[int, _Views]]):
    """A component of the state and its views, each with an index in the list of all views.

    - ``of``: extracts the component from the state.
    - ``place``: the index of the component.
    - ``views``: (index, projection) for each view of the component.
    - ``fields``: returns the fields that the views are known to read, or is None if they are few.
    - ``fields_place``: a spare index, for those fields, or -1 if there is none.

    Indexing it with whether each of those fields is unchanged gives a mask of the views that are
    known to differ, and the other views that may differ. The mask covers only views in ``unread``,
    whose value is not needed.
    """

    __slots__ = ("_names", "_unread", "fields", "fields_place", "of", "place", "views")

    def __init__(
        self,
        of: Projection,
        place: int,
        views: _Views,
        fields_place: int = -1,
        unread: Container[int] = (),
    ) -> None:
        self._unread = unread
        self.of, self.place, self.views, self.fields_place = of, place, views, fields_place
        self._names = sorted({name for _, view in views for name in _fields_read(view)})
        self.fields = (
            attrgetter(*self._names) if len(self._names) > 2 and fields_place >= 0 else None
        )

    def __missing__(self, is_same: tuple[bool, ...]) -> tuple[int, _Views]:
        same = set(compress(self._names, is_same))
        read = [(each, _fields_read(each[1])) for each in self.views]
        mask, views = 0, []
        for (place, view), names in read:
            if names and names <= same:
                continue
            if place in self._unread and _selects_whole_fields(view):
                mask |= 1 << place
            else:
                views.append((place, view))
        found = self[is_same] = mask, tuple(views)
        return found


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
            views = branch.views
            if branch.fields is not None:
                had = was[branch.fields_place]
                has = now[branch.fields_place] = branch.fields(component)
                if had is not None:
                    known, views = branch[tuple(map(is_, had, has))]
                    changed |= known
            for place, view in views:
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
