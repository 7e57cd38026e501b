"""Merge schemas for server-side apply: how objects divide into separately owned fields.

Models the structured-merge-diff schemas that kube-openapi derives from ``x-kubernetes-list-type``
and ``x-kubernetes-map-type``. A :class:`MergeType`, also called a shape here, describes how one
value divides. It comes from the published schema tables, from a custom resource's structural
schema, or, without a schema, from the value itself.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any, Protocol, TypeAlias

from wavetank.model.api.schema import openapi
from wavetank.model.values import frozen


class MergeType(Protocol):
    """The ownership structure of an object or a list. Any other value is a single field."""

    @property
    def is_atomic(self) -> bool:
        """Whether an object of this shape has a single owner instead of one per field."""

    @property
    def list_keys(self) -> tuple[str, ...] | None:
        """The fields that identify a list's items: () for a set, None for an atomic list."""

    def has_field(self, name: str) -> bool:
        """Return whether the schema declares a field of this name."""

    def inside(self, name: str = "") -> MergeType:
        """Return the shape of a field, or of the items of a list or a map."""

    def default_of(self, name: str) -> Any:
        """Return the default of a field that serves as a list key, or None."""


@frozen
class OpenApiMergeType:
    """The shape of a type in the published schema.

    ``type``: as in ``openapi.FieldSchema``. ``is_atomic``, ``list_keys``: see :class:`MergeType`.
    """

    type: str
    is_atomic: bool = False
    list_keys: tuple[str, ...] | None = None

    def has_field(self, name: str) -> bool:
        return (
            "/" in self.type
            and self.type[0] not in "[{"
            and name in openapi.struct_fields(self.type)
        )

    def inside(self, name: str = "") -> MergeType:
        return _child_merge_type(self.type, name)

    def default_of(self, name: str) -> Any:
        if not self.has_field(name):
            return None
        field = openapi.struct_fields(self.type)[name]
        zero = (
            {"string": "", "int32": 0}.get(field.type) if field.required or name == "name" else None
        )
        return "TCP" if name == "protocol" else zero


@cache
def _child_merge_type(type: str, name: str) -> MergeType:
    """Return the merge type of the field ``name`` of ``type``, or of its list or map items."""
    if type.startswith(("[]", "{}")):
        field = openapi.FieldSchema(type[2:], is_atomic=type[2:4] == "[]")
    else:
        field = (openapi.struct_fields(type) if "/" in type else {}).get(
            name, openapi.FieldSchema("any")
        )
    if field.type == "any":
        return (
            DeducedMergeType(is_atomic=True)
            if type == "apps/v1/ControllerRevision"
            else DEDUCED_MERGE_TYPE
        )
    is_struct = "/" in field.type and not field.type.startswith(("[]", "{}"))
    is_atomic = field.is_atomic or (is_struct and openapi.is_atomic_struct(field.type))
    if (type, name) == ("core/v1/PersistentVolumeSpec", "claimRef"):
        is_atomic = False  # the only field that overrides its struct, with +structType=granular
    return OpenApiMergeType(field.type, is_atomic, None if is_atomic else field.list_keys)


@frozen
class DeducedMergeType(OpenApiMergeType):
    """The shape of a value without a schema: map entries are owned separately, lists are atomic.

    Its ``type`` is ``any``, which declares no fields.
    """

    type: str = "any"


DEDUCED_MERGE_TYPE = DeducedMergeType()


@frozen(eq=False)
class StructuralMergeType:
    """The shape of a value that a CustomResourceDefinition's structural schema describes.

    ``schema``: the value's schema, as JSON data.
    """

    schema: Mapping[str, Any]

    @property
    def is_atomic(self) -> bool:
        return self.schema.get("x-kubernetes-map-type") == "atomic"

    @property
    def list_keys(self) -> tuple[str, ...] | None:
        if self.schema.get("x-kubernetes-list-type", "atomic") == "atomic":
            return None
        return tuple(self.schema.get("x-kubernetes-list-map-keys", ()))

    def has_field(self, name: str) -> bool:
        return name in self.schema.get("properties", {})

    def inside(self, name: str = "") -> MergeType:
        if self.schema.get("type") == "array":
            return _structural_merge_type(self.schema.get("items"))
        return _structural_merge_type(
            self.schema.get("properties", {}).get(name, self.schema.get("additionalProperties"))
        )

    def default_of(self, name: str) -> Any:
        return self.schema.get("properties", {}).get(name, {}).get("default")


def _structural_merge_type(schema: Any) -> MergeType:
    return (
        StructuralMergeType(schema) if isinstance(schema, dict) and schema else DEDUCED_MERGE_TYPE
    )


METADATA_MERGE_TYPE = OpenApiMergeType("meta/v1/ObjectMeta")


@frozen(eq=False)
class CustomResourceMergeType:
    """The shape of a whole custom resource, whose metadata is the standard ObjectMeta.

    ``schema``: its structural schema. ``is_atomic``, ``list_keys``: see :class:`MergeType`.
    """

    schema: StructuralMergeType
    is_atomic: bool = False
    list_keys: tuple[str, ...] | None = None

    def has_field(self, name: str) -> bool:
        return name in ("apiVersion", "kind", "metadata") or self.schema.has_field(name)

    def inside(self, name: str = "") -> MergeType:
        return METADATA_MERGE_TYPE if name == "metadata" else self.schema.inside(name)

    def default_of(self, name: str) -> Any:
        return None


KindSchema: TypeAlias = str | Mapping[str, Any] | None
"""A kind's schema: a struct name in the tables, a custom ``openAPIV3Schema``, or None."""


def merge_type_of(schema: KindSchema) -> MergeType:
    """Return the shape of the objects of a kind with this schema."""
    if schema is None:
        return DEDUCED_MERGE_TYPE
    if isinstance(schema, str):
        return OpenApiMergeType(schema)
    return CustomResourceMergeType(StructuralMergeType(schema))
