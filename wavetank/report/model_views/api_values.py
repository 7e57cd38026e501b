"""The values that a client's request or response carries, from its JSON. They hide Secrets."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.invariants.plurals import format_count
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.json_text import parse_json_object
from wavetank.model.apiserver.authorization import request_attributes
from wavetank.model.apiserver.http import HttpRequest
from wavetank.model.apiserver.rendering import HttpResponse
from wavetank.report.model_views.shown_fields import (
    MAX_VALUE_LENGTH,
    field_at,
    shortened,
    shown_fields,
)

MAX_LISTED_ITEMS = 3

_KIND_BY_RESOURCE = {"configmaps": "ConfigMap", "leases": "Lease", "secrets": "Secret"}
"""A request need not name its kind."""


def describe_request_values(request: HttpRequest) -> str:
    """Return a patch, or the main fields of the object that is sent."""
    access = request_attributes(request.method, request.path, request.query)
    kind = _KIND_BY_RESOURCE.get(access.resource.partition("/")[0], "")
    if access.verb == "patch" and kind != "Secret":
        return _safe_start(" ".join(request.body.split()))
    body = parse_json_object(request.body) or {}
    name = field_at(body, "metadata.name") if access.verb == "create" else None
    values = _values_of(body | {"kind": kind} if kind else body)
    return ", ".join((*([f"name={name}"] if name else []), *values))


def describe_response_values(response: HttpResponse) -> str:
    """Return the main fields of the object or of the list, or the message of an error."""
    body = thaw(response.body)
    if not isinstance(body, dict):
        return ""
    if body.get("kind") == "Status":
        return _safe_start(str(body.get("message", "")))
    items = body.get("items")
    if not isinstance(items, list):
        return describe_values(body)
    kind = str(body.get("kind")).removesuffix("List")
    lines = [
        f"{field_at(each, 'metadata.name')}: {describe_values(body | {'kind': kind} | each)}"
        for each in items[:MAX_LISTED_ITEMS]
    ]
    head = ", ".join((*_version_of(body), format_count(len(items), "item")))
    return "\n".join((head, *lines))


def describe_contents(data: dict[str, Any]) -> str:
    """Return what clients keep in a ConfigMap or a Lease, or "" for any other object."""
    is_storage = data.get("kind") in ("ConfigMap", "Lease")
    return describe_values(data | {"metadata": {}}) if is_storage else ""


def describe_values(data: dict[str, Any]) -> str:
    """Return a text such as ``rv 29, data={"n": "0"}``."""
    return ", ".join(_values_of(data))


def _version_of(data: dict[str, Any]) -> Iterator[str]:
    if version := field_at(data, "metadata.resourceVersion"):
        yield f"rv {version}"


def _values_of(data: dict[str, Any]) -> Iterator[str]:
    yield from _version_of(data)
    yield from map(hide_in_message, shown_fields(data))


def _safe_start(text: str) -> str:
    return shortened(hide_in_message(text), 2 * MAX_VALUE_LENGTH)
