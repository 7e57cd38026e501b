"""Splits a search state into the parts that ``Model.parts`` declares, and reassembles it.

A part is identified by its *path*: the fields, keys and indexes that lead to it. The *frame* is the
state with a hole in place of each part, and has the empty path. None, True, False and enum members
stay in the frame, because code compares them with ``is``, which a placeholder cannot intercept.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
from enum import Enum
from types import NoneType
from typing import Any

import attrs

from wavetank.core.errors import BadInput, did_you_mean
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Model
from wavetank.model.type_structure import (
    MappingEntries,
    ObjectFields,
    SequenceItems,
    TuplePositions,
    TypeHint,
    structure_of,
)
from wavetank.search.explore.placeholders import is_placeholder
from wavetank.search.explore.symmetry import SymmetryPermutations
from wavetank.search.explore.unoptimized_space import SearchState

PartPath = tuple[Hashable, ...]
StatePart = tuple[PartPath, Any]
SplitTree = dict[str, "SplitTree"]
"""Tree of split points, keyed by field name or ``*`` for every item. An empty dict is a part."""


class _PartMarker(Enum):
    HOLE = "a part stands here"


def _is_stored_inline(value: Any) -> bool:
    return issubclass(type(value), (NoneType, bool, Enum)) and value is not _PartMarker.HOLE


def _get_child(value: Any, key: Any) -> Any:
    return value[key] if isinstance(value, tuple | FrozenMap) else getattr(value, key)


def _replace_children(value: Any, changes: dict[Any, Any]) -> Any:
    if isinstance(value, tuple):
        return tuple([changes.get(index, item) for index, item in enumerate(value)])
    return value.update(changes) if isinstance(value, FrozenMap) else evolve(value, **changes)


def _child_keys(value: Any) -> Iterable[Any]:
    if type(value) is tuple:
        return range(len(value))
    if isinstance(value, FrozenMap):
        return value.keys()
    return [each.name for each in getattr(value, "__attrs_attrs__", ()) if each.eq]


class StateSplitter:
    """Splits and reassembles the search states of one model."""

    def __init__(self, model: Model[Any]) -> None:
        self.model = model
        self.cuts: SplitTree = {"state": {}, "monitors": {}, "ghosts": {}}
        for name in model.parts:
            cuts = self.cuts["state"]
            for segment in name.split("."):
                cuts = cuts.setdefault(segment, {})
        self._hints: dict[PartPath, tuple[tuple[TypeHint, ...], TypeHint]] = {}

    def _map_parts(
        self, value: Any, cuts: SplitTree, path: PartPath, change: Callable[[PartPath, Any], Any]
    ) -> Any:
        """Return ``value`` with ``change`` applied to each part."""
        if _is_stored_inline(value):
            return value
        if not cuts:
            return change(path, value)
        keys = _child_keys(value)
        for segment in cuts:
            if segment not in keys and (segment != "*" or not (keys or value in ((), FrozenMap()))):
                raise BadInput(
                    f"parts of the {self.model.name} model: {self.name_of((*path, segment))}: "
                    f"{type(value).__name__} has no such "
                    f"part{did_you_mean(segment, map(str, keys))}; expected a field of an attrs "
                    "class, or * for every item of a tuple or FrozenMap"
                )
        changes = {
            key: self._map_parts(_get_child(value, key), inner, (*path, key), change)
            for key in keys
            if (inner := cuts.get(key, cuts.get("*"))) is not None
        }
        return _replace_children(value, changes)

    def apart(self, place: SearchState) -> dict[PartPath, Any]:
        """Return the parts of a state by path, with the frame under the empty path."""
        parts: dict[PartPath, Any] = {}

        def extract(path: PartPath, value: Any) -> _PartMarker:
            parts[path] = value
            if path not in self._hints:
                self._hints[path] = _type_hints_along(place, path)
            return _PartMarker.HOLE

        parts[()] = self._map_parts(place, self.cuts, (), extract)
        return parts

    def joined(self, frame: SearchState, part: Callable[[PartPath], Any]) -> SearchState:
        """Return ``frame`` with each hole filled by ``part(path)``."""
        place: SearchState = self._map_parts(frame, self.cuts, (), lambda path, _: part(path))
        return place

    def put(self, value: Any, path: PartPath, part: Any) -> Any:
        """Return ``value`` with the part at ``path`` replaced."""
        if not path:
            return part
        return _replace_children(
            value, {path[0]: self.put(_get_child(value, path[0]), path[1:], part)}
        )

    def changes(
        self, before: SearchState, after: SearchState
    ) -> tuple[list[StatePart], list[StatePart]]:
        """Return the parts that were removed and those that were added; the frame counts as a
        part.
        """
        removed: list[StatePart] = []
        added: list[StatePart] = []

        def diff_within_frame(
            old_value: Any, new_value: Any, cuts: SplitTree | None, path: PartPath
        ) -> bool:
            if cuts is None or _is_stored_inline(old_value) or _is_stored_inline(new_value):
                return False
            if not cuts:
                removed.append((path, old_value))
                added.append((path, new_value))
                return True
            if type(old_value) is not type(new_value) or (
                keys := _child_keys(old_value)
            ) != _child_keys(new_value):
                return False
            return all(
                diff_within_frame(old_child, new_child, cuts.get(key, cuts.get("*")), (*path, key))
                for key in keys
                if (old_child := _get_child(old_value, key))
                is not (new_child := _get_child(new_value, key))
            )

        if diff_within_frame(before, after, self.cuts, ()):
            return removed, added
        return list(_changed_parts(old := self.apart(before), new := self.apart(after))), list(
            _changed_parts(new, old)
        )

    def name_of(self, path: PartPath) -> str:
        """Return a part's name in the form that ``Rule.touches`` uses."""
        return ".".join(map(str, path[1:]))

    def named(self, hidden: SearchState, names: Iterable[str]) -> list[PartPath]:
        """Return the paths of the parts that have one of ``names``, or are nested under one."""
        prefixes = tuple(f"{name}." for name in names)
        return [
            path
            for path, part in self.apart(hidden).items()
            if is_placeholder(part) and f"{self.name_of(path)}.".startswith(prefixes)
        ]

    def twins(self, renamings: SymmetryPermutations, path: PartPath, value: Any) -> list[StatePart]:
        """Return a part's path and value under each renaming."""
        if path and path[0] != "state":
            return [(path, renamings.rename_values(renamer, value)) for renamer in renamings.all]
        key_hints, hint = self._hints[path] if path else ((), Any)
        return [
            (
                tuple(
                    k if key_hint is None else renaming(k, key_hint)
                    for k, key_hint in zip(path, key_hints, strict=True)
                ),
                renaming(value, hint),
            )
            for renaming in renamings.all
        ]


def _changed_parts(parts: dict[PartPath, Any], others: dict[PartPath, Any]) -> Iterable[StatePart]:
    return (part for part in parts.items() if others.get(part[0]) is not part[1])


def _type_hints_along(value: Any, path: PartPath) -> tuple[tuple[TypeHint, ...], TypeHint]:
    """Return the type hint of each key in ``path`` (None for fields and indexes), and of the value
    at its end.
    """
    key_hints = []
    hint = Any
    key: Any
    for key in path:
        key_hint = None
        try:
            layout = structure_of(value.__class__, hint)
        except NameError:  # the class is local to a function
            layout = ObjectFields(tuple((each.name, Any) for each in attrs.fields(type(value))))
        match layout:
            case ObjectFields(field_hints, _):
                hint = dict(field_hints).get(key, Any)
            case MappingEntries(keys, values):
                key_hint = keys
                hint = values
            case SequenceItems(each, _):
                hint = each
            case TuplePositions(hints):
                hint = hints[key]
        key_hints.append(key_hint)
        value = _get_child(value, key)
    return tuple(key_hints), hint
