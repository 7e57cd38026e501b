"""``kubectl apply`` by patch: client-side with a three-way diff, or server-side.

Models kubectl/pkg/cmd/apply, and ``CreateThreeWayMergePatch`` of apimachinery/pkg/util. Client-side
apply keeps the manifest in an annotation. Its patch sets the fields in which the live object
differs from the new manifest, and removes those that only the previous manifest had. Fields that
others have set are preserved, unless the manifest has a null for them (``diffMaps`` in
strategicpatch/patch.go). Server-side apply sends the manifest, and is forced.

Throughout, ``wanted`` is the new manifest, and ``how`` is the patch type: ``merge`` or
``strategic`` for client-side apply, ``apply`` for server-side apply. ``written`` is the manifest
without defaults; if it is None, every field of ``wanted`` counts as written.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.json_text import parse_json_object, to_canonical_json
from wavetank.model.api.kinds import kind_by_name
from wavetank.model.api.meta import key_of, with_annotation
from wavetank.model.api.object_codec import encode_object, prepare_for_storage
from wavetank.model.api.schema import openapi
from wavetank.model.api.times import format_time
from wavetank.model.apiserver.apply import ApplyConflicts, apply
from wavetank.model.apiserver.custom_resources import merge_schema_of, struct_name_of_kind
from wavetank.model.apiserver.last_applied import KUBECTL_MANAGER, LAST_APPLIED_ANNOTATION
from wavetank.model.apiserver.requests import Create, Get, Patch, Response
from wavetank.model.apiserver.strategic_merge_patch import (
    DELETE_FROM_PRIMITIVE_LIST,
    PATCH_DIRECTIVE,
    RETAIN_KEYS,
    SET_ELEMENT_ORDER,
)
from wavetank.model.apiserver.typed_patch import is_noop_patch
from wavetank.model.apiserver.verbs import with_managed_fields
from wavetank.model.client.effects import Reconciled, Reconciling
from wavetank.model.cluster.edits import WrittenManifest
from wavetank.model.identity_cache import IdentityKey
from wavetank.model.json_data import JsonObject
from wavetank.model.program import program
from wavetank.model.semantic_types import Moment

_SERVER_SET_METADATA = ("uid", "creationTimestamp", "generation", "managedFields")

PRECONDITION_FIELDS = ("resourceVersion", "uid")
"""The fields that fail a stale patch, but no creation (``Helper.Create`` in cli-runtime)."""

_UNTYPED_FIELD = openapi.FieldSchema("any")


@program
def apply_by_patch(wanted: Any, how: str, written: WrittenManifest | None = None) -> Reconciling:
    """Run ``kubectl apply``. ``how`` is the patch type: ``merge``, ``strategic`` or ``apply``."""
    if how == "apply":
        yield build_apply_patch(None, wanted, how)
        return Reconciled()
    found: Response = yield Get(wanted.kind, key_of(wanted))
    if found.ok:
        yield build_apply_patch(found.obj, wanted, how, written)
    elif found.code == 404:
        yield Create(as_created_by_apply(wanted, how, 0, written))
    return Reconciled()


def is_applied(stored: Any, wanted: Any, how: str, written: WrittenManifest | None = None) -> bool:
    """Return whether applying the manifest would change nothing."""
    return stored is not None and _is_applied(
        IdentityKey(stored), IdentityKey(wanted), how, written
    )


@lru_cache(maxsize=1024)
def _is_applied(
    stored: IdentityKey[Any],
    wanted: IdentityKey[Any],
    patch_type: str,
    written: WrittenManifest | None,
) -> bool:
    return is_noop_patch(build_apply_patch(stored.it, wanted.it, patch_type, written), stored.it)


def as_created_by_apply(
    wanted: Any, how: str, now: Moment, written: WrittenManifest | None = None
) -> Any:
    """Return the object as ``kubectl apply`` creates it, with a record of its manifest."""
    manifest = _manifest_to_send(wanted, written)
    if how != "apply":
        return with_annotation(wanted, LAST_APPLIED_ANNOTATION, to_canonical_json(manifest))
    schema = merge_schema_of(kind_by_name(wanted.kind))
    created = apply(None, manifest, KUBECTL_MANAGER, True, schema, format_time(now))
    assert not isinstance(created, ApplyConflicts)
    return with_managed_fields(wanted, freeze(created["metadata"].get("managedFields")))


def build_apply_patch(
    stored: Any, wanted: Any, how: str, written: WrittenManifest | None = None
) -> Patch:
    """Return the patch that applies a manifest. Server-side apply does not need ``stored``."""
    manifest = _manifest_to_send(wanted, written)
    struct = struct_name_of_kind(kind_by_name(wanted.kind))
    if how == "apply":
        return Patch(wanted.kind, key_of(wanted), freeze(manifest), how, manager=KUBECTL_MANAGER)
    original = "" if written is None else written.original
    last_applied = stored.metadata.annotations.get(LAST_APPLIED_ANNOTATION, original)
    previous = parse_json_object(last_applied) or {}
    previous.setdefault("metadata", {}).setdefault("annotations", {})
    annotations = manifest["metadata"].get("annotations", {}) | {
        LAST_APPLIED_ANNOTATION: to_canonical_json(manifest)
    }
    manifest["metadata"]["annotations"] = annotations
    # A kind without a Go struct, such as a custom kind, falls back to a JSON merge patch.
    type, how = (struct, how) if struct and how == "strategic" else ("any", "merge")
    body = three_way_patch(previous, manifest, encode_object(stored), type)
    return Patch(
        wanted.kind,
        key_of(wanted),
        freeze(body),
        how,
        manager=f"{KUBECTL_MANAGER}-client-side-apply",
    )


def _manifest_to_send(wanted: Any, written: WrittenManifest | None) -> JsonObject:
    return (written and parse_json_object(written.json)) or _manifest_json(wanted)


def _manifest_json(obj: Any) -> JsonObject:
    """Return the manifest as JSON, with its defaults so that the next apply can remove them."""
    kind_info = kind_by_name(obj.kind)
    data = encode_object(prepare_for_storage(obj))
    data = {"apiVersion": kind_info.api_version, "kind": kind_info.kind} | data
    if kind_info.has_status:
        data.pop("status", None)
    for name in _SERVER_SET_METADATA:
        data["metadata"].pop(name, None)
    return data


def written_json(obj: Any, source: Any = None) -> str:
    """Return the JSON of those fields of an object that its ``source`` document has; None for all.

    The values are the object's, which has quantities in canonical form.
    """
    manifest = _manifest_json(obj)
    if source is not None:
        namespace = {"namespace": obj.metadata.namespace} if obj.metadata.namespace else {}
        manifest = _written_fields(manifest, source)
        # The API server ignores these nulls, and kubectl replaces that of the annotations.
        metadata = manifest["metadata"].items()
        kept = {k: v for k, v in metadata if v is not None or k in ("labels", "finalizers")}
        manifest["metadata"] = kept | namespace
        for name in PRECONDITION_FIELDS:
            if value := source["metadata"].get(name):
                manifest["metadata"][name] = value
    manifest["metadata"].get("annotations", {}).pop(LAST_APPLIED_ANNOTATION, None)
    return to_canonical_json(manifest)


def _written_fields(value: Any, source: Any) -> Any:
    if isinstance(value, list) and isinstance(source, list) and len(value) == len(source):
        return list(map(_written_fields, value, source, strict=False))
    if not (isinstance(value, dict) and isinstance(source, dict)):
        return value
    if "stringData" in source and "stringData" not in value:  # merged into a Secret's data
        source = source | {"data": True}
    # The encoding omits zero values such as ``paused: false``, which an apply restores.
    zeros = {key: each for key, each in source.items() if each in (False, "") and key not in value}
    nulls = {key: None for key, each in source.items() if each is None and key != "status"}
    written = {k: _written_fields(each, source[k]) for k, each in value.items() if k in source}
    return zeros | written | nulls


def three_way_patch(
    previous: JsonObject, wanted: JsonObject, live: JsonObject, type: str
) -> JsonObject:
    """Return the patch from ``live`` to ``wanted`` that removes only fields of ``previous``.

    ``type`` is the struct's name in the schema tables, or ``any`` for a JSON merge patch.
    """
    patch: JsonObject = {key: None for key in previous if key not in wanted and key in live}
    for key, value in wanted.items():
        old = previous.get(key)
        current = live.get(key)
        field = _field_schema(type, key)
        if (
            isinstance(value, dict)
            and isinstance(current, dict)
            and "replace" not in field.strategy
        ):
            nested_patch = _object_patch(
                old if isinstance(old, dict) else {}, value, current, field
            )
            patch |= {key: nested_patch} if nested_patch else {}
        elif isinstance(value, list) and isinstance(current, list) and "merge" in field.strategy:
            patch |= _list_patch(key, old if isinstance(old, list) else [], value, current, field)
        elif value != current:
            patch[key] = value
    return patch


def _field_schema(type: str, key: str) -> openapi.FieldSchema:
    is_struct = "/" in type and not type.startswith(("[]", "{}"))
    return openapi.struct_fields(type).get(key, _UNTYPED_FIELD) if is_struct else _UNTYPED_FIELD


def _object_patch(
    previous: JsonObject, wanted: JsonObject, live: JsonObject, field: openapi.FieldSchema
) -> JsonObject:
    patch = three_way_patch(previous, wanted, live, field.type.removeprefix("[]"))
    retained = sorted(key for key, value in wanted.items() if value is not None)
    return patch | {RETAIN_KEYS: retained} if patch and "retainKeys" in field.strategy else patch


def _list_patch(
    name: str, previous: list[Any], wanted: list[Any], live: list[Any], field: openapi.FieldSchema
) -> JsonObject:
    """Return the entries of a strategic merge patch for a list that is merged item by item."""
    key = field.merge_key
    if not key:
        added = [item for item in wanted if item not in live]
        removed = [item for item in previous if item not in wanted and item in live]
        return ({name: added} if added else {}) | (
            {DELETE_FROM_PRIMITIVE_LIST + name: removed} if removed else {}
        )
    old, new, current = (
        {item.get(key): item for item in each} for each in (previous, wanted, live)
    )
    items = []
    for merge_value, item in new.items():
        if merge_value not in current:
            items.append(item)
        elif nested_patch := _object_patch(
            old.get(merge_value, {}), item, current[merge_value], field
        ):
            items.append(nested_patch | {key: merge_value})
    removed_values = (
        merge_value for merge_value in old if merge_value not in new and merge_value in current
    )
    items += [{key: merge_value, PATCH_DIRECTIVE: "delete"} for merge_value in removed_values]
    # No item has changed, and the manifest's items are already in the same order.
    if not items and list(new) == [merge_value for merge_value in current if merge_value in new]:
        return {}
    return {SET_ELEMENT_ORDER + name: [{key: merge_value} for merge_value in new]} | (
        {name: items} if items else {}
    )
