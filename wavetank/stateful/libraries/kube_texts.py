"""The texts of a library's Kubernetes requests, responses and events. They hide Secrets."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import Any

from wavetank.http_api.handler import IncomingRequest, ServerResponse
from wavetank.invariants.plurals import format_count, join_first
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.json_text import parse_json_object
from wavetank.model.apiserver.authorization import request_attributes
from wavetank.model.apiserver.options import parse_query
from wavetank.model.apiserver.rbac import AccessAttributes
from wavetank.model.apiserver.watching import WatchEvent
from wavetank.model.identity_cache import memoize_recent_calls
from wavetank.report.model_views.shown_fields import (
    MAX_VALUE_LENGTH,
    field_at,
    shortened,
    shown_fields,
)
from wavetank.stateful.calls.concurrency.call_texts import MAX_LISTED

_SHOWN_PARAMETERS = ("labelSelector", "fieldSelector", "resourceVersion")


@memoize_recent_calls(16)
def attributes_of(request: IncomingRequest) -> AccessAttributes:
    """Return a request's verb and object. A creation names its object in the body."""
    path, _, query = request.target.partition("?")
    access = request_attributes(request.method, path, query)
    if access.verb != "create" or access.name:
        return access
    body = parse_json_object(request.body.decode(errors="replace"))
    return access._replace(name=str(field_at(body, "metadata.name") or ""))


def describe_target(access: AccessAttributes) -> str:
    """Return a text such as ``configmaps/hits``, ``pods/web-1/status in shop`` or ``/version``."""
    if not access.resource:
        return access.path
    plural, _, subresource = access.resource.partition("/")
    target = "/".join(filter(None, (plural, access.name, subresource)))
    is_implied = access.namespace in ("", "default") or plural == "namespaces"
    return target if is_implied else f"{target} in {access.namespace}"


@memoize_recent_calls(16)
def describe_request(access: AccessAttributes, request: IncomingRequest) -> str:
    """Return a request's object, and the contents that a race may be about."""
    query = parse_query(request.target.partition("?")[2])
    parameters = [f"{name}={query[name]}" for name in _SHOWN_PARAMETERS if query.get(name)]
    text = request.body.decode(errors="replace")
    body = parse_json_object(text) or {}
    if access.resource == "secrets":
        contents = list(_version_of(body))
    elif access.verb == "patch":
        contents = [shortened(" ".join(text.split()), 2 * MAX_VALUE_LENGTH)]
    else:
        kind = {"configmaps": "ConfigMap", "leases": "Lease"}.get(access.resource, "")
        contents = [*_version_of(body), *shown_fields({"kind": kind} | body)]
    return ", ".join((describe_target(access), *parameters, *contents))


@lru_cache(64)
def describe_response(response: ServerResponse, *, is_write: bool) -> str:
    """Return a response's status. For a read, also describe what was read."""
    body = parse_json_object(response.content.decode(errors="replace")) or {}
    if response.code >= 400:
        status = f"{response.code} {body.get('reason', '')}".strip()
        is_routine = response.code == 409 or bool(field_at(body, "details.name") and not is_write)
        return status if is_routine else f"{status}: {body.get('message', '')}"
    parts = [str(response.code), *_version_of(body)]
    if isinstance(items := body.get("items"), list):
        kind = str(body.get("kind")).removesuffix("List")
        texts = [_describe_object({"kind": kind} | each) for each in items[:MAX_LISTED]]
        rest = [format_count(len(items) - MAX_LISTED, "other")] if items[MAX_LISTED:] else []
        parts += (texts + rest) or ["no items"]
    elif not is_write and "metadata" in body:
        parts += shown_fields(body)
    return ", ".join(parts)


def describe_events(events: Sequence[WatchEvent]) -> str:
    """Return a text such as ``MODIFIED hits (resourceVersion 12, data={"n": "1"})``."""
    texts = [f"{each.type} {_describe_object(thaw(each.object))}" for each in events]
    return join_first(texts, MAX_LISTED) if texts else "no events"


def _describe_object(data: dict[str, Any]) -> str:
    if data.get("kind") == "Status":
        return f"{data.get('code')} {data.get('reason')}"
    fields = ", ".join((*_version_of(data), *shown_fields(data)))
    return f"{field_at(data, 'metadata.name') or ''} ({fields})".strip()


def _version_of(data: dict[str, Any]) -> Iterator[str]:
    if version := field_at(data, "metadata.resourceVersion"):
        yield f"resourceVersion {version}"
