"""API objects to JSON data and back, by the annotations of their classes; nothing is lost.

Rules of this file: one codec for all kinds. ``decode`` raises :class:`Undecodable` with the path,
Kubernetes' reason and what would be right; it looks at shapes only (whether a field is known, in
range or required is for ``schema`` and ``validation``). ``encode(decode(data)) == data`` for all
data that decodes, and ``decode(encode(obj)) == obj`` for all objects. Where a field was changed
after decoding, the way it was once spelled (in ``rest``) is passed over.
"""

from __future__ import annotations

import types
import typing
from collections.abc import Callable, Hashable, Iterator, Mapping
from functools import cache
from operator import is_
from typing import Any, TypeVar

import attrs
from attrs import frozen

from wavetank.model.annotated import without_sort
from wavetank.model.api.causes import INVALID, REQUIRED, TYPE_INVALID, join, words
from wavetank.model.api.quantity import NotAQuantity, canonical, format_amount, parse_amount
from wavetank.model.api.times import format_time, parse_time
from wavetank.model.api.wire import (
    ABSENT,
    NOTHING,
    Mark,
    Rest,
    Wire,
    camel,
    freeze,
    implied_by,
    thaw,
    wire_of,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap

T = TypeVar("T")


class Undecodable(ValueError):
    """The data is no object of the class.

    ``path``: of the field (``spec.containers[0].name``). ``reason``: Kubernetes' name for it.
    ``message``: what is wrong and what would be right.
    """

    def __init__(self, path: str, reason: str, message: str) -> None:
        super().__init__(f"{path}: {message}" if path else message)
        self.path, self.reason, self.message = path, reason, message


Decode = Callable[[Any, str], Any]
Encode = Callable[[Any, bool], Any]


@frozen
class Slot:
    """One field of a class: ``name`` in Python, ``key`` in JSON, how it is read and written.

    ``absent``: what absence means (``attrs.NOTHING``: it has to be there). ``written``: whether it
    is written although it has that value. ``plain``: its value carries no ``rest`` of its own, so
    how it was spelled is kept in that of the object around it. ``filled``: see ``Wire``.
    ``decode``, ``encode``: from JSON and to it.
    """

    name: str
    key: str
    decode: Decode
    encode: Encode
    absent: Any
    written: bool
    plain: bool
    filled: bool


@cache
def layout(cls: Hashable) -> tuple[Slot, ...]:
    """The fields of a class, without ``rest``."""
    assert isinstance(cls, type)
    hints = typing.get_type_hints(cls)
    slots = []
    for attribute in attrs.fields(cls):
        if attribute.name == "rest":
            continue
        how = wire_of(attribute)
        decode, encode, plain = _ways(hints[attribute.name], how)
        absent = _default(attribute) if how.absent is Mark.DEFAULT else how.absent
        implied = how.absent is Mark.DEFAULT and not _is_empty(absent)
        written = implied if how.written is None else how.written
        slots.append(
            Slot(
                attribute.name,
                how.key or camel(attribute.name),
                decode,
                encode,
                absent,
                written,
                plain,
                how.filled,
            )
        )
    return tuple(slots)


def _default(attribute: attrs.Attribute[Any]) -> Any:
    factory = getattr(attribute.default, "factory", None)
    return attribute.default if factory is None else factory()


def _is_empty(value: Any) -> bool:
    return value is attrs.NOTHING or value is None or (not attrs.has(type(value)) and not value)


# -- reading ------------------------------------------------------------------------------------


def decode(cls: type[T], data: Any, path: str = "") -> T:
    """An object of the class from JSON data. Raises :class:`Undecodable`."""
    if not isinstance(data, dict):
        raise Undecodable(path, TYPE_INVALID, f"expected an object, found {words(data)}")
    of: Any = cls
    values: dict[str, Any] = {}
    rest: dict[str, Any] = {}
    known = set()
    for slot in layout(of):
        known.add(slot.key)
        given = data.get(slot.key, ABSENT)
        if given is ABSENT or given is None:
            if slot.absent is attrs.NOTHING:
                raise Undecodable(join(path, slot.key), REQUIRED, "the field is missing")
            values[slot.name] = slot.absent
            if given is None or slot.written:
                rest[slot.key] = given
            continue
        value = values[slot.name] = slot.decode(given, join(path, slot.key))
        spelled_out = value == slot.absent and not slot.written
        if spelled_out or (slot.plain and not same_json(slot.encode(value, False), given)):
            rest[slot.key] = freeze(given)
    rest.update((key, freeze(item)) for key, item in data.items() if key not in known)
    made: T = of(**values, rest=FrozenMap(rest) if rest else NOTHING)
    for key, item in implied_by(made).items():
        if key not in rest:
            rest[key] = ABSENT
        elif rest[key] == item and type(rest[key]) is type(item):
            del rest[key]
    if rest == dict(made.rest):  # type: ignore[attr-defined]
        return made
    again: T = of(**values, rest=FrozenMap(rest) if rest else NOTHING)
    return again


def same_json(left: Any, right: Any) -> bool:
    """Equal as JSON: 1, 1.0 and true are three values."""
    if type(left) is not type(right):
        return False
    if isinstance(left, dict):
        return left.keys() == right.keys() and all(same_json(left[key], right[key]) for key in left)
    if isinstance(left, list):
        return len(left) == len(right) and all(map(same_json, left, right))
    return bool(left == right)


# -- writing ------------------------------------------------------------------------------------


def encode(value: Any, terse: bool = False) -> dict[str, Any]:
    """The JSON data of an object.

    ``terse``: what is by default is left out; :func:`filled` then brings it back.
    """
    out: dict[str, Any] = {}
    if not terse:
        out.update((key, thaw(item)) for key, item in implied_by(value).items())
    rest: Rest = value.rest
    known = set()
    for slot in layout(value.__class__):
        known.add(slot.key)
        has = getattr(value, slot.name)
        if slot.key in rest and _still_means(slot, rest[slot.key], has):
            if rest[slot.key] is not ABSENT:
                out[slot.key] = thaw(rest[slot.key])
        elif (slot.written and not (terse and slot.filled)) or has != slot.absent:
            out[slot.key] = slot.encode(has, terse)
    for key, item in rest.items():
        if key in known:
            continue
        if item is ABSENT:
            out.pop(key, None)
        else:
            out[key] = thaw(item)
    return out


def _still_means(slot: Slot, said: Any, value: Any) -> bool:
    """Whether what the JSON once said of the field is what it holds now."""
    if said is ABSENT or said is None:
        return bool(value == slot.absent)
    return bool(slot.decode(thaw(said), slot.key) == value)


@cache
def _inside(of: Hashable) -> tuple[str, ...]:
    """The names of the fields of a class whose values carry a ``rest`` of their own."""
    return tuple(slot.name for slot in layout(of) if not slot.plain)


def filled(value: Any) -> Any:
    """The object with nothing left out and nothing null: its defaults are written from now on.

    How a field was once spelled that has changed since is forgotten.
    """
    if isinstance(value, tuple):
        items = tuple(map(filled, value))
        return value if all(map(is_, items, value)) else items
    if value is None:
        return value
    changes: dict[str, Any] = {}
    for name in _inside(value.__class__):
        was = getattr(value, name)
        if was and (now := filled(was)) is not was:
            changes[name] = now
    if value.rest:
        kept = _still_said(value)
        if kept != dict(value.rest):
            changes["rest"] = FrozenMap(kept) if kept else NOTHING
    return evolve(value, **changes) if changes else value


def _still_said(value: Any) -> dict[str, Any]:
    """Of an object's ``rest`` what is to be written again once its defaults are filled in."""
    kept = dict(value.rest)
    for key, item in value.rest.items():
        if item is ABSENT or item is None:
            del kept[key]
    for slot in layout(value.__class__):
        said = value.rest.get(slot.key, ABSENT)
        if not slot.filled and slot.key in value.rest:
            kept[slot.key] = said
        if slot.key in kept and not _still_means(slot, said, getattr(value, slot.name)):
            del kept[slot.key]
        elif slot.encode is _amounts and kept.get(slot.key):
            spelled = {name: canonical(amount) for name, amount in thaw(said).items()}
            kept[slot.key] = FrozenMap(spelled)
            if spelled == _amounts(getattr(value, slot.name), False):
                del kept[slot.key]
    return kept


# -- the ways of each annotation ----------------------------------------------------------------


def _ways(hint: Any, how: Wire) -> tuple[Decode, Encode, bool]:
    """(reader, writer, whether the value carries no ``rest``) of an annotation."""
    if how.format:
        return (*_FORMATS[how.format], True)
    hint = without_sort(hint)
    origin, inner = typing.get_origin(hint), typing.get_args(hint)
    if origin in (typing.Union, types.UnionType):
        some = [without_sort(each) for each in inner if each is not type(None)]
        if len(some) == 1:
            return _ways(some[0], how)
        return _scalar(*some), _as_it_is, True
    if origin is tuple:
        read, write, plain = _ways(inner[0], Wire())
        return _list(read), lambda value, terse: [write(item, terse) for item in value], plain
    if origin is FrozenMap:
        read, write, plain = _ways(inner[1], Wire())
        return (
            _map(read),
            lambda value, terse: {k: write(v, terse) for k, v in value.items()},
            plain,
        )
    if hint is Any:
        return (lambda data, path: freeze(data)), lambda value, terse: thaw(value), True
    if attrs.has(hint):
        return (lambda data, path: decode(hint, data, path)), encode, False
    return _scalar(hint), _as_it_is, True


def _as_it_is(value: Any, terse: bool) -> Any:
    return value


_NAMES = {str: "a string", int: "a whole number", bool: "true or false"}


def _scalar(*kinds: Any) -> Decode:
    names = " or ".join(_NAMES[kind] for kind in kinds)

    def read(data: Any, path: str) -> Any:
        if type(data) not in kinds:
            hint = "; quote it" if kinds == (str,) and isinstance(data, int | float) else ""
            raise Undecodable(path, TYPE_INVALID, f"expected {names}, found {words(data)}{hint}")
        return data

    return read


def _list(read: Decode) -> Decode:
    def read_list(data: Any, path: str) -> tuple[Any, ...]:
        if not isinstance(data, list):
            raise Undecodable(path, TYPE_INVALID, f"expected a list, found {words(data)}")
        return tuple(read(item, f"{path}[{i}]") for i, item in enumerate(data))

    return read_list


def _map(read: Decode) -> Decode:
    def read_map(data: Any, path: str) -> FrozenMap[str, Any]:
        if not isinstance(data, dict):
            raise Undecodable(path, TYPE_INVALID, f"expected an object, found {words(data)}")
        return FrozenMap({key: read(item, join(path, key)) for key, item in data.items()})

    return read_map


def _time(data: Any, path: str) -> int:
    seconds = parse_time(data) if isinstance(data, str) else None
    if seconds is None:
        raise Undecodable(
            path, INVALID, f"expected a time like 2026-11-28T13:00:00Z, found {words(data)}"
        )
    return seconds


def _quantities(data: Any, path: str) -> FrozenMap[str, int]:
    if not isinstance(data, dict):
        raise Undecodable(path, TYPE_INVALID, f"expected an object, found {words(data)}")
    found = {}
    for name, amount in data.items():
        at = join(path, name)
        if type(amount) not in (int, float, str):
            what = f"expected a quantity like 500m or 1Gi, found {words(amount)}"
            raise Undecodable(at, TYPE_INVALID, what)
        try:
            found[name] = parse_amount(name, str(amount))
        except NotAQuantity as error:
            raise Undecodable(at, INVALID, str(error)) from None
    return FrozenMap(found)


def _amounts(value: FrozenMap[str, int], terse: bool) -> dict[str, str]:
    return {name: canonical(format_amount(name, amount)) for name, amount in value.items()}


_FORMATS: Mapping[str, tuple[Decode, Encode]] = {
    "time": (_time, lambda value, terse: format_time(value)),
    "micro_time": (_time, lambda value, terse: format_time(value, micro=True)),
    "times": (_map(_time), lambda value, terse: {k: format_time(at) for k, at in value.items()}),
    "quantities": (_quantities, _amounts),
}


def unread(value: Any, path: str = "") -> Iterator[str]:
    """The paths of the fields that the object carries and the model does not read."""
    if isinstance(value, tuple):
        for item in value:
            yield from unread(item, path)
    if not attrs.has(type(value)) or not hasattr(value, "rest"):
        return
    slots = layout(value.__class__)
    known = {slot.key for slot in slots}
    for key, item in value.rest.items():
        if key not in known and item is not ABSENT:
            yield join(path, key)
    for slot in slots:
        if not slot.plain:
            yield from unread(getattr(value, slot.name), join(path, slot.key))
