"""``kubectl apply`` by patch: client-side with a three-way diff, or server-side.

Models kubectl/pkg/cmd/apply, and ``CreateThreeWayMergePatch`` of apimachinery/pkg/util. Client-side
apply keeps the manifest in an annotation. Its patch sets the fields in which the live object
differs from the new manifest, and removes those that only the previous manifest had. Fields that
others have set are preserved. Server-side apply sends the manifest, and is forced.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.json_text import json_object, json_text
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.meta import key_of
from wavetank.model.api.object_codec import as_stored, encode_object
from wavetank.model.api.schema import openapi
from wavetank.model.api.times import format_time
from wavetank.model.apiserver.apply import Conflicts, apply
from wavetank.model.apiserver.custom_resources import merged_by, struct_of_row
from wavetank.model.apiserver.last_applied import ANNOTATION, KUBECTL
from wavetank.model.apiserver.requests import Create, Get, Patch, Response
from wavetank.model.apiserver.strategic_merge_patch import DELETE, DIRECTIVE, ORDER, RETAIN
from wavetank.model.apiserver.typed_patch import changes_nothing
from wavetank.model.apiserver.verbs import with_managers
from wavetank.model.client.effects import Reconciled, Reconciling
from wavetank.model.evolve import evolve
from wavetank.model.identity_cache import Same
from wavetank.model.program import program
from wavetank.model.semantic_types import Moment

Data = dict[str, Any]

_SET_BY_SERVER = ("uid", "creationTimestamp", "generation", "managedFields")
_UNTYPED = openapi.Field("any")


@program
def apply_by_patch(wanted: Any, how: str) -> Reconciling:
    """Run ``kubectl apply``. ``how`` is the patch type: ``merge``, ``strategic`` or ``apply``."""
    if how == "apply":
        yield apply_request(None, wanted, how)
        return Reconciled()
    found: Response = yield Get(wanted.kind, key_of(wanted))
    if found.ok:
        yield apply_request(found.obj, wanted, how)
    elif found.code == 404:
        yield Create(as_applied(wanted, how, 0))
    return Reconciled()


def is_applied(stored: Any, wanted: Any, how: str) -> bool:
    """Return whether applying the manifest would change nothing."""
    return stored is not None and _is_applied(Same(stored), Same(wanted), how)


@lru_cache(maxsize=1024)
def _is_applied(stored: Same[Any], wanted: Same[Any], how: str) -> bool:
    return changes_nothing(apply_request(stored.it, wanted.it, how), stored.it)


def as_applied(wanted: Any, how: str, now: Moment) -> Any:
    """Return the object as ``kubectl apply`` creates it, with a record of its manifest."""
    manifest = _manifest(wanted)
    if how != "apply":
        annotations = wanted.metadata.annotations.set(ANNOTATION, json_text(manifest))
        return evolve(wanted, metadata=evolve(wanted.metadata, annotations=annotations))
    schema = merged_by(kind_named(wanted.kind))
    created = apply(None, manifest, KUBECTL, True, schema, format_time(now))
    assert not isinstance(created, Conflicts)
    return with_managers(wanted, freeze(created["metadata"].get("managedFields")))


def apply_request(stored: Any, wanted: Any, how: str) -> Patch:
    """Return the patch that applies a manifest. Server-side apply does not need ``stored``."""
    manifest, struct = _manifest(wanted), struct_of_row(kind_named(wanted.kind))
    if how == "apply":
        return Patch(wanted.kind, key_of(wanted), freeze(manifest), how, manager=KUBECTL)
    previous = json_object(stored.metadata.annotations.get(ANNOTATION, "")) or {}
    previous.setdefault("metadata", {}).setdefault("annotations", {})
    annotations = manifest["metadata"].get("annotations", {}) | {ANNOTATION: json_text(manifest)}
    manifest["metadata"]["annotations"] = annotations
    type, how = (struct, how) if struct and how == "strategic" else ("any", "merge")
    body = three_way_patch(previous, manifest, encode_object(stored), type)
    return Patch(
        wanted.kind, key_of(wanted), freeze(body), how, manager=f"{KUBECTL}-client-side-apply"
    )


def _manifest(wanted: Any) -> Data:
    """Return the manifest as JSON, with its defaults so that the next apply can remove them."""
    row = kind_named(wanted.kind)
    data = encode_object(as_stored(wanted))
    data = {"apiVersion": row.api_version, "kind": row.kind} | data
    if row.has_status:
        data.pop("status", None)
    for name in _SET_BY_SERVER:
        data["metadata"].pop(name, None)
    return data


def three_way_patch(previous: Data, wanted: Data, live: Data, type: str) -> Data:
    """Return the patch from ``live`` to ``wanted`` that removes only fields of ``previous``.

    ``type`` is the struct's name in the schema tables, or ``any`` for a JSON merge patch.
    """
    patch: Data = {key: None for key in previous if key not in wanted and key in live}
    for key, value in wanted.items():
        old, current, field = previous.get(key), live.get(key), _field(type, key)
        if (
            isinstance(value, dict)
            and isinstance(current, dict)
            and "replace" not in field.strategy
        ):
            inner = _object_patch(old if isinstance(old, dict) else {}, value, current, field)
            patch |= {key: inner} if inner else {}
        elif isinstance(value, list) and isinstance(current, list) and "merge" in field.strategy:
            patch |= _list_patch(key, old if isinstance(old, list) else [], value, current, field)
        elif value != current:
            patch[key] = value
    return patch


def _field(type: str, key: str) -> openapi.Field:
    is_struct = "/" in type and not type.startswith(("[]", "{}"))
    return openapi.struct(type).get(key, _UNTYPED) if is_struct else _UNTYPED


def _object_patch(previous: Data, wanted: Data, live: Data, field: openapi.Field) -> Data:
    patch = three_way_patch(previous, wanted, live, field.type.removeprefix("[]"))
    return patch | {RETAIN: sorted(wanted)} if patch and "retainKeys" in field.strategy else patch


def _list_patch(
    name: str, previous: list[Any], wanted: list[Any], live: list[Any], field: openapi.Field
) -> Data:
    """Return the entries of a strategic merge patch for a list that is merged item by item."""
    key = field.merge_key
    if not key:
        added = [item for item in wanted if item not in live]
        removed = [item for item in previous if item not in wanted and item in live]
        return ({name: added} if added else {}) | ({DELETE + name: removed} if removed else {})
    old, new, current = (
        {item.get(key): item for item in each} for each in (previous, wanted, live)
    )
    items = []
    for mark, item in new.items():
        if mark not in current:
            items.append(item)
        elif inner := _object_patch(old.get(mark, {}), item, current[mark], field):
            items.append(inner | {key: mark})
    gone = (mark for mark in old if mark not in new and mark in current)
    items += [{key: mark, DIRECTIVE: "delete"} for mark in gone]
    if not items and list(new) == [mark for mark in current if mark in new]:
        return {}
    return {ORDER + name: [{key: mark} for mark in new]} | ({name: items} if items else {})
