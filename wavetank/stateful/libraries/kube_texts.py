"""The texts of a library's Kubernetes requests, responses and events. They hide Secrets."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import Any

from wavetank.http_api.handler import IncomingRequest, ServerResponse
from wavetank.invariants.plurals import format_count, join_first
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.json_text import parse_json_object
from wavetank.model.apiserver.authorization import request_attributes
from wavetank.model.apiserver.last_applied import LAST_APPLIED_ANNOTATION
from wavetank.model.apiserver.options import parse_query
from wavetank.model.apiserver.rbac import AccessAttributes
from wavetank.model.apiserver.watching import WatchEvent
from wavetank.model.identity_cache import memoize_recent_calls
from wavetank.stateful.calls.concurrency.call_texts import MAX_LISTED
from wavetank.stateful.calls.status_texts import describe_state

MAX_VALUE_LENGTH = 120

_SHOWN_FIELDS = {
    "ConfigMap": ("data",),
    "Lease": ("spec.holderIdentity", "spec.renewTime"),
}
"""What clients keep in the kinds that they use for locks."""

_SHOWN_METADATA = ("metadata.labels", "metadata.annotations", "metadata.finalizers")

_ADDED_KEYS = (
    *(LAST_APPLIED_ANNOTATION, "pod-template-hash", "controller-revision-hash"),
    *("controller-uid", "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name"),
)
"""The labels and annotations that Kubernetes adds, and that say nothing about a client."""

_LABELS_OF_NODE = ("topology.kubernetes.io/zone", "topology.kubernetes.io/region")
"""A pod gets these when it is bound."""

_SHOWN_PARAMETERS = ("labelSelector", "fieldSelector", "resourceVersion")


@memoize_recent_calls(16)
def attributes_of(request: IncomingRequest) -> AccessAttributes:
    """Return a request's verb and object. That of a creation is named in its body."""
    path, _, query = request.target.partition("?")
    access = request_attributes(request.method, path, query)
    if access.verb != "create" or access.name:
        return access
    body = parse_json_object(request.body.decode(errors="replace"))
    return access._replace(name=str(_field(body, "metadata.name") or ""))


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
        contents = [_shortened(" ".join(text.split()), 2 * MAX_VALUE_LENGTH)]
    else:
        kind = {"configmaps": "ConfigMap", "leases": "Lease"}.get(access.resource, "")
        contents = [*_version_of(body), *_shown_fields({"kind": kind} | body)]
    return ", ".join((describe_target(access), *parameters, *contents))


@lru_cache(64)
def describe_response(response: ServerResponse, *, is_write: bool) -> str:
    """Return a response's status. That of a read also has what was read."""
    body = parse_json_object(response.content.decode(errors="replace")) or {}
    if response.code >= 400:
        status = f"{response.code} {body.get('reason', '')}".strip()
        is_routine = response.code == 409 or bool(_field(body, "details.name") and not is_write)
        return status if is_routine else f"{status}: {body.get('message', '')}"
    parts = [str(response.code), *_version_of(body)]
    if isinstance(items := body.get("items"), list):
        kind = str(body.get("kind")).removesuffix("List")
        texts = [_describe_object({"kind": kind} | each) for each in items[:MAX_LISTED]]
        rest = [format_count(len(items) - MAX_LISTED, "other")] if items[MAX_LISTED:] else []
        parts += (texts + rest) or ["no items"]
    elif not is_write and "metadata" in body:
        parts += _shown_fields(body)
    return ", ".join(parts)


def describe_events(events: Sequence[WatchEvent]) -> str:
    """Return a text such as ``MODIFIED hits (resourceVersion 12, data={"n": "1"})``."""
    texts = [f"{each.type} {_describe_object(thaw(each.object))}" for each in events]
    return join_first(texts, MAX_LISTED) if texts else "no events"


def _describe_object(data: dict[str, Any]) -> str:
    if data.get("kind") == "Status":
        return f"{data.get('code')} {data.get('reason')}"
    fields = ", ".join((*_version_of(data), *_shown_fields(data)))
    return f"{_field(data, 'metadata.name') or ''} ({fields})".strip()


def _version_of(data: dict[str, Any]) -> Iterator[str]:
    if version := _field(data, "metadata.resourceVersion"):
        yield f"resourceVersion {version}"


def _shown_fields(data: dict[str, Any]) -> Iterator[str]:
    kind = str(data.get("kind"))
    if kind in ("Secret", "PartialObjectMetadata"):
        return
    group = str(data.get("apiVersion")).rpartition("/")[0]
    is_custom = "." in group and not group.endswith(".k8s.io")
    usual = ("spec", "status") if is_custom else ("spec.replicas",)
    if _field(data, "metadata.deletionTimestamp"):
        yield "terminating"
    if not is_custom and isinstance(data.get("status"), dict):
        yield from describe_state(kind, data)
    added = (*_ADDED_KEYS, *_LABELS_OF_NODE) if kind == "Pod" else _ADDED_KEYS
    for path in (*_SHOWN_FIELDS.get(kind, usual), *_SHOWN_METADATA):
        value = _field(data, path)
        if isinstance(value, dict):
            value = {key: each for key, each in value.items() if key not in added}
        if value not in (None, {}, []):
            text = json.dumps(value, ensure_ascii=False)
            yield f"{path.rpartition('.')[2]}={_shortened(text, MAX_VALUE_LENGTH)}"


def _field(data: Any, path: str) -> Any:
    for name in path.split("."):
        data = data.get(name) if isinstance(data, dict) else None
    return data


def _shortened(text: str, length: int) -> str:
    return text if len(text) <= length else f"{text[: length - 1]}…"
