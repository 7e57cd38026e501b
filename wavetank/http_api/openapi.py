"""OpenAPI documents: ``/openapi/v3`` for each group version, and ``/openapi/v2``.

Generated from the schema tables (``model/api/schema``) and the table of kinds. They contain what
clients read: field types, merge keys, each schema's kind, and the ``fieldValidation`` and
``dryRun`` write parameters. Descriptions are omitted.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache
from typing import Any

from wavetank.core.algorithms.relations import reachable
from wavetank.http_api.discovery import collection_path
from wavetank.http_api.negotiation import JSON_MEDIA_TYPE
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.kind import Kind
from wavetank.model.api.schema.openapi import FieldSchema, struct_fields, struct_name_of
from wavetank.model.api.schema.tables import RELEASE
from wavetank.model.apiserver.patch import accepted_patch_types

_SCALAR_SCHEMAS: dict[str, dict[str, Any]] = {
    "string": {"type": "string"},
    "int32": {"type": "integer", "format": "int32"},
    "int64": {"type": "integer", "format": "int64"},
    "bool": {"type": "boolean"},
    "number": {"type": "number", "format": "double"},
    "byte": {"type": "string", "format": "byte"},
    "time": {"type": "string", "format": "date-time"},
    "micro": {"type": "string", "format": "date-time"},
    "quantity": {"oneOf": [{"type": "string"}, {"type": "number"}]},
    "intstr": {"format": "int-or-string", "oneOf": [{"type": "integer"}, {"type": "string"}]},
    "any": {"type": "object", "x-kubernetes-preserve-unknown-fields": True},
}


def _definition_name(name: str) -> str:
    """Convert ``core/v1/Pod`` to its published definition name, ``io.k8s.api.core.v1.Pod``."""
    group, _, rest = name.partition("/")
    package = {
        "meta": "apimachinery.pkg.apis.meta",
        "apiextensions": "apiextensions-apiserver.pkg.apis.apiextensions",
    }.get(group, f"api.{group}")
    return f"io.k8s.{package}.{rest.replace('/', '.')}"


def _type_schema(type: str, ref_prefix: str) -> dict[str, Any]:
    if type.startswith("[]"):
        return {"type": "array", "items": _type_schema(type[2:], ref_prefix)}
    if type.startswith("{}"):
        return {"type": "object", "additionalProperties": _type_schema(type[2:], ref_prefix)}
    return (
        {"$ref": ref_prefix + _definition_name(type)}
        if "/" in type
        else dict(_SCALAR_SCHEMAS[type])
    )


def _field_schema(field: FieldSchema, ref_prefix: str) -> dict[str, Any]:
    schema = _type_schema(field.type, ref_prefix)
    if field.values:
        schema["enum"] = list(field.values)
    if field.list_keys:
        schema |= {
            "x-kubernetes-list-type": "map",
            "x-kubernetes-list-map-keys": [*field.list_keys],
        }
    if field.merge_key:
        schema["x-kubernetes-patch-merge-key"] = field.merge_key
    if field.strategy:
        schema["x-kubernetes-patch-strategy"] = ",".join(field.strategy)
    return schema


def _collect_schemas(names: Iterable[str], ref_prefix: str) -> dict[str, dict[str, Any]]:
    """Return the schemas of the named structs and of all structs that they reference."""
    schemas: dict[str, dict[str, Any]] = {}
    for name in reachable(names, _referenced_structs):
        fields = struct_fields(name)
        required = [key for key, field in fields.items() if field.required]
        schemas[_definition_name(name)] = {
            "type": "object",
            "properties": {key: _field_schema(field, ref_prefix) for key, field in fields.items()},
            **({"required": required} if required else {}),
        }
    return schemas


def _referenced_structs(name: str) -> Iterable[str]:
    types = (field.type.lstrip("[]{}") for field in struct_fields(name).values())
    return (each for each in types if "/" in each)


_WRITE_PARAMETERS = ("dryRun", "fieldManager", "fieldValidation")


class _OpenApiV3:
    """How OpenAPI 3.0 describes the parameters and the body of a request."""

    ref_prefix = "#/components/schemas/"

    def parameter(self, name: str, location: str) -> dict[str, Any]:
        return {"name": name, "in": location, "schema": {"type": "string"}}

    def with_body(
        self, operation: dict[str, Any], schema: dict[str, Any], media_types: Iterable[str]
    ) -> dict[str, Any]:
        content = {each: {"schema": schema} for each in media_types}
        return {**operation, "requestBody": {"content": content, "required": True}}


class _OpenApiV2:
    """How OpenAPI 2.0 describes the parameters and the body of a request."""

    ref_prefix = "#/definitions/"

    def parameter(self, name: str, location: str) -> dict[str, Any]:
        return {"name": name, "in": location, "type": "string"}

    def with_body(
        self, operation: dict[str, Any], schema: dict[str, Any], media_types: Iterable[str]
    ) -> dict[str, Any]:
        body = {"name": "body", "in": "body", "required": True, "schema": schema}
        parameters = [body, *operation["parameters"]]
        return {**operation, "consumes": list(media_types), "parameters": parameters}


def _openapi_paths(row: Kind, dialect: _OpenApiV2 | _OpenApiV3) -> dict[str, Any]:
    """Return a kind's paths with their write parameters and the media types of their bodies."""
    collection = collection_path(row, "{namespace}")
    kind = {"group": row.group, "version": row.version, "kind": row.kind}
    schema = {"$ref": dialect.ref_prefix + _kind_definition_name(row)}

    def operation(action: str) -> dict[str, Any]:
        return {
            "x-kubernetes-action": action,
            "x-kubernetes-group-version-kind": kind,
            "parameters": [dialect.parameter(name, "query") for name in _WRITE_PARAMETERS],
            "responses": {"200": {"description": "OK"}},
        }

    def parameters(*names: str) -> dict[str, Any]:
        required = [{**dialect.parameter(name, "path"), "required": True} for name in names]
        return {"parameters": required} if required else {}

    # kubectl apply sends a strategic merge patch if the document lists that type.
    patch_types = accepted_patch_types(is_custom=row.cls is CustomResource)
    scope_parameters = ("namespace",) if row.namespaced else ()
    return {
        collection: {
            **parameters(*scope_parameters),
            "get": operation("list"),
            "post": dialect.with_body(operation("post"), schema, [JSON_MEDIA_TYPE]),
        },
        f"{collection}/{{name}}": {
            **parameters(*scope_parameters, "name"),
            "get": operation("get"),
            "put": dialect.with_body(operation("put"), schema, [JSON_MEDIA_TYPE]),
            "patch": dialect.with_body(operation("patch"), {}, patch_types),
            "delete": operation("delete"),
        },
    }


