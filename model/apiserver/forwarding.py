"""HTTP requests of real components, in the terms of the model's own processes.

Invariants, faults and reports know typed requests and responses. A real component's request is
therefore labelled with the closest typed one, but executed by the HTTP handler as it was sent.
"""

from __future__ import annotations

from typing import Any

from attrs import field

from wavetank.model.api.codec import Undecodable
from wavetank.model.api.json_mapping import freeze, thaw
from wavetank.model.api.json_text import json_value
from wavetank.model.api.object_codec import as_stored, decode_object
from wavetank.model.apiserver import requests as typed
from wavetank.model.apiserver.admission.config import GOVERNED, POD_SECURITY, Admission
from wavetank.model.apiserver.effects import Ask
from wavetank.model.apiserver.http import HttpRequest, serve
from wavetank.model.apiserver.release import CURRENT
from wavetank.model.apiserver.rendering import HttpResponse, failure
from wavetank.model.apiserver.routes import Route, route_of, served_rows, take_apart
from wavetank.model.apiserver.wire_format import as_kept
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program, program
from wavetank.model.semantic_types import Moment
from wavetank.model.values import frozen

ADMISSION = evolve(GOVERNED, plugins=(*GOVERNED.plugins, POD_SECURITY))
"""The admission control that the model's own controllers meet."""

_PATCH_TYPES = {"json-patch": "json", "strategic": "strategic", "apply-patch": "apply"}


@frozen
class Forwarded(typed.Response):
    """A typed response that stands for the HTTP response ``http``."""

    http: HttpResponse = field(default=HttpResponse(), repr=False, metadata={"digest": False})


def as_http(response: typed.Response) -> HttpResponse:
    """Return what a real component receives for a response, which may be an injected failure."""
    if isinstance(response, Forwarded):
        return response.http
    return failure(response.code, response.message, response.reason)


@program
def forwarded_handler(
    request: HttpRequest, now: Moment, admission: Admission
) -> Program[Ask, object, Forwarded]:
    """Handle a real component's request."""
    http: HttpResponse = yield from serve(request, now, CURRENT, admission)
    body = http.body or {}
    if not http.ok:
        return Forwarded(http.code, body.get("reason", ""), body.get("message", ""), http=http)
    version = _version_in(body) or 0
    route = built_in_route(request.path)
    is_object = route is not None and body.get("kind") == route.row.kind
    obj = _decoded(thaw(body), route) if route and is_object else None
    return Forwarded(http.code, obj=obj, resource_version=version, http=http)


def built_in_route(path: str) -> Route | None:
    """Return the route of a path, or None unless it names a built-in kind."""
    place = take_apart(path)
    row = place and served_rows(CURRENT).get((place.api_version, place.plural))
    return route_of(place, row) if place and row else None


def typed_request(request: HttpRequest) -> typed.Request:
    """Return the typed request that is closest to an HTTP request."""
    route = built_in_route(request.path)
    if route is None:
        return typed.Get("", request.path)
    try:
        return _typed_request(request, route, json_value(request.body or "{}"))
    except (ValueError, TypeError, AttributeError):  # a malformed body, which the handler rejects
        return typed.Patch(route.row.name, route.key, FrozenMap())


def _typed_request(request: HttpRequest, route: Route, body: Any) -> typed.Request:
    kind, key, part = route.row.name, route.key, route.subresource
    if request.method == "GET":
        return typed.Get(kind, key) if route.name else typed.List(kind, key)
    if request.method == "DELETE":
        return _deletion(kind, key, body)
    if request.method == "PATCH":
        found = (name for media, name in _PATCH_TYPES.items() if media in request.content_type)
        return typed.Patch(kind, key, freeze(body), next(found, "merge"), part, request.user_agent)
    if part == "binding":
        uid = body.get("metadata", {}).get("uid")
        return typed.Bind(key, body.get("target", {}).get("name", ""), uid)
    if part == "eviction":
        return typed.Evict(key)
    if part == "finalize":
        return typed.Finalize(key, tuple(body.get("spec", {}).get("finalizers", ())))
    obj = _decoded(body, route) if part in ("", "status") else None
    if obj is None:
        changes = freeze({"spec": body.get("spec")})
        return typed.Patch(kind, key, changes, "merge", part, request.user_agent)
    if request.method == "POST":
        return typed.Create(obj)
    return (typed.UpdateStatus if part else typed.Update)(obj, _version_in(body))


def _deletion(kind: str, key: str, options: dict[str, Any]) -> typed.Delete:
    preconditions = options.get("preconditions") or {}
    return typed.Delete(
        kind,
        key,
        preconditions.get("uid"),
        _version_in({"metadata": preconditions}),
        options.get("gracePeriodSeconds"),
        options.get("propagationPolicy"),
    )


def _version_in(data: Any) -> int | None:
    text = str((data.get("metadata") or {}).get("resourceVersion", ""))
    return int(text) if text.isdecimal() else None


def _decoded(data: dict[str, Any], route: Route) -> Any:
    """Return the object in a body, or None if it is malformed."""
    if route.namespace:
        data = data | {"metadata": {"namespace": route.namespace} | data.get("metadata", {})}
    try:
        return as_kept(as_stored(decode_object(data, row=route.row)))
    except Undecodable:
        return None
