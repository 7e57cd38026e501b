"""Pruning, defaulting and validation of custom resources according to their CRD.

Models ``customresource/strategy.go`` of apiextensions-apiserver. The CRD's kind and schema come
with the request (``Terms.row``); without them the object is accepted unchanged.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.causes import INVALID, Cause, words
from wavetank.model.api.custom_resources import CustomResource, CustomResourceDefinition
from wavetank.model.api.json_mapping import ABSENT, freeze
from wavetank.model.api.kind import Kind
from wavetank.model.api.kinds import defined_kinds
from wavetank.model.api.object_codec import decode_object, encode_object
from wavetank.model.api.schema.merge_schema import Schema as MergeSchema
from wavetank.model.api.schema.openapi import struct_of
from wavetank.model.api.structural.cel_validation import NOWHERE, broken, unlooked
from wavetank.model.api.structural.prune_and_default import completed_as, read
from wavetank.model.api.structural.schema import PRESERVES, Schema
from wavetank.model.api.structural.value_validation import BLOCKING, check
from wavetank.model.api.untyped_fields import within
from wavetank.model.apiserver.effects import Part, SomeFromCache
from wavetank.model.apiserver.handler_options import Terms
from wavetank.model.evolve import evolve

NOT_CHECKED = (
    "some validation rules were not checked because the object was invalid; correct the existing "
    "errors to complete validation"
)


def struct_of_row(row: Kind, api_version: str = "") -> str | None:
    """Return the name of the kind's struct in the published schema, or None for a custom kind."""
    return (
        None
        if row.cls is CustomResource
        else struct_of(api_version, row.kind) or struct_of(row.api_version, row.kind)
    )


def merged_by(row: Kind, api_version: str = "") -> MergeSchema:
    """Return the schema by which server-side apply merges objects of this kind."""
    schema = row.schema
    if schema is None or not schema.root:
        return struct_of_row(row, api_version)
    return {**schema.root, PRESERVES: True} if schema.keeps_all else schema.root


def row_of_kind(kind: str) -> Part:
    """Return the :class:`Kind` that a cached CRD defines under this internal kind name, or None."""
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
    """Return the CRD's storage version."""
    return next((each.name for each in definition.spec.versions if each.storage), "")


def as_defined(obj: CustomResource, row: Kind) -> CustomResource:
    """Return the object pruned and defaulted according to its kind's schema."""
    if row.schema is None:
        return obj
    data, _ = read(encode_object(obj), row.schema)
    decoded: CustomResource = decode_object({**data, "apiVersion": row.api_version}, row=row)
    return evolve(decoded, api_version=obj.api_version)


def as_in_storage(obj: Any, terms: Terms) -> Any:
    """Return a custom resource pruned and defaulted by the schema of the storage version."""
    row = terms.row
    if row is None or row.schema is None:
        return obj
    return as_defined(obj, evolve(row, schema=row.schema.stored))


def custom_causes(obj: Any, old: Any, terms: Terms, *, status: bool = False) -> tuple[Cause, ...]:
    """Validate a custom resource against its schema and return the errors.

    ``old`` is None on create. ``status`` is true if only the status is written.
    """
    schema = None if terms.row is None else terms.row.schema
    if schema is None:
        return ()
    data = encode_object(obj)
    old_data: Any = ABSENT if old is None else read(encode_object(old), schema)[0]
    if status:
        part = {"status": data["status"]} if "status" in data else {}
        found = check(part, {**schema.root, "required": ()}, "", old_data)
    else:
        found = check(data, schema.root, "", old_data)
    causes = tuple(found)
    for key in ("specReplicasPath", "statusReplicasPath") if schema.scale else ():
        *parents, name = schema.scale[key].removeprefix(".").split(".")
        count = within(freeze(data), *parents).get(name, 0)
        if type(count) is not int or count < 0:
            causes = (*causes, Cause(schema.scale[key], INVALID, "expected a non-negative number"))
    if not schema.has_rules:
        return causes
    if any(cause.reason in BLOCKING for cause in causes):
        return (*causes, Cause(NOWHERE, INVALID, NOT_CHECKED))
    if terms.admission.rules is None:
        return causes
    return (*causes, *broken(data, schema.root, terms.admission.rules, "", old_data))


def applied_nulls(data: Any, schema: Schema, subresource: str) -> tuple[Cause, ...]:
    """Return errors for nulls that the schema forbids; server-side apply does not prune them."""
    found = check(completed_as(data, schema.root, keeps_nulls=True), schema.root, "", ABSENT)
    nulls = (each for each in found if each.message.endswith(f": {words(None)}"))
    return tuple(each for each in nulls if each.field.startswith("status") == bool(subresource))


def not_looked_at(schema: Schema | None, terms: Terms) -> tuple[str, ...]:
    """Return warnings for the schema's validation rules that the simulator cannot evaluate."""
    if schema is None or not schema.has_rules:
        return ()
    rules = dict.fromkeys(unlooked(schema.root, terms.admission.rules))
    return tuple(f"x-kubernetes-validations: rule not evaluated: {rule}" for rule in rules)
