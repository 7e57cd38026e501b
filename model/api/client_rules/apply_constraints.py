"""Applies ``field_constraints``, and the rules between fields, to an object's structs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any

from wavetank.model.api.causes import (
    DUPLICATE,
    FORBIDDEN,
    INVALID,
    REQUIRED,
    TOO_LONG,
    Cause,
    FeatureGateCause,
    describe_json_value,
    join_field_path,
)
from wavetank.model.api.client_rules import devices, other_kinds, pods
from wavetank.model.api.client_rules.field_constraints import FIELD_CONSTRAINTS
from wavetank.model.api.client_rules.formats import FORMAT_CHECKS
from wavetank.model.api.json_mapping import FrozenJson, UntypedFields, freeze
from wavetank.model.api.kinds import kind_by_name
from wavetank.model.api.label_validation import validate_one_of
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.quantity import parse_quantity
from wavetank.model.api.schema.openapi import struct_fields, struct_name_of
from wavetank.model.api.struct_validation import MISSING_FIELD_MESSAGE
from wavetank.model.api.untyped_fields import string_field
from wavetank.model.frozen_map import FrozenMap

Causes = Iterator[Cause]

CROSS_FIELD_VALIDATORS = {
    **pods.POD_STRUCT_VALIDATORS,
    **devices.DRA_STRUCT_VALIDATORS,
    **other_kinds.OTHER_STRUCT_VALIDATORS,
}
"""The rules between fields, by struct."""

_SKIPPED_STRUCTS = ("meta/v1/ObjectMeta", "apiextensions/v1/CustomResourceValidation")


@cache
def constraints_by_struct() -> Mapping[str, tuple[tuple[str, str], ...]]:
    """Return the entries of the table by struct, each with its ``+Gate``, ``-Gate`` or ""."""
    found: dict[str, tuple[tuple[str, str], ...]] = {}
    group = ""
    for first, *entries in map(str.split, filter(None, FIELD_CONSTRAINTS.splitlines())):
        if first[0] == "[":
            group = first[1:-1] if "/" in first else f"{first[1:-1]}/v1"
            continue
        gate, first = (first, entries.pop(0)) if first[0] in "+-" else ("", first)
        for name in (f"{group}/{each}" for each in first.split(",")):
            found[name] = (*found.get(name, ()), *((gate, each) for each in entries))
    return found


def validate_field_constraints(obj: Any, disabled: frozenset[str]) -> Causes:
    """Validate a defaulted object of a built-in kind. ``disabled``: the gates that are off."""
    row = kind_by_name(obj.kind)
    name = struct_name_of(row.api_version, row.kind) if row.name == row.kind else None
    if name is not None:
        data = encode_object(obj)
        data["metadata"].pop("managedFields", None)
        data.pop("status", None)
        yield from _validate_recursively(pods.with_claim_volumes(freeze(data)), name, "", disabled)


def _validate_recursively(
    value: FrozenJson, type: str, path: str, disabled: frozenset[str]
) -> Causes:
    if type.startswith(("[]", "{}")):
        for key, item in value.items() if type[0] == "{" else enumerate(value):
            yield from _validate_recursively(item, type[2:], f"{path}[{key}]", disabled)
        return
    if not isinstance(value, FrozenMap) or type in _SKIPPED_STRUCTS:
        return
    for gate, entry in constraints_by_struct().get(type, ()):
        if not gate:
            yield from _apply_constraint(value, entry, path)
        elif (gate[1:] in disabled) == (gate[0] == "-"):
            note = f" (the feature gate {gate[1:]} is {'off' if gate[0] == '-' else 'on'})"
            yield from (
                FeatureGateCause(c.field, c.reason, c.message + note)
                for c in _apply_constraint(value, entry, path)
            )
    if type in CROSS_FIELD_VALIDATORS:
        yield from CROSS_FIELD_VALIDATORS[type](value, path)
    fields = struct_fields(type)
    for key, item in value.items():
        if item is not None and key in fields and "/" in fields[key].type:
            yield from _validate_recursively(
                item, fields[key].type, join_field_path(path, key), disabled
            )


def _apply_constraint(value: UntypedFields, entry: str, path: str) -> Causes:
    if entry[0] in "=?":
        keys = entry[1:].split("|")
        given = sum(value.get(key) is not None for key in keys)
        if given > 1 or (not given and entry[0] == "="):
            what = f"expected {'exactly' if entry[0] == '=' else 'at most'} one of"
            yield Cause(path, INVALID if given else REQUIRED, f"{what} {', '.join(keys)}")
        return
    field, _, checks = entry.partition(":")
    key, dot, below = field.partition(".")
    found, at = value.get(key), join_field_path(path, key)
    if dot:
        for item, place in _items_with_paths(found, at):
            yield from _apply_constraint(item, f"{below}:{checks}", place)
    elif checks[0] == "!" and found in (None, "", ()):
        yield Cause(at, REQUIRED, MISSING_FIELD_MESSAGE)
    elif found is not None:
        for check in checks.split(","):
            yield from _apply_field_check(found, check, at)


def _items_with_paths(value: FrozenJson, path: str) -> Iterator[tuple[Any, str]]:
    """Yield the items of a list, or any other value that is set, each with its path."""
    if isinstance(value, tuple):
        yield from ((item, f"{path}[{number}]") for number, item in enumerate(value))
    elif value is not None:
        yield value, path


def _apply_field_check(value: FrozenJson, check: str, path: str) -> Causes:
    if check == "no":
        yield Cause(path, FORBIDDEN, "may not be set")
    elif check == "alone":
        if "*" in value and value[1:]:
            yield Cause(path, INVALID, "if '*' is present, it must be the only item")
    elif check.startswith("<="):
        if len(value) > int(check[2:]):
            unit = "characters" if isinstance(value, str) else "items"
            yield Cause(path, TOO_LONG, f"must have at most {check[2:]} {unit}")
    elif check.startswith("unique"):
        key, seen = check.partition("=")[2], set()
        for item, at in _items_with_paths(value, path):
            each = string_field(item, key) if key else item
            if each in seen:
                what = describe_json_value(each) if isinstance(each, str) else "the item"
                yield Cause(
                    join_field_path(at, key).rstrip("."), DUPLICATE, f"{what} is given twice"
                )
            seen.add(each)
    elif check != "!":
        for item, at in _items_with_paths(value, path):
            yield from _apply_value_check(item, check, at)


def _apply_value_check(value: FrozenJson, check: str, path: str) -> Causes:
    if "|" in check:
        yield from validate_one_of(value, tuple(filter(None, check.split("|"))), path)
    elif ".." in check:
        least, _, most = check.partition("..")
        number = value if isinstance(value, int) else parse_quantity(str(value))
        if number < int(least) or (most and number > int(most)):
            expected = f"{least} to {most}" if most else f"at least {least}"
            yield Cause(path, INVALID, f"expected {expected}, found {value}")
    elif (why := FORMAT_CHECKS[check](value)) is not None:
        yield Cause(
            path, INVALID, f"{describe_json_value(value)}: {why}" if isinstance(value, str) else why
        )
