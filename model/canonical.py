"""Canonical forms: a value with its UIDs, terms, times and other sorts normalized.

Two states that differ only in their UIDs, absolute terms or clock values have the same form if
those sorts are normalized. Sorts are read from the annotations (``model/semantic_types.py``), so
this module is independent of any model. A value without a treatment is kept as is: a missing
annotation can make two forms differ, but never makes them equal.

A *treatment* takes the distinct values of its sorts, in order of first occurrence, and maps each to
a replacement. It is sound if future behaviour depends only on what it preserves.
:func:`number_by_rank` is sound for revisions that are only compared with ``=`` and ``<``; a running
timer needs :func:`offset_normalizer`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from functools import cache
from itertools import chain, cycle, repeat
from operator import attrgetter
from typing import Any

from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.type_structure import (
    DependentType,
    Leaf,
    MappingEntries,
    ObjectFields,
    SequenceItems,
    TuplePositions,
    TypeHint,
    newtype_base,
    structure_of,
)
from wavetank.model.values import frozen

Normalizer = Callable[[Sequence[Any]], Mapping[Any, Hashable]]
"""A function from a sort's distinct values, in order of first occurrence, to their replacements."""

CanonicalForm = tuple[Hashable, ...]
"""A value flattened into one tuple: each class or length, followed by the contents."""


@frozen
class FormWithOutline:
    """A function that returns a state's ``form``, with a much cheaper ``outline``.

    States with equal forms must have equal outlines, so a search for a repeated form needs the
    forms only of states whose outlines are equal.
    """

    form: Callable[[Any], CanonicalForm]
    outline: Callable[[Any], Hashable]

    def __call__(self, state: Any) -> CanonicalForm:
        """Return the form of the state."""
        return self.form(state)


def canonicalize(value: object, treatments: Mapping[TypeHint, Normalizer]) -> CanonicalForm:
    """Return the canonical form of ``value``, using the given treatment for each sort.

    A sort without a treatment is grouped with its base type if that has one. A treatment of ``str``
    therefore covers all strings that have no more specific treatment.
    """
    flat = _flatten(value)
    row = flat.row
    by_treatment: dict[TypeHint, list[int]] = {}
    for of_sort, positions in flat.places.items():
        by_treatment.setdefault(_nearest_normalized_type(of_sort.sort, treatments), []).extend(
            positions
        )
    by_treatment.pop(None, None)
    for sort, positions in by_treatment.items():
        positions.sort()
        values = [row[place] for place in positions]
        replacements = treatments[sort](tuple(dict.fromkeys(values)))
        for place, each in zip(positions, values, strict=True):
            row[place] = replacements[each]
    for place, start, end in flat.repeats:
        row[place : place + end - start] = row[start:end]
    return tuple(row)


def _nearest_normalized_type(
    sort: TypeHint, treatments: Mapping[TypeHint, Normalizer]
) -> TypeHint | None:
    while sort is not None and sort not in treatments:
        sort = newtype_base(sort)
    return sort


def distinct_values_of_type(value: object, sort: TypeHint) -> tuple[Any, ...]:
    """Return the distinct values of a sort in ``value``, in order of first occurrence."""
    flat = _last_flattened(value)
    return tuple(dict.fromkeys([flat.row[place] for place in flat.places.get(_of_sort(sort), ())]))


# -- treatments ------------------------------------------------------------------------------------


def number_by_occurrence(values: Sequence[Any]) -> Mapping[Any, Hashable]:
    """Number the values from 1 by first occurrence; for sorts that are only tested for equality.

    Zero and "" mean unset and are not numbered.
    """
    non_empty = (value for value in values if value)
    return {value: number for number, value in enumerate(non_empty, 1)} | _map_unset_values(values)


def number_by_rank(values: Sequence[Any]) -> Mapping[Any, Hashable]:
    """Number the values from 1 by rank, for sorts only compared. Zero and "" mean unset."""
    return number_by_occurrence(sorted(values))


def _map_unset_values(values: Sequence[Any]) -> dict[Any, Hashable]:
    return {value: "none" for value in values if not value}


def ignore_values(values: Sequence[Any]) -> Mapping[Any, Hashable]:
    """Map all values to one; for sorts that do not affect behaviour."""
    return dict.fromkeys(values)


def offset_normalizer(base: int, *, zero_is_none: bool = True) -> Normalizer:
    """Return a treatment that maps each value to its offset from ``base``.

    Values below ``base`` keep only their relative order. With ``zero_is_none``, zero stays unset.
    """

    def treat(values: Sequence[Any]) -> Mapping[Any, Hashable]:
        below = sorted(value for value in values if value < base)
        replacements: dict[Any, Hashable] = {value: n - len(below) for n, value in enumerate(below)}
        for value in values:
            if value >= base:
                replacements[value] = value - base
        return replacements | _map_unset_values(values) if zero_is_none else replacements

    return treat


def capping_normalizer(most: int) -> Normalizer:
    """Return a treatment that caps values at ``most``.

    Use it for sorts that are compared only with lower values.
    """
    return lambda values: {value: min(value, most) for value in values}


# -- traversal, compiled once for each annotation --------------------------------------------------


