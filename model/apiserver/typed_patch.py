"""Handler of the typed ``Patch`` request, which simulated clients send.

Models ``patchResource`` (apiserver/pkg/endpoints/handlers/patch.go) with the same patch, decoding
and update code as the HTTP handlers. The patch is applied again to the current object after every
failed compare-and-swap, so it conflicts only if it sets a resourceVersion itself.

Field ownership is tracked only in patches: a typed update leaves ``managedFields`` unchanged.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any

import attrs

from wavetank.model.api.codec import without_stale_spellings
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.kind import Kind
from wavetank.model.api.kinds import kind_by_name
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.times import format_time
from wavetank.model.apiserver.apply import ApplyConflicts, apply
from wavetank.model.apiserver.body_decoding import Unreadable, decode_request_object
from wavetank.model.apiserver.creation import handle_create
from wavetank.model.apiserver.custom_resources import merge_schema_of, struct_name_of_kind
from wavetank.model.apiserver.effects import Handler
from wavetank.model.apiserver.handler_options import SIMULATED_CLIENT_OPTIONS, HandlerOptions
from wavetank.model.apiserver.http_update import DesiredObject, handle_http_update
from wavetank.model.apiserver.managed_fields import track_update
from wavetank.model.apiserver.options import Refused
from wavetank.model.apiserver.patch import (
    JSON_PATCH,
    MERGE_PATCH,
    STRATEGIC_MERGE_PATCH,
    apply_patch_by_type,
    invalid_patch_result_error,
)
from wavetank.model.apiserver.patch_errors import Unpatchable
from wavetank.model.apiserver.requests import Create, Patch, Response
from wavetank.model.apiserver.routes import Route
from wavetank.model.apiserver.scaling import scale_json, with_replicas
from wavetank.model.apiserver.subresources import (
    SCALE_TYPE,
    nested_object,
    validate_subresource_body,
)
from wavetank.model.apiserver.verbs import (
    check_name_and_namespace,
    default_client_object,
    resource_version_in_body,
)
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import IdentityKey
from wavetank.model.semantic_types import Moment

_MEDIA_TYPES = {"merge": MERGE_PATCH, "strategic": STRATEGIC_MERGE_PATCH, "json": JSON_PATCH}
_MISSING = sentinel("_MISSING")


def handle_patch(
    request: Patch, now: Moment, terms: HandlerOptions = SIMULATED_CLIENT_OPTIONS
) -> Handler:
    """Patch the object or its subresource. A server-side apply creates a missing object."""
    route = _route_for_patch(request, terms.row)
    if request.subresource not in ("", *route.row.subresources):
        return Response(404, "NotFound", f"{request.kind} has no {request.subresource} subresource")

    disabled = terms.admission.disabled_gates

    def desired_object(found: KeyValue) -> DesiredObject:
        return _patch_stored_object(request, route, found, now, disabled)

    try:
        response: Response = yield from handle_http_update(
            request.kind, request.key, desired_object, terms, request.subresource
        )
        if response.code != 404 or request.type != "apply" or request.subresource:
            return response
        new = _decode_patched_object(
            _apply_patch_to_json(request, route, None, now), route, disabled
        )
    except Unreadable as error:
        return Response(error.code, "BadRequest", str(error))
    except Refused as error:
        return Response(error.answer.code, "", error.answer.body["message"])
    except Unpatchable as error:
        return Response(error.code, error.reason, error.message, causes=error.causes)
    response = yield from handle_create(Create(new), now, terms)
    if response.reason == "AlreadyExists":  # another request has created it meanwhile
        return (yield from handle_patch(request, now, terms))
    return response


def is_noop_patch(request: Patch, stored: Any) -> bool:
    """Return whether the patch is well-formed and leaves the object's JSON as it is."""
    return _is_noop_patch(request, IdentityKey(stored))


@lru_cache(maxsize=2048)
def _is_noop_patch(request: Patch, stored: IdentityKey[Any]) -> bool:
    route = _route_for_patch(request, None)
    if request.subresource not in ("", *route.row.subresources):
        return False
    before = _patch_target_json(request, route, stored.it, 0)
    try:
        after = _apply_patch_to_json(request, route, before, 0)
    except Unpatchable:
        return False
    return _normalize_for_comparison(after) == _normalize_for_comparison(before)


