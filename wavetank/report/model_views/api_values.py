"""The values that a client's request or response carries, from its JSON. They hide Secrets."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

from wavetank.core.secrets.secret_texts import hide_in_message
from wavetank.invariants.plurals import format_count
from wavetank.model.api.json_mapping import thaw
from wavetank.model.api.json_text import parse_json_object
from wavetank.model.apiserver.authorization import request_attributes
from wavetank.model.apiserver.http import HttpRequest
from wavetank.model.apiserver.last_applied import LAST_APPLIED_ANNOTATION
from wavetank.model.apiserver.rendering import HttpResponse

MAX_VALUE_LENGTH = 120
MAX_LISTED_ITEMS = 3

_WORKLOAD_FIELDS = ("spec.replicas", "status.readyReplicas", "status.phase")
_FIELDS_BY_KIND = {
    "ConfigMap": ("data",),
    "Lease": ("spec.holderIdentity", "spec.renewTime"),
    "Job": ("status.active", "status.succeeded", "status.failed"),
    "Node": ("spec.unschedulable", "spec.taints"),
    "Pod": ("spec.nodeName", "status.phase"),
    "Scale": ("spec.replicas",),
}
_METADATA_FIELDS = (
    *("metadata.labels", "metadata.annotations"),
    *("metadata.finalizers", "metadata.deletionTimestamp"),
)

_KIND_BY_RESOURCE = {"configmaps": "ConfigMap", "leases": "Lease", "secrets": "Secret"}
"""A request need not name its kind."""

_HIDDEN_KINDS = ("Secret", "PartialObjectMetadata")


def describe_request_values(request: HttpRequest) -> str:
    """Return a patch, or the main fields of the object that is sent."""
    access = request_attributes(request.method, request.path, request.query)
    kind = _KIND_BY_RESOURCE.get(access.resource.partition("/")[0], "")
    if access.verb == "patch" and kind != "Secret":
        return _shortened(" ".join(request.body.split()), 2 * MAX_VALUE_LENGTH)
    body = parse_json_object(request.body) or {}
    name = _field(body, "metadata.name") if access.verb == "create" else None
    values = _values_of(body | {"kind": kind} if kind else body)
    return ", ".join((*([f"name={name}"] if name else []), *values))


def describe_response_values(response: HttpResponse) -> str:
    """Return the main fields of the object or of the list, or the message of an error."""
    body = thaw(response.body)
    if not isinstance(body, dict):
        return ""
    if body.get("kind") == "Status":
        return _shortened(str(body.get("message", "")), 2 * MAX_VALUE_LENGTH)
    items = body.get("items")
    if not isinstance(items, list):
        return describe_values(body)
    kind = str(body.get("kind")).removesuffix("List")
    lines = [
        f"{_field(each, 'metadata.name')}: {describe_values(body | {'kind': kind} | each)}"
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
    if version := _field(data, "metadata.resourceVersion"):
        yield f"rv {version}"


def _values_of(data: dict[str, Any]) -> Iterator[str]:
    yield from _version_of(data)
    kind = str(data.get("kind"))
    if kind in _HIDDEN_KINDS:
        return
    group = str(data.get("apiVersion")).rpartition("/")[0]
    is_custom = "." in group and not group.endswith(".k8s.io")
    paths = ("spec", "status") if is_custom else _FIELDS_BY_KIND.get(kind, _WORKLOAD_FIELDS)
    for path in (*paths, *_METADATA_FIELDS):
        value = _field(data, path)
        if isinstance(value, dict):
            value = {key: each for key, each in value.items() if key != LAST_APPLIED_ANNOTATION}
        if value not in (None, {}, []):
            text = _shortened(json.dumps(value, ensure_ascii=False), MAX_VALUE_LENGTH)
            yield f"{path.rpartition('.')[2]}={text}"


def _field(data: Any, path: str) -> Any:
    for name in path.split("."):
        data = data.get(name) if isinstance(data, dict) else None
    return data


def _shortened(text: str, length: int) -> str:
    text = hide_in_message(text)  # a part of a password could not be found afterwards
    return text if len(text) <= length else f"{text[: length - 1]}…"