def _kind_definition_name(row: Kind) -> str:
    """Return the published name of a kind's schema. A custom kind's is ``com.example.v1.Note``."""
    if struct := _builtin_struct_name(row):
        return _definition_name(struct)
    return ".".join([*reversed(row.group.split(".")), row.version, row.kind])


def _kind_schemas(rows: Iterable[Kind], ref_prefix: str) -> dict[str, Any]:
    """Return the schemas for these kinds, each tagged with its group, version and kind."""
    structs = {row: _builtin_struct_name(row) for row in rows}
    schemas = _collect_schemas(("meta/v1/ObjectMeta", *filter(None, structs.values())), ref_prefix)
    for row, struct in structs.items():
        name = _kind_definition_name(row)
        if struct is None:
            schemas[name] = _custom_resource_schema(row, ref_prefix)
        gvk = {"group": row.group, "version": row.version, "kind": row.kind}
        schemas[name]["x-kubernetes-group-version-kind"] = [gvk]
    return schemas


def _builtin_struct_name(row: Kind) -> str | None:
    return struct_name_of(row.api_version, row.kind) if row.schema is None else None


def _custom_resource_schema(row: Kind, ref_prefix: str) -> dict[str, Any]:
    """Return a CRD's schema with the standard apiVersion, kind and metadata fields added."""
    root = {} if row.schema is None else row.schema.root
    head = {"apiVersion": _SCALAR_SCHEMAS["string"], "kind": _SCALAR_SCHEMAS["string"]}
    fields = {
        **(root.get("properties") or {}),
        **head,
        "metadata": _type_schema("meta/v1/ObjectMeta", ref_prefix),
    }
    return {**(root or _SCALAR_SCHEMAS["any"]), "properties": fields}


_OPENAPI_INFO = {"title": "wavetank", "version": f"v{RELEASE}.0"}


def _group_version_path(row: Kind) -> str:
    return f"apis/{row.api_version}" if row.group else f"api/{row.version}"


def build_v3_index(rows: Iterable[Kind]) -> dict[str, Any]:
    """Return the ``/openapi/v3`` index of document URLs."""
    paths = dict.fromkeys(_group_version_path(row) for row in rows)
    return {"paths": {each: {"serverRelativeURL": f"/openapi/v3/{each}"} for each in paths}}


@lru_cache(maxsize=64)
def build_v3_document(rows: tuple[Kind, ...], place: str) -> dict[str, Any] | None:
    """Return a group version's document (``/openapi/v3/apis/apps/v1``), or None if it is empty."""
    kinds = [row for row in rows if _group_version_path(row) == place]
    if not kinds:
        return None
    dialect = _OpenApiV3()
    paths = {path: verbs for row in kinds for path, verbs in _openapi_paths(row, dialect).items()}
    schemas = _kind_schemas(kinds, dialect.ref_prefix)
    return {
        "openapi": "3.0.0",
        "info": _OPENAPI_INFO,
        "paths": paths,
        "components": {"schemas": schemas},
    }


@lru_cache(maxsize=4)
def build_v2_document(rows: tuple[Kind, ...]) -> dict[str, Any]:
    """Return the ``/openapi/v2`` document as JSON."""
    dialect = _OpenApiV2()
    paths = {path: verbs for row in rows for path, verbs in _openapi_paths(row, dialect).items()}
    definitions = _kind_schemas(rows, dialect.ref_prefix)
    return {"swagger": "2.0", "info": _OPENAPI_INFO, "paths": paths, "definitions": definitions}


PROTOBUF_V2_MEDIA_TYPE = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
"""The only protobuf media type served. kubectl accepts no JSON here, and uses an older name."""


def build_v2_protobuf() -> bytes:
    """Return a protobuf ``/openapi/v2`` with only a version and title. Old kubectl requires one."""

    def encode_field(number: int, content: bytes) -> bytes:
        # A length-delimited field (wire type 2) whose length fits in one byte.
        return bytes((number << 3 | 2, len(content))) + content

    info = encode_field(1, _OPENAPI_INFO["title"].encode()) + encode_field(
        2, _OPENAPI_INFO["version"].encode()
    )
    return encode_field(1, b"2.0") + encode_field(2, info)
