"""Who can own what: the parts that objects are merged by when they are applied.

Models the schemas of structured-merge-diff as kube-openapi makes them, from
``x-kubernetes-list-type`` and ``x-kubernetes-map-type``. Rules of this file: a shape says how one
value is taken apart; it comes from the published schema's tables, from a custom resource's
structural schema, or from the value itself where there is no schema.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any, Protocol, TypeAlias

from attrs import frozen

from wavetank.model.api.schema import openapi


class Shape(Protocol):
    """How a value is taken apart, object or list; a value of neither sort is one part."""

    @property
    def is_atomic(self) -> bool:
        """Whether an object of this shape is not taken apart: it has one owner."""

    @property
    def list_keys(self) -> tuple[str, ...] | None:
        """The fields that tell a list's items apart, () for a set, None when it has one owner."""

    def has_field(self, name: str) -> bool:
        """Whether an object of this shape has a field of that name, whatever its value."""

    def inside(self, name: str = "") -> Shape:
        """The shape of a field, or of the items of a list or a map."""

    def default_of(self, name: str) -> Any:
        """What a field is when nothing is said, as far as items are told apart by it, or None."""


@frozen
class Published:
    """The shape of a type of the published schema.

    ``type``: as ``openapi.Field`` has it. ``is_atomic``, ``list_keys``: see :class:`Shape`.
    """

    type: str
    is_atomic: bool = False
    list_keys: tuple[str, ...] | None = None

    def has_field(self, name: str) -> bool:
        return "/" in self.type and self.type[0] not in "[{" and name in openapi.struct(self.type)

    def inside(self, name: str = "") -> Shape:
        return _inside(self.type, name)

    def default_of(self, name: str) -> Any:
        if not self.has_field(name):
            return None
        field = openapi.struct(self.type)[name]
        zero = (
            {"string": "", "int32": 0}.get(field.type) if field.required or name == "name" else None
        )
        return "TCP" if name == "protocol" else zero


@cache
def _inside(type: str, name: str) -> Shape:
    if type.startswith(("[]", "{}")):
        field = openapi.Field(type[2:], is_atomic=type[2:4] == "[]")
    else:
        field = (openapi.struct(type) if "/" in type else {}).get(name, openapi.Field("any"))
    if field.type == "any":
        return Deduced(is_atomic=True) if type == "apps/v1/ControllerRevision" else ANY
    is_struct = "/" in field.type and not field.type.startswith(("[]", "{}"))
    is_atomic = field.is_atomic or (is_struct and openapi.is_atomic(field.type))
    return Published(field.type, is_atomic, None if is_atomic else field.list_keys)


@frozen
class Deduced:
    """The shape of a value without a schema: each entry of a map has an owner, a list has one.

    ``is_atomic``, ``list_keys``: see :class:`Shape`.
    """

    is_atomic: bool = False
    list_keys: tuple[str, ...] | None = None

    def has_field(self, name: str) -> bool:
        return False

    def inside(self, name: str = "") -> Shape:
        return ANY

    def default_of(self, name: str) -> Any:
        return None


ANY = Deduced()


@frozen(eq=False)
class Structural:
    """The shape that a structural schema (JSON data of a CustomResourceDefinition) gives a value.

    ``schema``: that of the value.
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

    def inside(self, name: str = "") -> Shape:
        if self.schema.get("type") == "array":
            return _structural(self.schema.get("items"))
        return _structural(
            self.schema.get("properties", {}).get(name, self.schema.get("additionalProperties"))
        )

    def default_of(self, name: str) -> Any:
        return self.schema.get("properties", {}).get(name, {}).get("default")


def _structural(schema: Any) -> Shape:
    return Structural(schema) if isinstance(schema, dict) and schema else ANY


METADATA = Published("meta/v1/ObjectMeta")


@frozen(eq=False)
class CustomResource:
    """The shape of a whole custom resource: its metadata is like everybody's.

    ``schema``: its structural schema. ``is_atomic``, ``list_keys``: see :class:`Shape`.
    """

    schema: Structural
    is_atomic: bool = False
    list_keys: tuple[str, ...] | None = None

    def has_field(self, name: str) -> bool:
        return name in ("apiVersion", "kind", "metadata") or self.schema.has_field(name)

    def inside(self, name: str = "") -> Shape:
        return METADATA if name == "metadata" else self.schema.inside(name)

    def default_of(self, name: str) -> Any:
        return None


Schema: TypeAlias = str | Mapping[str, Any] | None
"""What is known of a kind: its struct's name in the tables, the ``openAPIV3Schema`` of a custom
resource, or nothing."""


def shape_of(schema: Schema) -> Shape:
    """The shape of the objects of a kind."""
    if schema is None:
        return ANY
    if isinstance(schema, str):
        return Published(schema)
    return CustomResource(Structural(schema))
