"""Handler of the typed ``Patch`` request, which simulated clients send.

Models ``patchResource`` (apiserver/pkg/endpoints/handlers/patch.go) with the same patch, decoding
and update code as the HTTP handlers. The patch is applied again to the current object after every
failed compare-and-swap, so it conflicts only if it sets a resourceVersion itself.

The patch sees the object as it is stored, without the fields that are derived for external clients.
Field ownership is tracked only in patches: a typed update leaves ``managedFields`` unchanged.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any

import attrs

from wavetank.model.api.codec import without_stale_spellings
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.kind import Kind
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.times import format_time
from wavetank.model.apiserver.apply import Conflicts, apply
from wavetank.model.apiserver.body_decoding import Unreadable, read_object
from wavetank.model.apiserver.creation import create
from wavetank.model.apiserver.custom_resources import merged_by, struct_of_row
from wavetank.model.apiserver.effects import Handler
from wavetank.model.apiserver.handler_options import IN_WORLDS, Terms
from wavetank.model.apiserver.http_update import Wanted, rewrite
from wavetank.model.apiserver.managed_fields import track_update
from wavetank.model.apiserver.options import Refused
from wavetank.model.apiserver.patch import (
    JSON_PATCH,
    MERGE_PATCH,
    STRATEGIC_MERGE_PATCH,
    patched,
    patched_to_nonsense,
)
from wavetank.model.apiserver.patch_errors import Unpatchable
from wavetank.model.apiserver.requests import Create, Patch, Response
from wavetank.model.apiserver.routes import Route
from wavetank.model.apiserver.scaling import scale_data, with_replicas
from wavetank.model.apiserver.subresources import body_of, part
from wavetank.model.apiserver.verbs import as_addressed, said_version, to_store
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import Same
from wavetank.model.semantic_types import Moment

_MEDIA_TYPES = {"merge": MERGE_PATCH, "strategic": STRATEGIC_MERGE_PATCH, "json": JSON_PATCH}
_SCALE = "autoscaling/v1/Scale"
_MISSING = object()


def patch(request: Patch, now: Moment, terms: Terms = IN_WORLDS) -> Handler:
    """Patch the object or its subresource. A server-side apply creates a missing object."""
    route = _route(request, terms.row)
    if request.subresource not in ("", *route.row.subresources):
        return Response(404, "NotFound", f"{request.kind} has no {request.subresource} subresource")
    subresource = "" if request.subresource == "scale" else request.subresource

    def make(found: KeyValue) -> Wanted:
        return _wanted(request, route, found, now)

    try:
        response: Response = yield from rewrite(request.kind, request.key, make, terms, subresource)
        if response.code != 404 or request.type != "apply" or request.subresource:
            return response
        new = _decoded(_patched(request, route, None, now), route)
    except Unreadable as error:
        return Response(error.code, "BadRequest", str(error))
    except Refused as error:
        return Response(error.answer.code, "", error.answer.body["message"])
    except Unpatchable as error:
        return Response(error.code, error.reason, error.message, causes=error.causes)
    response = yield from create(Create(new), now, terms)
    if response.reason == "AlreadyExists":  # another request has created it meanwhile
        return (yield from patch(request, now, terms))
    return response


def changes_nothing(request: Patch, stored: Any) -> bool:
    """Return whether the patch is well-formed and leaves the object's JSON as it is."""
    return _changes_nothing(request, Same(stored))


@lru_cache(maxsize=2048)
def _changes_nothing(request: Patch, stored: Same[Any]) -> bool:
    route = _route(request, None)
    if request.subresource not in ("", *route.row.subresources):
        return False
    before = _document(request, route, stored.it, 0)
    try:
        after = _patched(request, route, before, 0)
    except Unpatchable:
        return False
    return _comparable(after) == _comparable(before)


