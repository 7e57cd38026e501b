"""Custom resources at the API server: what their definition makes of them, and refuses.

Models ``customresource/strategy.go`` of apiextensions-apiserver. Rules of this file: the definition
comes with the terms of a request (``Terms.row``); without one an object is taken as it is.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.carried import within
from wavetank.model.api.causes import INVALID, Cause, words
from wavetank.model.api.custom import CustomResource, CustomResourceDefinition
from wavetank.model.api.kind import Kind
from wavetank.model.api.kinds import defined_kinds
from wavetank.model.api.objects import decode_object, encode_object
from wavetank.model.api.schema.openapi import struct_of
from wavetank.model.api.schema.shapes import Schema as MergeSchema
from wavetank.model.api.structural.checking import BLOCKING, check
from wavetank.model.api.structural.reading import completed_as, read
from wavetank.model.api.structural.rules import NOWHERE, broken, unlooked
from wavetank.model.api.structural.schema import PRESERVES, Schema
from wavetank.model.api.wire import ABSENT, freeze
from wavetank.model.apiserver.asks import Part, SomeFromCache
from wavetank.model.apiserver.terms import Terms
from wavetank.model.evolve import evolve

NOT_CHECKED = (
    "some validation rules were not checked because the object was invalid; correct the existing "
    "errors to complete validation"
)


def struct_of_row(row: Kind, api_version: str = "") -> str | None:
    """The name of a kind's struct in the published schema, None for custom kinds."""
    return (
        None
        if row.cls is CustomResource
        else struct_of(api_version, row.kind) or struct_of(row.api_version, row.kind)
    )


def merged_by(row: Kind, api_version: str = "") -> MergeSchema:
    """What says how objects of a kind are merged when they are applied."""
    schema = row.schema
    if schema is None or not schema.root:
        return struct_of_row(row, api_version)
    return {**schema.root, PRESERVES: True} if schema.keeps_all else schema.root


def row_of_kind(kind: str) -> Part:
    """The row of a custom kind as its definition has it, by the kind's name in a world, or None."""
    definitions: tuple[CustomResourceDefinition, ...] = yield SomeFromCache(
        CustomResourceDefinition.kind
    )
    found = None
    for definition in definitions:
        for _, row in defined_kinds(definition):
            if row.name == kind and (found is None or row.version == stored_version(definition)):
                found = row
    return found


def stored_version(definition: CustomResourceDefinition) -> str:
    """In which its objects are kept."""
    return next((each.name for each in definition.spec.versions if each.storage), "")


def as_defined(obj: CustomResource, row: Kind) -> CustomResource:
    """The object with the fields that its kind has, and their defaults."""
    if row.schema is None:
        return obj
    data, _ = read(encode_object(obj), row.schema)
    made: CustomResource = decode_object({**data, "apiVersion": row.api_version}, row=row)
    return evolve(made, api_version=obj.api_version)


def as_in_storage(obj: Any, terms: Terms) -> Any:
    """A custom resource as the schema of the version that is stored leaves it."""
    row = terms.row
    if row is None or row.schema is None:
        return obj
    return as_defined(obj, evolve(row, schema=row.schema.stored))


def custom_causes(obj: Any, old: Any, terms: Terms, *, status: bool = False) -> tuple[Cause, ...]:
    """What the schema has against an object; ``old``: None for a new one. ``status``: only that
    is written."""
    schema = None if terms.row is None else terms.row.schema
    if schema is None:
        return ()
    data = encode_object(obj)
    was: Any = ABSENT if old is None else read(encode_object(old), schema)[0]
    if status:
        part = {"status": data["status"]} if "status" in data else {}
        found = check(part, {**schema.root, "required": ()}, "", was)
    else:
        found = check(data, schema.root, "", was)
    causes = tuple(found)
    for key in ("specReplicasPath", "statusReplicasPath") if schema.scale else ():
        *way, name = schema.scale[key].removeprefix(".").split(".")
        count = within(freeze(data), *way).get(name, 0)
        if type(count) is not int or count < 0:
            causes = (*causes, Cause(schema.scale[key], INVALID, "expected a number, at least 0"))
    if not schema.has_rules:
        return causes
    if any(cause.reason in BLOCKING for cause in causes):
        return (*causes, Cause(NOWHERE, INVALID, NOT_CHECKED))
    if terms.admission.rules is None:
        return causes
    return (*causes, *broken(data, schema.root, terms.admission.rules, "", was))


def applied_nulls(data: Any, schema: Schema, subresource: str) -> tuple[Cause, ...]:
    """Nulls that the schema does not allow: of an applied object they are not dropped."""
    found = check(completed_as(data, schema.root, keeps_nulls=True), schema.root, "", ABSENT)
    nulls = (each for each in found if each.message.endswith(f": {words(None)}"))
    return tuple(each for each in nulls if each.field.startswith("status") == bool(subresource))


def not_looked_at(schema: Schema | None, terms: Terms) -> tuple[str, ...]:
    """Warnings about rules of the schema that nobody here can evaluate."""
    if schema is None or not schema.has_rules:
        return ()
    rules = dict.fromkeys(unlooked(schema.root, terms.admission.rules))
    return tuple(f"x-kubernetes-validations: not looked at: {rule}" for rule in rules)
