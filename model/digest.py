"""Stable digests of model values, equal on every machine, run and Python version.

``hash()`` depends on the hash seed and the build, so traces and pinned states use this instead.
A value is encoded in a canonical, unambiguous byte form (type tag, length, content) and hashed
with BLAKE2b. The encoding omits:

- fields marked ``metadata={"digest": False}``, such as caches;
- fields that have their default, so that adding a field to a class changes no existing digest;
- module paths, so that moving code changes no digest. A class is encoded by its name, and a field
  marked ``metadata={"digest": DIGEST_AS_FUNCTION_NAME}`` holds ``module:function`` and is encoded
  by the function's name.

Classes, fields and functions are encoded by their stored names (``stored_names.py``), so renaming
one changes no digest either.

A *tree digest* begins with ``TREE_PREFIX``. It replaces each long encoding by its hash, as a Merkle
tree does, so that the digest of the next state hashes only what has changed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from enum import Enum
from functools import cache
from hashlib import blake2b
from itertools import chain
from typing import Any

import attrs

from wavetank.model.chunks import MAX_UNCHUNKED_SIZE
from wavetank.model.frozen_list import FrozenList
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.stored_names import (
    stored_attribute,
    stored_default,
    stored_field_name,
    stored_program_name,
    stored_qualified_name,
)

DIGEST_BYTES = 8

DIGEST_AS_FUNCTION_NAME = "function name"
"""The ``digest`` metadata of a required field that holds ``module:function``."""

TREE_PREFIX = "tree:"

_TREE_NODE_BYTES = 256
"""A tree digest hashes encodings of this many bytes or more. Stored digests depend on the value."""

_CACHE_CUTOFF_BYTES = 4096
"""Encodings of this many bytes or more stay in parts, so that no enclosing value copies them."""

_MAX_CACHED = 50_000
"""The maximum number of cached encodings beyond twice those of one value: about ten megabytes."""

_MAX_CACHED_PARTS = 500_000
"""The same limit for the parts of the long ones among them. Most parts are shared."""

_Encoding = bytes | list["_Encoding"]
"""A value's bytes, or their parts in order."""


class _EncodingCache(dict[int, tuple[Any, _Encoding]]):
    """Cached encodings by object identity. Each entry holds its object, so the id stays unique.

    ``function_name``: returns the text to encode for a ``module:function`` field.
    """

    __slots__ = ("function_name", "part_count")

    def __init__(self, function_name: Callable[[str], str]) -> None:
        self.function_name = function_name
        self.part_count = 0

    def join(self, parts: list[Any]) -> _Encoding:
        """Return the concatenation of encodings."""
        if list not in map(type, parts) and len(joined := b"".join(parts)) < _CACHE_CUTOFF_BYTES:
            return joined
        self.part_count += len(parts)
        return parts

    concatenate = join


class _TreeEncodingCache(_EncodingCache):
    """The encodings of a tree digest."""

    __slots__ = ()

    def join(self, parts: list[Any]) -> _Encoding:
        """Return the encoding of a value that has these parts: their hash, if they are long."""
        joined = b"".join(parts)
        if len(joined) < _TREE_NODE_BYTES:
            return joined
        return b"H" + blake2b(joined, digest_size=DIGEST_BYTES).digest()

    def concatenate(self, parts: list[Any]) -> _Encoding:
        """Return the encoding of a segment. It has no hash: equal values differ in segments."""
        return b"".join(parts)


def digest(value: Any) -> str:
    """Return the digest of ``value`` as 16 hexadecimal digits.

    Raises ``TypeError`` for a type that has no canonical form (floats, dicts, mutable objects).
    Such values are not allowed in the model.
    """
    return _hash_value(value, _EncodingCache(stored_program_name))


def make_caching_digest(
    function_name: Callable[[str], str] = stored_program_name, *, as_tree: bool = False
) -> Callable[[Any], str]:
    """Return a faster :func:`digest` for values that share most parts, like the states of a run.

    It encodes each object only once, so the values must be immutable. ``function_name`` returns
    the text to encode for a ``module:function`` field; format 1 traces included the module.
    """
    encodings = (_TreeEncodingCache if as_tree else _EncodingCache)(function_name)
    prefix = TREE_PREFIX if as_tree else ""
    max_cached = max_parts = 0

    def digest_of(value: Any) -> str:
        nonlocal max_cached, max_parts
        if len(encodings) > max_cached or encodings.part_count > max_parts:
            encodings.clear()
            encodings.part_count = 0
        is_first = not encodings
        hashed = _hash_value(value, encodings)
        if is_first:  # under fixed limits, a large value would empty the cache in every call
            max_cached = _MAX_CACHED + 2 * len(encodings)
            max_parts = _MAX_CACHED_PARTS + 2 * encodings.part_count
        return prefix + hashed

    return digest_of


def _hash_value(value: Any, encodings: _EncodingCache) -> str:
    hashed = blake2b(digest_size=DIGEST_BYTES)
    _write_parts([_encoder_for(value.__class__)(value, encodings)], hashed.update)
    return hashed.hexdigest()


def _write_parts(parts: list[Any], write: Callable[[bytes], None]) -> None:
    for part in parts:
        if type(part) is list:
            _write_parts(part, write)
        else:
            write(part)


@cache
def _encoder_for(kind: Any) -> Callable[[Any, _EncodingCache], _Encoding]:
    """Return the function that encodes instances of a class."""
    for base, encode in _ENCODERS.items():
        if issubclass(kind, base):
            return encode
    if hasattr(kind, "__attrs_attrs__"):
        return _caching_encoder(_attrs_encoder(kind))
    return _reject_unencodable