def _comparable(data: Any) -> object:
    """Drop ``managedFields``, and the metadata's empty values, which decode like absent ones."""
    metadata = data.get("metadata") if isinstance(data, dict) else None
    if not isinstance(metadata, dict):
        return data
    kept = {key: value for key, value in metadata.items() if value and key != "managedFields"}
    return data | {"metadata": kept}


def _route(request: Patch, custom: Kind | None) -> Route:
    row = custom or kind_named(request.kind)
    namespace, _, name = request.key.rpartition("/")
    return Route(row, row.api_version, namespace, name, request.subresource)


def _document(request: Patch, route: Route, stored: Any, version: int) -> dict[str, Any]:
    """Return the JSON to which the patch applies: the object, or its Scale."""
    if request.subresource == "scale":
        return scale_data(stored, version, route.row.schema)
    data = encode_object(stored)
    data.update(apiVersion=route.api_version, kind=route.row.kind)
    data["metadata"]["resourceVersion"] = str(version)
    return data


def _patched(
    request: Patch, route: Route, before: dict[str, Any] | None, now: Moment
) -> dict[str, Any]:
    """Return the patched JSON. ``before`` is None only for an apply. Raises ``Unpatchable``."""
    body, is_scale = thaw(request.body), request.subresource == "scale"
    if request.type != "apply":
        assert before is not None
        struct = _SCALE if is_scale else struct_of_row(route.row)
        return patched(before, body, _MEDIA_TYPES[request.type], struct)
    schema = _SCALE if is_scale else merged_by(route.row)
    after = apply(before, body, request.manager, True, schema, format_time(now), route.subresource)
    assert not isinstance(after, Conflicts)
    return after


def _wanted(request: Patch, route: Route, found: KeyValue, now: Moment) -> Wanted:
    """Return the result of patching the stored object. Raises on a malformed patch."""
    stored = found.value
    before = _document(request, route, stored, found.mod_revision)
    after = _patched(request, route, before, now)
    if request.subresource == "scale":
        replicas = part(body_of(after, "Scale", route), "spec").get("replicas") or 0
        if type(replicas) is not int:
            raise patched_to_nonsense("spec.replicas: expected a whole number")
        scaled = with_replicas(stored, replicas, route.row.schema)
        return Wanted(scaled, said_version(after) or found.mod_revision)
    obj = _decoded(after, route)
    if request.type != "apply" and "managedFields" in stored.metadata.rest:
        schema, time = merged_by(route.row), format_time(now)
        new = _document(request, route, obj, found.mod_revision)
        tracked = track_update(before, new, request.manager, schema, time, route.subresource)
        obj = _decoded(tracked, route)
    return Wanted(_rebased(stored, _decoded(before, route), obj), said_version(after))


def _decoded(data: dict[str, Any], route: Route) -> Any:
    try:
        obj, _ = read_object(data, route)
    except Unreadable as error:
        raise patched_to_nonsense(str(error)) from None
    return to_store(as_addressed(obj, route))


def _rebased(stored: Any, unpatched: Any, new: Any) -> Any:
    """Return ``new`` with each part that the patch left alone taken from ``stored``.

    ``unpatched`` is ``stored`` after encoding and decoding. That round trip can change how an
    object built in Python represents a default, which would look like a new pod template.
    """
    if new == unpatched:
        return stored
    versions = (stored, unpatched, new)
    if all(isinstance(each, FrozenMap) for each in versions):
        keys = sorted({*stored, *new})
        items = {key: _rebased(*(each.get(key, _MISSING) for each in versions)) for key in keys}
        return FrozenMap({key: value for key, value in items.items() if value is not _MISSING})
    if not attrs.has(type(new)) or not type(stored) is type(unpatched) is type(new):
        return new
    names = (each.name for each in attrs.fields(type(new)) if each.init)
    merged = evolve(new, **{n: _rebased(*(getattr(each, n) for each in versions)) for n in names})
    return without_stale_spellings(merged)
