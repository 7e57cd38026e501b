"""Canonical forms: a value with its UIDs, terms, times and other sorts normalized.

Two states that differ only in their UIDs, absolute terms or clock values have the same form if
those sorts are normalized. Sorts are read from the annotations (``model/semantic_types.py``), so this module
is independent of any model. A value without a treatment is kept as is: a missing annotation can
make two forms differ, but never makes them equal.

A *treatment* takes the distinct values of its sorts, in order of first occurrence, and maps each to
a replacement. It is sound if future behaviour depends only on what it preserves. :func:`in_order`
is sound for revisions that are only compared with ``=`` and ``<``; a running timer needs
:func:`counted_from`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from functools import cache
from itertools import chain, cycle, repeat
from operator import attrgetter
from typing import Any

from wavetank.model.identity_cache import once
from wavetank.model.type_structure import (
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
from wavetank.model.values import frozen

Treatment = Callable[[Sequence[Any]], Mapping[Any, Hashable]]
"""A function from a sort's distinct values, in order of first occurrence, to their replacements."""

Form = tuple[Hashable, ...]
"""A value flattened into one tuple: each class or length, followed by the contents."""


@frozen
class OutlinedForm:
    """A function that returns a state's ``form``, with a much cheaper ``outline``.

    States with equal forms must have equal outlines, so a search for a repeated form needs the
    forms only of states whose outlines are equal.
    """

    form: Callable[[Any], Form]
    outline: Callable[[Any], Hashable]

    def __call__(self, state: Any) -> Form:
        """Return the form of the state."""
        return self.form(state)


def canonical(value: object, treatments: Mapping[Hint, Treatment]) -> Form:
    """Return the canonical form of ``value``, using the given treatment for each sort.

    A sort without a treatment is grouped with its base type if that has one. A treatment of ``str``
    therefore covers all strings that have no more specific treatment.
    """
    flat = _flattened(value)
    row = flat.row
    by_treatment: dict[Hint, list[int]] = {}
    for of_sort, positions in flat.places.items():
        by_treatment.setdefault(_treated_as(of_sort.sort, treatments), []).extend(positions)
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


def _treated_as(sort: Hint, treatments: Mapping[Hint, Treatment]) -> Hint | None:
    while sort is not None and sort not in treatments:
        sort = made_from(sort)
    return sort


def values_of(value: object, sort: Hint) -> tuple[Any, ...]:
    """Return the distinct values of a sort in ``value``, in order of first occurrence."""
    flat = _last_flattened(value)
    return tuple(dict.fromkeys([flat.row[place] for place in flat.places.get(_of_sort(sort), ())]))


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


class _OfSort:
    """Marks a leaf that has a ``sort``. Unlike an annotation, it is cheap to hash."""

    def __init__(self, sort: Hint) -> None:
        self.sort = sort


_of_sort: Callable[[Hint], _OfSort] = cache(_OfSort)


class _Flattening:
    """A value being flattened into ``row``.

    - ``places``: the positions of each sort's values, outside ``repeats``.
    - ``spans``: by id, each object visited so far, with its start and end.
    - ``repeats``: the position of each later occurrence of an object, with the span of the first.
      A stored object is also in many caches, but is traversed and normalized only once.
    """

    def __init__(self) -> None:
        self.row: list[Any] = []
        self.places: defaultdict[_OfSort, list[int]] = defaultdict(list)
        self.spans: dict[int, tuple[Any, int, int]] = {}
        self.repeats: list[tuple[int, int, int]] = []


_Walk = Callable[[Any, _Flattening], None]


class _Steps(dict[type, _Walk | _OfSort | None]):
    """By class, how to flatten a value with the annotation ``hint``. None is for a plain leaf."""

    def __init__(self, hint: Hint) -> None:
        self.hint = hint

    def __missing__(self, kind: type) -> _Walk | _OfSort | None:
        step = self[kind] = _compiled(kind, self.hint)
        return step


_steps_as: Callable[[Hint], _Steps] = cache(_Steps)


def _flattened(value: object) -> _Flattening:
    flat = _Flattening()
    _append((_steps_as(Any),), (value,), flat)
    return flat


_last_flattened = once(_flattened)


def _append(steps: Iterable[_Steps], values: Iterable[Any], flat: _Flattening) -> None:
    """Flatten each value with the steps for its annotation. ``steps`` may be endless."""
    row = flat.row
    for by_class, value in zip(steps, values):  # noqa: B905  (a keyword slows down the call)
        step = by_class[type(value)]
        if step is None:
            row.append(value)
        elif isinstance(step, _OfSort):
            flat.places[step].append(len(row))
            row.append(value)
        else:
            step(value, flat)


def _compiled(kind: type, hint: Hint) -> _Walk | _OfSort | None:
    match structure(kind, hint):
        case Leaf(sort):
            return None if sort is None else _of_sort(sort)
        case Fields(of, _):
            return _walk_of_fields(kind, of)
        case Items(each, _):
            return _walk_of_items(_steps_as(each))
        case Places(of):
            return _walk_of_places(tuple(map(_steps_as, of)))
        case Pairs(keys, values):
            return _walk_of_pairs((_steps_as(keys), _steps_as(values)))


def _walk_of_fields(kind: type, fields: tuple[tuple[str, Hint], ...]) -> _Walk:
    names, hints = [name for name, _ in fields], [hint for _, hint in fields]
    read = attrgetter(*names) if len(names) > 1 else lambda it: [getattr(it, n) for n in names]
    is_told = any(isinstance(hint, Told) for hint in hints)
    fixed = () if is_told else tuple(map(_steps_as, hints))
    is_generic = bool(getattr(kind, "__parameters__", ()))  # its sorts depend on where it occurs

    def walk(value: Any, flat: _Flattening) -> None:
        row = flat.row
        start, first = len(row), flat.spans.get(id(value))
        if first is not None:
            flat.repeats.append((start, first[1], first[2]))
            row += row[first[1] : first[2]]
            return
        row.append(kind)
        _append(_steps_for(value, hints) if is_told else fixed, read(value), flat)
        if not is_generic:
            flat.spans[id(value)] = value, start, len(row)

    return walk


def _steps_for(value: Any, hints: list[Hint]) -> list[_Steps]:
    return [_steps_as(hint.by(value) if isinstance(hint, Told) else hint) for hint in hints]


def _walk_of_items(item: _Steps) -> _Walk:
    steps = repeat(item)

    def walk(value: Any, flat: _Flattening) -> None:
        flat.row.append(len(value))
        if value:
            _append(steps, value, flat)

    return walk


def _walk_of_places(items: tuple[_Steps, ...]) -> _Walk:
    def walk(value: Any, flat: _Flattening) -> None:
        if len(value) != len(items):
            raise ValueError(f"{value!r:.60} is annotated as a tuple of {len(items)} items")
        flat.row.append(len(value))
        _append(items, value, flat)

    return walk


def _walk_of_pairs(key_and_item: tuple[_Steps, _Steps]) -> _Walk:
    def walk(value: Any, flat: _Flattening) -> None:
        flat.row.append(len(value))
        if value:
            _append(cycle(key_and_item), chain.from_iterable(value.items()), flat)

    return walk
