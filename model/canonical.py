"""Canonical forms: a value with its UIDs, terms, times and other sorts normalized.

Two states that differ only in their UIDs, absolute terms or clock values have the same form if
those sorts are normalized. Sorts are read from the annotations (``model/sorts.py``), so this module
is independent of any model. A value without a treatment is kept as is: a missing annotation can
make two forms differ, but never makes them equal.

A *treatment* takes the distinct values of its sorts, in order of first occurrence, and maps each to
a replacement. It is sound if future behaviour depends only on what it preserves. :func:`in_order`
is sound for revisions that are only compared with ``=`` and ``<``; a running timer needs
:func:`counted_from`.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import cache
from typing import Any

from wavetank.model.annotated import (
    Fields,
    Hint,
    Items,
    Leaf,
    Pairs,
    Places,
    Told,
    made_from,
    structure,
)

Treatment = Callable[[Sequence[Any]], Mapping[Any, Hashable]]
"""A function from a sort's distinct values, in order of first occurrence, to their replacements."""

Form = tuple[Hashable, ...]
"""A value flattened into one tuple: each class or length, followed by the contents."""


def canonical(value: object, treatments: Mapping[Hint, Treatment]) -> Form:
    """Return the canonical form of ``value``, using the given treatment for each sort.

    A sort without a treatment is grouped with its base type if that has one. A treatment of ``str``
    therefore covers all strings that have no more specific treatment.
    """
    row: list[Any] = []
    places: dict[Hint, list[int]] = {}
    _walk_as(Any)(value, row, places)
    by_treatment: dict[Hint, list[int]] = {}
    for sort, positions in places.items():
        by_treatment.setdefault(_treated_as(sort, treatments), []).extend(positions)
    by_treatment.pop(None, None)
    for sort, positions in by_treatment.items():
        positions.sort()
        replacements = treatments[sort](tuple(dict.fromkeys(row[place] for place in positions)))
        for place in positions:
            row[place] = replacements[row[place]]
    return tuple(row)


def _treated_as(sort: Hint, treatments: Mapping[Hint, Treatment]) -> Hint | None:
    while sort is not None and sort not in treatments:
        sort = made_from(sort)
    return sort


def values_of(value: object, sort: Hint) -> tuple[Any, ...]:
    """Return the distinct values of a sort in ``value``, in order of first occurrence."""
    row: list[Any] = []
    places: dict[Hint, list[int]] = {}
    _walk_as(Any)(value, row, places)
    return tuple(dict.fromkeys(row[place] for place in places.get(sort, ())))


# -- treatments ------------------------------------------------------------------------------------


def by_occurrence(values: Sequence[Any]) -> Mapping[Any, Hashable]:
    """Number the values from 1 by first occurrence; for sorts that are only tested for equality.

    Zero and "" mean unset and are not numbered.
    """
    non_empty = (value for value in values if value)
    return {value: number for number, value in enumerate(non_empty, 1)} | _none_in(values)


def in_order(values: Sequence[Any]) -> Mapping[Any, Hashable]:
    """Number the values from 1 by rank, for sorts only compared. Zero and "" mean unset."""
    return by_occurrence(sorted(values))


def _none_in(values: Sequence[Any]) -> dict[Any, Hashable]:
    return {value: "none" for value in values if not value}


def left_out(values: Sequence[Any]) -> Mapping[Any, Hashable]:
    """Map all values to one; for sorts that do not affect behaviour."""
    return dict.fromkeys(values)


def counted_from(base: int, *, zero_is_none: bool = True) -> Treatment:
    """Return a treatment that maps each value to its offset from ``base``.

    Values below ``base`` keep only their relative order. With ``zero_is_none``, zero stays unset.
    """

    def treat(values: Sequence[Any]) -> Mapping[Any, Hashable]:
        below = sorted(value for value in values if value < base)
        replacements: dict[Any, Hashable] = {value: n - len(below) for n, value in enumerate(below)}
        for value in values:
            if value >= base:
                replacements[value] = value - base
        return replacements | _none_in(values) if zero_is_none else replacements

    return treat


def at_most(most: int) -> Treatment:
    """Return a treatment that caps values at ``most``.

    Use it for sorts that are compared only with lower values.
    """
    return lambda values: {value: min(value, most) for value in values}


# -- traversal, compiled once for each annotation --------------------------------------------------

_Walk = Callable[[Any, list[Any], dict[Hint, list[int]]], None]


@cache
def _walk_as(hint: Hint) -> _Walk:
    """Return the traversal for values with this annotation. It dispatches on the value's class."""
    known: dict[type, _Walk] = {}

    def walk(value: Any, row: list[Any], places: dict[Hint, list[int]]) -> None:
        kind = type(value)
        step = known.get(kind)
        if step is None:
            step = known[kind] = _compiled(kind, hint)
        step(value, row, places)

    return walk


def _compiled(kind: type, hint: Hint) -> _Walk:
    match structure(kind, hint):
        case Leaf(None):
            return _walk_plain
        case Leaf(sort):
            return _walk_of_sort(sort)
        case Fields(of, _):
            return _walk_of_fields(kind, tuple((name, _walk_of_field(inner)) for name, inner in of))
        case Items(each, _):
            return _walk_of_items(_walk_as(each))
        case Places(of):
            return _walk_of_places(tuple(map(_walk_as, of)))
        case Pairs(keys, values):
            return _walk_of_pairs(_walk_as(keys), _walk_as(values))


def _walk_plain(value: Any, row: list[Any], places: dict[Hint, list[int]]) -> None:
    row.append(value)


def _walk_of_sort(sort: Hint) -> _Walk:
    def walk(value: Any, row: list[Any], places: dict[Hint, list[int]]) -> None:
        places.setdefault(sort, []).append(len(row))
        row.append(value)

    return walk


def _walk_of_fields(kind: type, fields: tuple[tuple[str, _Walk | Told], ...]) -> _Walk:
    def walk(value: Any, row: list[Any], places: dict[Hint, list[int]]) -> None:
        row.append(kind)
        for name, step in fields:
            if isinstance(step, Told):
                step = _walk_as(step.by(value))
            step(getattr(value, name), row, places)

    return walk


def _walk_of_field(hint: Hint) -> _Walk | Told:
    return hint if isinstance(hint, Told) else _walk_as(hint)


def _walk_of_items(item: _Walk) -> _Walk:
    def walk(value: Any, row: list[Any], places: dict[Hint, list[int]]) -> None:
        row.append(len(value))
        for each in value:
            item(each, row, places)

    return walk


def _walk_of_places(items: tuple[_Walk, ...]) -> _Walk:
    def walk(value: Any, row: list[Any], places: dict[Hint, list[int]]) -> None:
        row.append(len(value))
        for item, each in zip(items, value, strict=True):
            item(each, row, places)

    return walk


def _walk_of_pairs(key: _Walk, item: _Walk) -> _Walk:
    def walk(value: Any, row: list[Any], places: dict[Hint, list[int]]) -> None:
        row.append(len(value))
        for each, held in value.items():
            key(each, row, places)
            item(held, row, places)

    return walk