def _normalize_for_comparison(data: Any) -> object:
    """Drop ``managedFields``, and the metadata's empty values, which decode like absent ones."""
    metadata = data.get("metadata") if isinstance(data, dict) else None
    if not isinstance(metadata, dict):
        return data
    kept = {key: value for key, value in metadata.items() if value and key != "managedFields"}
    return data | {"metadata": kept}


def _route_for_patch(request: Patch, custom_kind: Kind | None) -> Route:
    kind_info = custom_kind or kind_by_name(request.kind)
    namespace, _, name = request.key.rpartition("/")
    return Route(kind_info, kind_info.api_version, namespace, name, request.subresource)


def _patch_target_json(request: Patch, route: Route, stored: Any, version: int) -> dict[str, Any]:
    """Return the JSON to which the patch applies: the object, or its Scale."""
    if request.subresource == "scale":
        return scale_json(stored, version, route.row.schema)
    data = encode_object(stored)
    data.update(apiVersion=route.api_version, kind=route.row.kind)
    data["metadata"]["resourceVersion"] = str(version)
    return data


def _apply_patch_to_json(
    request: Patch, route: Route, before: dict[str, Any] | None, now: Moment
) -> dict[str, Any]:
    """Return the patched JSON. ``before`` is None only for an apply. Raises ``Unpatchable``."""
    body = thaw(request.body)
    is_scale = request.subresource == "scale"
    if request.type != "apply":
        assert before is not None
        struct = SCALE_TYPE if is_scale else struct_name_of_kind(route.row)
        return apply_patch_by_type(before, body, _MEDIA_TYPES[request.type], struct)
    schema = SCALE_TYPE if is_scale else merge_schema_of(route.row)
    after = apply(before, body, request.manager, True, schema, format_time(now), route.subresource)
    assert not isinstance(after, ApplyConflicts)
    return after


def _patch_stored_object(
    request: Patch, route: Route, found: KeyValue, now: Moment, disabled: frozenset[str]
) -> DesiredObject:
    """Return the result of patching the stored object. Raises on a malformed patch."""
    stored = found.value
    before = _patch_target_json(request, route, stored, found.mod_revision)
    after = _apply_patch_to_json(request, route, before, now)
    if request.subresource == "scale":
        replicas = (
            nested_object(validate_subresource_body(after, "Scale", route), "spec").get("replicas")
            or 0
        )
        if type(replicas) is not int:
            raise invalid_patch_result_error("spec.replicas: expected a whole number")
        scaled = with_replicas(stored, replicas, route.row.schema)
        return DesiredObject(scaled, resource_version_in_body(after) or found.mod_revision)
    obj = _decode_patched_object(after, route, disabled)
    if request.type != "apply" and "managedFields" in stored.metadata.rest:
        schema = merge_schema_of(route.row)
        time = format_time(now)
        new = _patch_target_json(request, route, obj, found.mod_revision)
        tracked = track_update(before, new, request.manager, schema, time, route.subresource)
        obj = _decode_patched_object(tracked, route, disabled)
    return DesiredObject(
        _restore_unpatched_fields(stored, _decode_patched_object(before, route, disabled), obj),
        resource_version_in_body(after),
    )


def _decode_patched_object(data: dict[str, Any], route: Route, disabled: frozenset[str]) -> Any:
    try:
        obj, _ = decode_request_object(data, route, disabled=disabled)
    except Unreadable as error:
        raise invalid_patch_result_error(str(error)) from None
    return default_client_object(check_name_and_namespace(obj, route))


def _restore_unpatched_fields(stored: Any, unpatched: Any, new: Any) -> Any:
    """Return ``new`` with each part that the patch left alone taken from ``stored``.

    ``unpatched`` is ``stored`` after encoding and decoding. That round trip can change how an
    object built in Python represents a default, which would look like a new pod template.
    """
    if new == unpatched:
        return stored
    versions = (stored, unpatched, new)
    if all(isinstance(each, FrozenMap) for each in versions):
        keys = sorted({*stored, *new})
        items = {
            key: _restore_unpatched_fields(*(each.get(key, _MISSING) for each in versions))
            for key in keys
        }
        return FrozenMap({key: value for key, value in items.items() if value is not _MISSING})
    if not attrs.has(type(new)) or not type(stored) is type(unpatched) is type(new):
        return new
    names = (each.name for each in attrs.fields(type(new)) if each.init)
    merged = evolve(
        new,
        **{n: _restore_unpatched_fields(*(getattr(each, n) for each in versions)) for n in names},
    )
    return without_stale_spellings(merged)
