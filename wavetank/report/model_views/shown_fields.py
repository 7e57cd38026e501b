"""The fields of an object's JSON that matter to a client, for the list of calls and the page."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

from wavetank.model.apiserver.last_applied import LAST_APPLIED_ANNOTATION
from wavetank.report.model_views.status_texts import describe_state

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


def shown_fields(data: dict[str, Any]) -> Iterator[str]:
    """Yield texts such as ``data={"n": "0"}``. A Secret has none."""
    kind = str(data.get("kind"))
    if kind in ("Secret", "PartialObjectMetadata"):
        return
    group = str(data.get("apiVersion")).rpartition("/")[0]
    is_custom = "." in group and not group.endswith(".k8s.io")
    usual = ("spec", "status") if is_custom else ("spec.replicas",)
    if field_at(data, "metadata.deletionTimestamp"):
        yield "terminating"
    if not is_custom and isinstance(data.get("status"), dict):
        yield from describe_state(kind, data)
    added = (*_ADDED_KEYS, *_LABELS_OF_NODE) if kind == "Pod" else _ADDED_KEYS
    for path in (*_SHOWN_FIELDS.get(kind, usual), *_SHOWN_METADATA):
        value = field_at(data, path)
        if isinstance(value, dict):
            value = {key: each for key, each in value.items() if key not in added}
        if value not in (None, {}, []):
            text = json.dumps(value, ensure_ascii=False)
            yield f"{path.rpartition('.')[2]}={shortened(text, MAX_VALUE_LENGTH)}"


def field_at(data: Any, path: str) -> Any:
    """Return the value at a path such as ``metadata.name``, or None."""
    for name in path.split("."):
        data = data.get(name) if isinstance(data, dict) else None
    return data


def shortened(text: str, length: int) -> str:
    """Return the start of a text that is longer than that."""
    return text if len(text) <= length else f"{text[: length - 1]}…"
