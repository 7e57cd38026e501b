"""The same value with other names: each term, uid or member replaced by another of its sort.

Rules of this file: as in ``model/canonical.py``, what is of which sort is read from the
annotations, and what nothing is said of stays. Where names are in the keys of a map, or in a row
that is a set (``sorts.Ascending``), it is in the order of the new ones.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from functools import partial
from operator import is_
from typing import Any, TypeVar, get_args

from attrs import frozen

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
from wavetank.model.evolve import evolve

T = TypeVar("T")
Change = Callable[[Any], Any]
Renaming = Mapping[Hint, Change]
"""By sort, what each of its values becomes; by attrs class, what its objects do once renamed."""

_KEPT_MOST = 20_000
"""Objects of a class of which it is kept what they have become."""


@frozen
class Symmetry:
    """Things of a world of which none is special, so that a search may exchange them.

    It is a claim, which the search checks. ``name``: what they are, in the plural. ``sort``: the
    annotation that marks their ids; ``str`` for ids that are words within any text, as ``n1`` is in
    ``kubelet-n1``. ``of(start)``: their ids; a tuple for a thing that has several. ``tidy(start)``:
    a renaming that takes away what goes by their names and makes no difference. ``unless``: names
    of actions to which that does make one. ``blurs``: the fields that it changes, by name; nobody's
    own rule or invariant may read them.
    """

    name: str
    sort: Hint
    of: Callable[[Any], Iterable[Hashable]]
    tidy: Callable[[Any], Renaming] = lambda start: {}
    unless: tuple[str, ...] = ()
    blurs: tuple[str, ...] = ()

    def lift(self, get: Change) -> Symmetry:
        """The same for a larger world, out of which ``get`` takes ours."""
        return evolve(
            self, of=lambda start: self.of(get(start)), tidy=lambda start: self.tidy(get(start))
        )


def exchanging(start: Any, exchanges: Iterable[tuple[Symmetry, Mapping[Any, Any]]]) -> Renaming:
    """The renaming by which, of each symmetry, things get the ids of others."""
    renaming: dict[Hint, Change] = {}
    by_sort: dict[Hint, dict[Any, Any]] = {}
    for symmetry, things in exchanges:
        renaming |= symmetry.tidy(start)
        for old, new in things.items():
            pairs = zip(old, new, strict=False) if isinstance(old, tuple) else [(old, new)]
            by_sort.setdefault(symmetry.sort, {}).update(pairs)
    return renaming | {sort: _replacing(sort, names) for sort, names in by_sort.items()}


def _replacing(sort: Hint, names: Mapping[Any, Any]) -> Change:
    if sort is not str:
        return lambda name: names.get(name, name)
    words = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
    return partial(re.compile(rf"\b(?:{words})\b").sub, lambda found: names[found[0]])


def renamed(value: T, renaming: Renaming, hint: Hint = Any) -> T:
    """``value`` with every value of the sorts in ``renaming`` replaced."""
    return Renamer(renaming)(value, hint)


class Renamer:
    """:func:`renamed` for many values that share their parts: each object is renamed once."""

    def __init__(self, renaming: Renaming) -> None:
        self._renaming = renaming
        self._walks: dict[Hint, Change] = {}

    def __call__(self, value: T, hint: Hint = Any) -> T:
        """The value, which stands under this annotation, with other names."""
        made: T = self._walk(hint)(value)
        return made

    def _walk(self, hint: Hint) -> Change:
        by_class: dict[type, Change | None] = {}

        def walk(value: Any) -> Any:
            kind = type(value)
            if kind not in by_class:
                by_class[kind] = self._change(kind, hint)
            change = by_class[kind]
            return value if change is None else change(value)

        return self._walks.setdefault(hint, walk)

    def _change(self, kind: Any, hint: Hint) -> Change | None:
        """What is done to values of a class under an annotation; None for nothing."""
        if kind is frozenset:
            element = self._walk(next(iter(get_args(hint)), Any))
            return lambda value: frozenset(map(element, value))
        match structure(kind, hint):
            case Leaf(sort):
                while sort is not None and sort not in self._renaming:
                    sort = made_from(sort)
                return self._renaming.get(sort)
            case Fields(of, derived):
                return _once(self._of_fields(kind, (*of, *derived)))
            case Items(each, ascending):
                item = self._walk(each)
                order: Change = sorted if ascending else list
                return lambda value: value and _row(value, order(map(item, value)))
            case Places(hints):
                walks = [self._walk(each) for each in hints]
                return lambda value: _row(value, [w(v) for w, v in zip(walks, value, strict=True)])
            case Pairs(keys, values):
                key, held = self._walk(keys), self._walk(values)
                return _once(lambda of: of and kind({key(k): held(v) for k, v in of.items()}))

    def _of_fields(self, kind: type, fields: Sequence[tuple[str, Hint]]) -> Change:
        walks = [(name, of if isinstance(of, Told) else self._walk(of)) for name, of in fields]
        tidy = self._renaming.get(kind)

        def change(value: Any) -> Any:
            changes = {}
            for name, walk in walks:
                now = getattr(value, name)
                then = self(now, walk.by(value)) if isinstance(walk, Told) else walk(now)
                if then is not now:
                    changes[name.lstrip("_")] = then
            value = evolve(value, **changes) if changes else value
            return value if tidy is None else tidy(value)

        return change


def _row(value: Any, items: list[Any]) -> Any:
    return value if all(map(is_, items, value)) else type(value)(items)


def _once(change: Change) -> Change:
    kept: dict[int, tuple[Any, Any]] = {}

    def changing(value: Any) -> Any:
        known = kept.get(id(value))
        if known is None:
            if len(kept) > _KEPT_MOST:
                kept.clear()
            known = kept[id(value)] = value, change(value)
        return known[1]

    return changing
