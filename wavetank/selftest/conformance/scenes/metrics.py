"""The three metrics APIs for a real autoscaler. They report what a scene's objects declare."""

from __future__ import annotations

import time
from math import ceil
from typing import Any

from wavetank.model.api.quantity import parse_quantity
from wavetank.model.api.times import format_time
from wavetank.model.controllers.autoscaling.metrics import (
    LOAD_ANNOTATION_PREFIX,
    USAGE_ANNOTATION_PREFIX,
)

LIST_KIND_BY_METRICS_API = {
    "metrics.k8s.io/v1beta1": "PodMetricsList",
    "custom.metrics.k8s.io/v1beta2": "MetricValueList",
    "external.metrics.k8s.io/v1beta1": "ExternalMetricValueList",
}
"""The kind of each API's responses."""


def metric_items(objects: list[Any], path: list[str], app: str) -> list[Any]:
    """Return the metric items for ``path`` below a namespace. ``app`` is the selected pods'
    label.
    """
    now = {"timestamp": format_time(int(time.time()))}
    match path:
        case ["pods"]:
            used = {name: _pod_usage_values(objects, app, name) for name in ("cpu", "memory")}
            return [
                now | {"metadata": {"name": pod}, "window": "30s", "containers": [container]}
                for pod in used["cpu"] | used["memory"]
                for container in [
                    {"name": "c", "usage": {k: v[pod] for k, v in used.items() if pod in v}}
                ]
            ]
        case ["pods", "*", metric]:
            values = _pod_usage_values(objects, app, metric)
        case [plural, name, metric]:
            of_kind = [each for each in objects if plural.startswith(each["kind"].lower())]
            values = {
                k: v
                for k, v in _annotated_values(of_kind, LOAD_ANNOTATION_PREFIX + metric).items()
                if k == name
            }
        case _:
            scalers = [each for each in objects if each["kind"] == "HorizontalPodAutoscaler"]
            values = _annotated_values(scalers, LOAD_ANNOTATION_PREFIX + path[0])
    return [now | {"describedObject": {"name": k}, "value": v} for k, v in values.items()]


def _annotated_values(objects: list[Any], annotation: str) -> dict[str, str]:
    annotations = {
        each["metadata"]["name"]: each["metadata"].get("annotations", {}) for each in objects
    }
    return {
        name: values[annotation] for name, values in annotations.items() if annotation in values
    }


def _pod_usage_values(objects: list[Any], app: str, metric: str) -> dict[str, str]:
    pods = [e for e in objects if e["kind"] == "Pod" and e["metadata"]["labels"]["app"] == app]
    takes_load = {
        each["metadata"]["name"]: "deletionTimestamp" not in each["metadata"]
        and any(condition["status"] == "True" for condition in each["status"].get("conditions", ()))
        for each in pods
        if each["status"]["phase"] == "Running"
    }
    load = _annotated_values(objects, LOAD_ANNOTATION_PREFIX + metric).get(app)
    share = ceil(parse_quantity(load or "0", 1000) / max(1, sum(takes_load.values())))
    shares = {
        name: f"{share}m" if is_serving else "0m" for name, is_serving in takes_load.items() if load
    }
    return shares | _annotated_values(pods, USAGE_ANNOTATION_PREFIX + metric)
