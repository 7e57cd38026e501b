"""Takes a place apart where ``Layer.parts`` says, and puts it together again.

A part is known by its *path*: the fields, keys and positions that lead to it. The frame, which has
a hole for each part, has the empty path. None, True, False and members of enumerations stay in the
frame: they are told by ``is``, which no stand-in can notice.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from enum import Enum
from types import NoneType
from typing import Any

import attrs

from wavetank.explore.plain import Place
from wavetank.explore.stand_ins import is_stand_in
from wavetank.explore.symmetry import Renamings
from wavetank.model.annotated import Fields, Hint, Items, Pairs, Places, structure
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Layer
from wavetank.support.errors import BadInput, nearest

Path = tuple[Hashable, ...]
Part = tuple[Path, Any]
Cuts = dict[str, "Cuts"]
"""Where a value is taken apart: by field, or ``*`` for all that it holds. Empty: it is a part."""


class _Hole(Enum):
    HOLE = "a part stands here"


def _stays(value: Any) -> bool:
    return issubclass(type(value), (NoneType, bool, Enum)) and value is not _Hole.HOLE


def _inside(value: Any, key: Any) -> Any:
    return value[key] if isinstance(value, tuple | FrozenMap) else getattr(value, key)


def _with(value: Any, changes: dict[Any, Any]) -> Any:
    if isinstance(value, tuple):
        return tuple([changes.get(at, item) for at, item in enumerate(value)])
    return value.update(changes) if isinstance(value, FrozenMap) else evolve(value, **changes)


def _keys(value: Any) -> Iterable[Any]:
    if type(value) is tuple:
        return range(len(value))
    if isinstance(value, FrozenMap):
        return value.keys()
    return [each.name for each in getattr(value, "__attrs_attrs__", ()) if each.eq]


class Frames:
    """The parts of a layer's places."""

    def __init__(self, layer: Layer[Any]) -> None:
        self.layer = layer
        self.cuts: Cuts = {"world": {}, "monitors": {}, "ghosts": {}}
        for name in layer.parts:
            cuts = self.cuts["world"]
            for word in name.split("."):
                cuts = cuts.setdefault(word, {})
        self._hints: dict[Path, tuple[tuple[Hint, ...], Hint]] = {}

    def _mapped(
        self, value: Any, cuts: Cuts, path: Path, change: Callable[[Path, Any], Any]
    ) -> Any:
        """The value with each part changed."""
        if _stays(value):
            return value
        if not cuts:
            return change(path, value)
        keys = _keys(value)
        for word in cuts:
            if word not in keys and (word != "*" or not (keys or value in ((), FrozenMap()))):
                raise BadInput(
                    f"parts of the {self.layer.name} world: {self.name_of((*path, word))}: a "
                    f"{type(value).__name__} has no such part{nearest(word, map(str, keys))}; "
                    "expected a field of an attrs class, or * for all in a tuple or FrozenMap"
                )
        changes = {
            key: self._mapped(_inside(value, key), inner, (*path, key), change)
            for key in keys
            if (inner := cuts.get(key, cuts.get("*"))) is not None
        }
        return _with(value, changes)

    def apart(self, place: Place) -> dict[Path, Any]:
        """The parts by their paths, and the frame."""
        parts: dict[Path, Any] = {}

        def take(path: Path, value: Any) -> _Hole:
            parts[path] = value
            if path not in self._hints:
                self._hints[path] = _hints_along(place, path)
            return _Hole.HOLE

        parts[()] = self._mapped(place, self.cuts, (), take)
        return parts

    def joined(self, frame: Place, part: Callable[[Path], Any]) -> Place:
        """The frame with what ``part`` gives for each hole."""
        place: Place = self._mapped(frame, self.cuts, (), lambda path, _: part(path))
        return place

    def put(self, value: Any, path: Path, part: Any) -> Any:
        """The value with another part at the end of the path."""
        if not path:
            return part
        return _with(value, {path[0]: self.put(_inside(value, path[0]), path[1:], part)})

    def changes(self, before: Place, after: Place) -> tuple[list[Part], list[Part]]:
        """The parts that are gone, and those that have come; the frame is one of them."""
        gone: list[Part] = []
        come: list[Part] = []

        def is_in_one_frame(one: Any, two: Any, cuts: Cuts | None, path: Path) -> bool:
            if cuts is None or _stays(one) or _stays(two):
                return False
            if not cuts:
                gone.append((path, one))
                come.append((path, two))
                return True
            if type(one) is not type(two) or (keys := _keys(one)) != _keys(two):
                return False
            return all(
                is_in_one_frame(was, now, cuts.get(key, cuts.get("*")), (*path, key))
                for key in keys
                if (was := _inside(one, key)) is not (now := _inside(two, key))
            )

        if is_in_one_frame(before, after, self.cuts, ()):
            return gone, come
        return list(_but(old := self.apart(before), new := self.apart(after))), list(_but(new, old))

    def name_of(self, path: Path) -> str:
        """As ``Rule.touches`` calls the part."""
        return ".".join(map(str, path[1:]))

    def named(self, hidden: Place, names: Iterable[str]) -> list[Path]:
        """The paths of the parts that have these names, or are within what has."""
        beginnings = tuple(f"{name}." for name in names)
        return [
            path
            for path, part in self.apart(hidden).items()
            if is_stand_in(part) and f"{self.name_of(path)}.".startswith(beginnings)
        ]

    def twins(self, renamings: Renamings, path: Path, value: Any) -> list[Part]:
        """Where a part is under each renaming, and what it is then."""
        if path and path[0] != "world":
            return [(path, renamings.known(way, value)) for way in renamings.all]
        of_keys, hint = self._hints[path] if path else ((), Any)
        return [
            (
                tuple(k if of is None else way(k, of) for k, of in zip(path, of_keys, strict=True)),
                way(value, hint),
            )
            for way in renamings.all
        ]


def _but(these: dict[Path, Any], those: dict[Path, Any]) -> Iterable[Part]:
    return (part for part in these.items() if those.get(part[0]) is not part[1])


def _hints_along(value: Any, path: Path) -> tuple[tuple[Hint, ...], Hint]:
    """The annotation of each key on a path, None for fields and positions; and of its end."""
    of_keys, hint = [], Any
    key: Any
    for key in path:
        of_key = None
        try:
            made_of = structure(value.__class__, hint)
        except NameError:  # of a class within a function
            made_of = Fields(tuple((each.name, Any) for each in attrs.fields(type(value))))
        match made_of:
            case Fields(of, _):
                hint = dict(of).get(key, Any)
            case Pairs(keys, values):
                of_key, hint = keys, values
            case Items(each, _):
                hint = each
            case Places(hints):
                hint = hints[key]
        of_keys.append(of_key)
        value = _inside(value, key)
    return tuple(of_keys), hint
