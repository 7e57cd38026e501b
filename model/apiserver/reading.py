"""The body of a request: JSON text to data, and data to an object of the kind that is asked for.

Models the decoding of apimachinery's serializers, and ``fieldValidation``. Rules of this file: what
cannot be read raises :class:`Unreadable`, which the server answers; a field that Kubernetes does
not know is dropped, as the real server does, and told where the client wants to hear it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from wavetank.model.api.causes import UNKNOWN
from wavetank.model.api.codec import Undecodable, same_json
from wavetank.model.api.conversion import to_kept
from wavetank.model.api.json_text import json_value, repeated_keys
from wavetank.model.api.objects import decode_object
from wavetank.model.api.quantity import canonical
from wavetank.model.api.schema.omitted import is_written
from wavetank.model.api.schema.openapi import check, struct
from wavetank.model.api.schema.unset import unset
from wavetank.model.api.structural import reading as schemas
from wavetank.model.apiserver.custom import struct_of_row
from wavetank.model.apiserver.routes import Route
from wavetank.model.apiserver.spelling import as_kept
from wavetank.model.evolve import evolve

MOST = 3 * 1024 * 1024
"""Characters of a body (the real limit is 3 MiB)."""


class Unreadable(ValueError):
    """The body is nothing that the server can take; the text says why. ``code``: of the answer."""

    def __init__(self, message: str, code: int = 400) -> None:
        super().__init__(message)
        self.code = code


def parse(text: str) -> Any:
    """JSON data from text. Raises :class:`Unreadable`."""
    if len(text) > MOST:
        raise Unreadable(f"Request entity too large: limit is {MOST}", 413)
    try:
        return json_value(text)
    except ValueError as error:
        raise Unreadable(f"the body is no JSON: {error}") from None


def read_object(
    data: Any, route: Route, unknown: str = "Warn", text: str = ""
) -> tuple[Any, tuple[str, ...]]:
    """The object in the data, and warnings. Raises :class:`Unreadable`.

    ``unknown``: what is done with fields that the kind does not have: Ignore, Warn or Strict;
    ``text``: what the data was read from, if fields that it gives twice count too.
    """
    if not isinstance(data, dict):
        raise Unreadable("expected an object with apiVersion, kind and metadata")
    row = route.row
    head = {"apiVersion": route.api_version, "kind": row.kind}
    data = data | {key: usual for key, usual in head.items() if data.get(key) in (None, "")}
    if data.get("metadata") is None:
        data["metadata"] = {}
    if data["apiVersion"] != route.api_version:
        raise Unreadable(
            f"the API version in the data ({data['apiVersion']}) does not match the expected API "
            f"version ({route.api_version})"
        )
    if data["kind"] != row.kind:
        raise Unreadable(f"expected a {row.kind}, found a {data['kind']}")
    warnings: list[str] = []
    if text:
        warnings += [f'duplicate field "{path}"' for path in repeated_keys(text)]
    unfit = f'{row.kind} in version "{row.version}" cannot be handled as a {row.kind}'
    name = struct_of_row(row, route.api_version)
    strange: tuple[str, ...] = ()
    if row.schema is not None:
        data["metadata"], strange = as_struct(data["metadata"], _METADATA, unfit, "metadata")
        data, more = schemas.read(data, row.schema)
        strange += more
    elif name is not None:
        data, strange = as_struct(data, name, unfit)
    warnings += [f'unknown field "{path}"' for path in strange]
    if warnings and unknown == "Strict":
        raise Unreadable(f"strict decoding error: {', '.join(warnings)}")
    try:
        obj = decode_object(to_kept(data, row.api_version), row=row)
    except Undecodable as error:
        raise Unreadable(f"{unfit}: {error}") from None
    owners = tuple(dict.fromkeys(obj.metadata.owner_references))
    if owners != obj.metadata.owner_references:
        obj = evolve(obj, metadata=evolve(obj.metadata, owner_references=owners))
    return as_kept(obj), tuple(warnings) if unknown == "Warn" else ()


def as_struct(data: Any, name: str, unfit: str, path: str = "") -> tuple[Any, tuple[str, ...]]:
    """What a struct of this name keeps of the data, and the paths of fields that it has not.

    Raises :class:`Unreadable`, which begins with ``unfit``.
    """
    data, strange = _walk(data, name, _said), []
    for cause in check(data, name, path, strict=False):
        if cause.reason != UNKNOWN:
            raise Unreadable(f"{unfit}: {cause.field}: {cause.message}")
        strange.append(cause.field)
    return _walk(data, name, _known) if strange else data, tuple(strange)


_METADATA = "meta/v1/ObjectMeta"
_FOR_NULL = {"string": "", "quantity": "0"}
"""What null is in a list or a map, by type."""

Fields = Callable[[dict[str, Any], str], Iterator[tuple[str, Any]]]


def _walk(data: Any, type: str, fields: Fields) -> Any:
    """The data with those fields of each struct that ``fields`` lets through."""
    inner = type[2:]
    if type.startswith("[]"):
        return [_walk(item, inner, fields) for item in data] if isinstance(data, list) else data
    if data is None:
        return {} if "/" in type else _FOR_NULL.get(type)
    if not isinstance(data, dict):
        return canonical(data) if type == "quantity" else data
    if type.startswith("{}"):
        return {key: _walk(item, inner, fields) for key, item in data.items()}
    if "/" not in type:
        return data
    known = struct(type)
    return {
        key: _walk(value, known[key].type, fields) if key in known else value
        for key, value in fields(data, type)
    }


def _said(data: dict[str, Any], name: str) -> Iterator[tuple[str, Any]]:
    """Fields that Kubernetes would write too, and those that it does not know."""
    known, nothing = struct(name), unset(name)
    for key, value in data.items():
        field = known.get(key)
        if key in nothing and same_json(None if value == [] else value, nothing[key]):
            continue
        if (key, value) == ("managedFields", []):  # which drops them, as one empty entry does
            yield key, [{}]
        elif field is None or is_written(value, name, key, field):
            yield key, value


def _known(data: dict[str, Any], name: str) -> Iterator[tuple[str, Any]]:
    """Fields that the struct has."""
    known = struct(name)
    return ((key, value) for key, value in data.items() if key in known)