def _caching_encoder(
    encode: Callable[[Any, _EncodingCache], _Encoding],
) -> Callable[[Any, _EncodingCache], _Encoding]:
    """Wrap an encoder so that it caches its result for each object."""

    def encode_cached(value: Any, encodings: _EncodingCache) -> _Encoding:
        cached = encodings.get(id(value))
        if cached is not None:
            return cached[1]
        encoded = encode(value, encodings)
        encodings[id(value)] = value, encoded
        return encoded

    return encode_cached


def _encode_none_or_bool(value: Any, encodings: _EncodingCache) -> bytes:
    return b"N" if value is None else b"T" if value else b"F"


def _encode_enum(value: Any, encodings: _EncodingCache) -> bytes:
    text = f"{stored_qualified_name(type(value))}.{value.name}".encode()
    return b"E%d:%b" % (len(text), text)


def _encode_int(value: Any, encodings: _EncodingCache) -> bytes:
    return b"I%d;" % value


def _encode_str(value: Any, encodings: _EncodingCache) -> bytes:
    text = value.encode()
    return b"S%d:%b" % (len(text), text)


def _encode_bytes(value: Any, encodings: _EncodingCache) -> bytes:
    return b"B%d:%b" % (len(value), value)


def _encode_class(value: Any, encodings: _EncodingCache) -> bytes:
    return b"K%b;" % stored_qualified_name(value).encode()


@_caching_encoder
def _encode_sequence(value: Any, encodings: _EncodingCache) -> _Encoding:
    return encodings.join([b"(%d:" % len(value), *_encode_contents(value, encodings)])


@_caching_encoder
def _encode_set(value: Any, encodings: _EncodingCache) -> bytes:
    digests = sorted([_hash_value(item, encodings) for item in value])
    return b"{%d:%b" % (len(value), "".join(digests).encode())


@_caching_encoder
def _encode_mapping(value: Any, encodings: _EncodingCache) -> _Encoding:
    return encodings.join([b"M%d:" % len(value), *_encode_contents(value, encodings)])


def _encode_contents(value: Any, encodings: _EncodingCache) -> list[_Encoding]:
    """Return the encodings of a collection's items, or those of its segments if it is large."""
    if len(value) <= MAX_UNCHUNKED_SIZE or isinstance(value, tuple):
        return _encode_items(value, encodings)
    parts = []
    for segment in value.segments():
        key = -id(segment)  # the same tuple may be a value too, which has another encoding
        if key not in encodings:
            encodings[key] = segment, encodings.concatenate(_encode_items(segment, encodings))
        parts.append(encodings[key][1])
    return parts


def _encode_items(value: Any, encodings: _EncodingCache) -> list[_Encoding]:
    items: Iterable[Any] = chain.from_iterable(value.items()) if isinstance(value, dict) else value
    return [_encoder_for(item.__class__)(item, encodings) for item in items]


_ENCODERS: dict[type, Callable[[Any, _EncodingCache], _Encoding]] = {
    type(None): _encode_none_or_bool,
    bool: _encode_none_or_bool,
    Enum: _encode_enum,
    int: _encode_int,
    str: _encode_str,
    bytes: _encode_bytes,
    type: _encode_class,
    tuple: _encode_sequence,
    FrozenList: _encode_sequence,
    frozenset: _encode_set,
    FrozenMap: _encode_mapping,
}


def _digested_fields(kind: Any) -> list[Any]:
    """Return the fields to encode, in order. ``digest_after`` keeps the place of a moved field."""
    fields = [f for f in attrs.fields(kind) if f.metadata.get("digest", True)]
    places = {f.alias: place for place, f in enumerate(fields)}

    def place_of(field: Any) -> tuple[int, bool]:
        after = field.metadata.get("digest_after")
        return places[after or field.alias], bool(after)

    return sorted(fields, key=place_of)


def _attrs_encoder(kind: Any) -> Callable[[Any, _EncodingCache], _Encoding]:
    """Return the encoder of an attrs class.

    It writes the class name, the required fields in order, and then the name and value of each
    optional field that differs from its default.
    """
    fields = _digested_fields(kind)
    required = [f for f in fields if f.default is attrs.NOTHING]
    required_names = [f.name for f in required]
    function_indexes = [
        index
        for index, f in enumerate(required)
        if f.metadata.get("digest") == DIGEST_AS_FUNCTION_NAME
    ]
    optional = []
    for f in fields:
        if f.default is not attrs.NOTHING:
            key = stored_field_name(kind, f.name).encode()
            optional.append((stored_attribute(f), stored_default(f), b"LS%d:%b" % (len(key), key)))
    name = stored_qualified_name(kind).encode()
    header = b"C%d:%b" % (len(name), name)

    def encode(value: Any, encodings: _EncodingCache) -> _Encoding:
        parts = [getattr(value, name) for name in required_names]
        for index in function_indexes:
            parts[index] = encodings.function_name(parts[index])
        encoded: list[_Encoding] = [header]
        for part in parts:
            encoded.append(_encoder_for(part.__class__)(part, encodings))
        for name, default, label in optional:
            part = getattr(value, name)
            if part is not default and part != default:
                encoded += label, _encoder_for(part.__class__)(part, encodings)
        return encodings.join(encoded)

    return encode


def _reject_unencodable(value: Any, encodings: _EncodingCache) -> bytes:
    raise TypeError(
        f"cannot hash a {type(value).__qualname__} in a model state: {value!r}; use an immutable "
        "type such as a frozen attrs class, a tuple or a FrozenMap"
    )