class _TypedLeaf:
    """Marks a leaf that has a ``sort``. Unlike an annotation, it is cheap to hash."""

    def __init__(self, sort: TypeHint) -> None:
        self.sort = sort


_of_sort: Callable[[TypeHint], _TypedLeaf] = cache(_TypedLeaf)


class _FlattenBuffer:
    """A value being flattened into ``row``.

    - ``places``: the positions of each sort's values, outside ``repeats``.
    - ``spans``: by id, each object visited so far, with its start and end.
    - ``repeats``: the position of each later occurrence of an object, with the span of the first.
      A stored object is also in many caches, but is traversed and normalized only once.
    """

    def __init__(self) -> None:
        self.row: list[Any] = []
        self.places: defaultdict[_TypedLeaf, list[int]] = defaultdict(list)
        self.spans: dict[int, tuple[Any, int, int]] = {}
        self.repeats: list[tuple[int, int, int]] = []


_Flattener = Callable[[Any, _FlattenBuffer], None]


class _FlattenersByClass(dict[type, _Flattener | _TypedLeaf | None]):
    """By class, how to flatten a value with the annotation ``hint``. None is for a plain leaf."""

    def __init__(self, hint: TypeHint) -> None:
        self.hint = hint

    def __missing__(self, kind: type) -> _Flattener | _TypedLeaf | None:
        step = self[kind] = _compile_flattener(kind, self.hint)
        return step


_steps_as: Callable[[TypeHint], _FlattenersByClass] = cache(_FlattenersByClass)


def _flatten(value: object) -> _FlattenBuffer:
    flat = _FlattenBuffer()
    _flatten_into((_steps_as(Any),), (value,), flat)
    return flat


_last_flattened = memoize_last_call(_flatten)


def _flatten_into(
    steps: Iterable[_FlattenersByClass], values: Iterable[Any], flat: _FlattenBuffer
) -> None:
    """Flatten each value with the steps for its annotation. ``steps`` may be endless."""
    row = flat.row
    for by_class, value in zip(steps, values):  # noqa: B905  (a keyword slows down the call)
        step = by_class[type(value)]
        if step is None:
            row.append(value)
        elif isinstance(step, _TypedLeaf):
            flat.places[step].append(len(row))
            row.append(value)
        else:
            step(value, flat)


def _compile_flattener(kind: type, hint: TypeHint) -> _Flattener | _TypedLeaf | None:
    match structure_of(kind, hint):
        case Leaf(sort):
            return None if sort is None else _of_sort(sort)
        case ObjectFields(of, _):
            return _fields_flattener(kind, of)
        case SequenceItems(each, _):
            return _sequence_flattener(_steps_as(each))
        case TuplePositions(of):
            return _fixed_tuple_flattener(tuple(map(_steps_as, of)))
        case MappingEntries(keys, values):
            return _mapping_flattener((_steps_as(keys), _steps_as(values)))


def _fields_flattener(kind: type, fields: tuple[tuple[str, TypeHint], ...]) -> _Flattener:
    names, hints = [name for name, _ in fields], [hint for _, hint in fields]
    read = attrgetter(*names) if len(names) > 1 else lambda it: [getattr(it, n) for n in names]
    is_dependent = any(isinstance(hint, DependentType) for hint in hints)
    fixed = () if is_dependent else tuple(map(_steps_as, hints))
    is_generic = bool(getattr(kind, "__parameters__", ()))  # its sorts depend on where it occurs

    def walk(value: Any, flat: _FlattenBuffer) -> None:
        row = flat.row
        start, first = len(row), flat.spans.get(id(value))
        if first is not None:
            flat.repeats.append((start, first[1], first[2]))
            row += row[first[1] : first[2]]
            return
        row.append(kind)
        _flatten_into(
            _flatteners_for_hints(value, hints) if is_dependent else fixed, read(value), flat
        )
        if not is_generic:
            flat.spans[id(value)] = value, start, len(row)

    return walk


def _flatteners_for_hints(value: Any, hints: list[TypeHint]) -> list[_FlattenersByClass]:
    return [
        _steps_as(hint.by(value) if isinstance(hint, DependentType) else hint) for hint in hints
    ]


def _sequence_flattener(item: _FlattenersByClass) -> _Flattener:
    steps = repeat(item)

    def walk(value: Any, flat: _FlattenBuffer) -> None:
        flat.row.append(len(value))
        if value:
            _flatten_into(steps, value, flat)

    return walk


def _fixed_tuple_flattener(items: tuple[_FlattenersByClass, ...]) -> _Flattener:
    def walk(value: Any, flat: _FlattenBuffer) -> None:
        if len(value) != len(items):
            raise ValueError(f"{value!r:.60} is annotated as a tuple of {len(items)} items")
        flat.row.append(len(value))
        _flatten_into(items, value, flat)

    return walk


def _mapping_flattener(key_and_item: tuple[_FlattenersByClass, _FlattenersByClass]) -> _Flattener:
    def walk(value: Any, flat: _FlattenBuffer) -> None:
        flat.row.append(len(value))
        if value:
            _flatten_into(cycle(key_and_item), chain.from_iterable(value.items()), flat)

    return walk
