"""Stable digests of model values, equal on every machine, run and Python version.

``hash()`` depends on the hash seed and the build, so traces and pinned states use this instead.
A value is encoded in a canonical, unambiguous byte form (type tag, length, content) and hashed
with BLAKE2b. The encoding omits:

- fields marked ``metadata={"digest": False}``, such as caches;
- fields that have their default, so that adding a field to a class changes no existing digest;
- module paths, so that moving code changes no digest. A class is encoded by its name, and a field
  marked ``metadata={"digest": FUNCTION_NAME}`` holds ``module:function`` and is encoded by the
  function's name.

Classes, fields and functions are encoded by their stored names (``stored_names.py``), so renaming
one changes no digest either.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum
from functools import cache
from hashlib import blake2b
from typing import Any

import attrs

from wavetank.model.frozen_list import FrozenList
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.stored_names import stored_program_name, stored_qualified_name

DIGEST_BYTES = 8

FUNCTION_NAME = "function name"
"""The ``digest`` metadata of a required field that holds ``module:function``."""

_LARGE = 4096
"""Encodings of this many bytes or more are not cached: they change whenever any part does."""

_KEPT_MOST = 50_000
"""The maximum number of cached encodings, about ten megabytes."""


class _Kept(dict[int, tuple[Any, bytes]]):
    """Cached encodings by object identity. Each entry holds its object, so the id stays unique.

    ``function_name``: returns the text to encode for a ``module:function`` field.
    """

    __slots__ = ("function_name",)

    def __init__(self, function_name: Callable[[str], str]) -> None:
        self.function_name = function_name


def digest(value: Any) -> str:
    """Return the digest of ``value`` as 16 hexadecimal digits.

    Raises ``TypeError`` for a type that has no canonical form (floats, dicts, mutable objects).
    Such values are not allowed in the model.
    """
    return _hashed(value, _Kept(stored_program_name))


def digester(function_name: Callable[[str], str] = stored_program_name) -> Callable[[Any], str]:
    """Return a faster :func:`digest` for values that share most parts, like the states of a run.

    It encodes each object only once, so the values must be immutable. ``function_name`` returns
    the text to encode for a ``module:function`` field; format 1 traces included the module.
    """
    kept = _Kept(function_name)

    def digest_of(value: Any) -> str:
        if len(kept) > _KEPT_MOST:
            kept.clear()
        return _hashed(value, kept)

    return digest_of


def _hashed(value: Any, kept: _Kept) -> str:
    return blake2b(_writer(value.__class__)(value, kept), digest_size=DIGEST_BYTES).hexdigest()


@cache
def _writer(kind: Any) -> Callable[[Any, _Kept], bytes]:
    """Return the function that encodes instances of a class."""
    for base, write in _PLAIN.items():
        if issubclass(kind, base):
            return write
    for base, write in _MADE_OF_PARTS.items():
        if issubclass(kind, base):
            return _keeping(write)
    if hasattr(kind, "__attrs_attrs__"):
        return _keeping(_writer_of_fields(kind))
    return _refused


def _keeping(write: Callable[[Any, _Kept], bytes]) -> Callable[[Any, _Kept], bytes]:
    """Wrap an encoder so that it caches its result for each object."""

    def writing(value: Any, kept: _Kept) -> bytes:
        cached = kept.get(id(value))
        if cached is not None:
            return cached[1]
        form = write(value, kept)
        if len(form) < _LARGE:
            kept[id(value)] = value, form
        return form

    return writing


def _constant(value: Any, kept: _Kept) -> bytes:
    return b"N" if value is None else b"T" if value else b"F"


def _member(value: Any, kept: _Kept) -> bytes:
    text = f"{stored_qualified_name(type(value))}.{value.name}".encode()
    return b"E%d:%b" % (len(text), text)


def _number(value: Any, kept: _Kept) -> bytes:
    return b"I%d;" % value


def _text(value: Any, kept: _Kept) -> bytes:
    text = value.encode()
    return b"S%d:%b" % (len(text), text)


def _bytes(value: Any, kept: _Kept) -> bytes:
    return b"B%d:%b" % (len(value), value)


def _class(value: Any, kept: _Kept) -> bytes:
    return b"K%b;" % stored_qualified_name(value).encode()


def _sequence(value: Any, kept: _Kept) -> bytes:
    return b"(%d:" % len(value) + b"".join([_writer(item.__class__)(item, kept) for item in value])


def _set(value: Any, kept: _Kept) -> bytes:
    digests = sorted([_hashed(item, kept) for item in value])
    return b"{%d:%b" % (len(value), "".join(digests).encode())


def _mapping(value: Any, kept: _Kept) -> bytes:
    inside = [_writer(part.__class__)(part, kept) for item in value.items() for part in item]
    return b"M%d:" % len(value) + b"".join(inside)


_PLAIN = {
    type(None): _constant,
    bool: _constant,
    Enum: _member,
    int: _number,
    str: _text,
    bytes: _bytes,
    type: _class,
}
_MADE_OF_PARTS = {
    tuple: _sequence,
    FrozenList: _sequence,
    frozenset: _set,
    FrozenMap: _mapping,
}


def _writer_of_fields(kind: Any) -> Callable[[Any, _Kept], bytes]:
    """Return the encoder of an attrs class.

    It writes the class name, the required fields in order, and then the name and value of each
    optional field that differs from its default.
    """
    fields = [f for f in attrs.fields(kind) if f.metadata.get("digest", True)]
    required = [f for f in fields if f.default is attrs.NOTHING]
    given = [f.name for f in required]
    functions = [at for at, f in enumerate(required) if f.metadata.get("digest") == FUNCTION_NAME]
    others = [
        (f.name, f.default, b"LS%d:%b" % (len(f.name.encode()), f.name.encode()))
        for f in fields
        if f.default is not attrs.NOTHING
    ]
    name = stored_qualified_name(kind).encode()
    begin = b"C%d:%b" % (len(name), name)

    def write(value: Any, kept: _Kept) -> bytes:
        parts = [getattr(value, name) for name in given]
        for at in functions:
            parts[at] = kept.function_name(parts[at])
        form = begin + b"".join([_writer(part.__class__)(part, kept) for part in parts])
        for name, default, label in others:
            part = getattr(value, name)
            if part is not default and part != default:
                form += label + _writer(part.__class__)(part, kept)
        return form

    return write


def _refused(value: Any, kept: _Kept) -> bytes:
    raise TypeError(
        f"cannot hash a {type(value).__qualname__} in a model state: {value!r}; use an immutable "
        "type such as a frozen attrs class, a tuple or a FrozenMap"
    )
