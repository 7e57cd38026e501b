"""Says where a field belongs that a kind has, but not in the place where it is written."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache

from attrs import evolve

from wavetank.manifests.located_yaml import LocatedValue
from wavetank.model.api.causes import Cause, UnknownFieldCause
from wavetank.model.api.schema import openapi

_NOT_SEARCHED = ("status", "ephemeralContainers", "managedFields", "openAPIV3Schema")
"""Fields that no manifest sets, and the one whose type contains itself."""

FieldPath = tuple[str, ...]
"""Field names from the top of an object. That of a list ends in ``[]``."""


def with_place_of_field(cause: Cause, item: LocatedValue, struct: str) -> Cause:
    """Return the error of an unknown field with the nearest place that accepts it and its value.

    No place is named if equally near ones have different types, as is common for ``port``.
    """
    if not isinstance(cause, UnknownFieldCause):
        return cause
    *parent, name = re.sub(r"\[\d+]", "[]", cause.field).split(".")
    field = {name: item.find(cause.field)[0].plain()}
    structs = dict(_structs_in(struct))
    distances = {
        path: _distance(tuple(parent), path)
        for path, each in structs.items()
        if not any(openapi.validate_against_openapi(field, each, strict=False))
    }
    nearest = [path for path, distance in distances.items() if distance == min(distances.values())]
    if tuple(parent) not in structs or len({structs[path] for path in nearest}) != 1:
        return cause
    places = " or ".join(".".join(path) or "top level" for path in nearest)
    hint = f"belongs in the {item.get('kind')}'s {places}"
    if any(name.lower() in each.lower() for each in cause.near):  # configMap for configMapRef
        return evolve(cause, message=f"{cause.message} If not, it {hint}")
    return evolve(cause, message=f"unknown field; it {hint}")


def _distance(start: FieldPath, end: FieldPath) -> int:
    """Count the levels up from one struct, and then down to another."""
    if start and start[:1] == end[:1]:
        return _distance(start[1:], end[1:])
    return len(start) + len(end)


@cache
def _structs_in(struct: str) -> tuple[tuple[FieldPath, str], ...]:
    def walk(path: FieldPath, name: str) -> Iterator[tuple[FieldPath, str]]:
        yield path, name
        for key, field in openapi.struct_fields(name).items():
            inner = field.type.removeprefix("[]")
            is_struct = "/" in inner and not inner.startswith("{}")
            if is_struct and key not in _NOT_SEARCHED:
                yield from walk((*path, key if inner == field.type else f"{key}[]"), inner)

    return tuple(walk((), struct))
