"""Good objects of a few kinds as JSON data, and ways to spoil them."""

from __future__ import annotations

from typing import Any

from wavetank.model.api.kinds import validate_object_create
from wavetank.model.api.object_codec import decode_object, prepare_for_storage

POD_1 = "spec.containers.0"
"""The path of a pod's first container."""

POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web"},
    "spec": {"containers": [{"name": "c", "image": "web:1"}]},
}
WEB = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web"},
    "spec": {
        "selector": {"matchLabels": {"app": "web"}},
        "template": {"metadata": {"labels": {"app": "web"}}, "spec": POD["spec"]},
    },
}
SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web"},
    "spec": {"ports": [{"port": 80}], "selector": {"app": "web"}},
}
BUDGET = {
    "apiVersion": "policy/v1",
    "kind": "PodDisruptionBudget",
    "metadata": {"name": "web"},
    "spec": {"maxUnavailable": 1, "selector": {}},
}
JOB = {
    "apiVersion": "batch/v1",
    "kind": "Job",
    "metadata": {"name": "once"},
    "spec": {"template": {"spec": {"restartPolicy": "Never", **POD["spec"]}}},  # type: ignore[dict-item]
}


def with_value_at(data: Any, path: str, value: Any) -> Any:
    """The data with the value at a path of names and numbers; None takes it out."""
    first, _, rest = path.partition(".")
    key: Any = int(first) if first.isdecimal() else first
    copy = list(data) if isinstance(data, list) else dict(data)
    if rest:
        inner = copy[key] if isinstance(copy, list) else copy.get(key, {})
        copy[key] = with_value_at(inner, rest, value)
    elif value is None:
        del copy[key]
    else:
        copy[key] = value
    return copy


def stored_object(data: Any) -> Any:
    return prepare_for_storage(decode_object(data))


def validation_causes(data: Any) -> list[tuple[str, str]]:
    return [
        (each.field, each.reason.removeprefix("FieldValue"))
        for each in validate_object_create(stored_object(data))
    ]
