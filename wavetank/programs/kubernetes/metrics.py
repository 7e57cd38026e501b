"""The three metrics APIs for a real autoscaler. They report the declared load and memory.

They stand for servers of their own, so they read the store, and a request to them is not a step.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any
from urllib.parse import unquote

from wavetank.http_api.handler import ServerResponse, error_response
from wavetank.model.api.autoscaling import HorizontalPodAutoscaler
from wavetank.model.api.custom_resources import (
    CustomResourceDefinition,
    CustomResourceDefinitionSpec,
    CustomResourceNames,
    CustomResourceVersion,
)
from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import matches, matches_requirement
from wavetank.model.api.times import format_time
from wavetank.model.apiserver.options import parse_query
from wavetank.model.apiserver.query_selectors import parse_label_selector
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.declared_memory import declared_memory
from wavetank.model.controllers.autoscaling.metrics import (
    LOAD_ANNOTATION_PREFIX,
    annotated_metric_value,
    usage_by_pod,
)
from wavetank.model.controllers.autoscaling.replicas import CPU_SAMPLE_WINDOW

CUSTOM_METRICS_CRD = CustomResourceDefinition(
    ObjectMeta("metricvalues.custom.metrics.k8s.io", ""),
    CustomResourceDefinitionSpec(
        "custom.metrics.k8s.io",
        CustomResourceNames(plural="metricvalues", kind="MetricValue"),
        versions=(CustomResourceVersion(name="v1beta2", served=True),),
    ),
)
"""Puts the custom metrics API into discovery, where its client looks for the version."""

METRICS_PATH = re.compile(r"/apis/((custom\.|external\.|)metrics\.k8s\.io/\w+)/namespaces/(.+)")
_LIST_KINDS = {"": "PodMetrics", "custom.": "MetricValue", "external.": "ExternalMetricValue"}


def _container_metrics(
    pod: Pod, used: Mapping[str, Mapping[str, int]], memory: Mapping[str, int]
) -> list[dict[str, Any]]:
    """Return a pod's ContainerMetrics, from its containers' declared ``memory`` in bytes.

    What is ``used`` by resource and pod takes precedence, and falls on the first container. Every
    container lists every resource, or the autoscaler would ignore the pod (``getPodMetrics``).
    """
    amounts = {"memory": {name: 1000 * size for name, size in memory.items()}} if memory else {}
    for resource, by_pod in used.items():
        if pod.metadata.name in by_pod:
            amounts[resource] = {pod.spec.containers[0].name: by_pod[pod.metadata.name]}
    return [
        {"name": name, "usage": {key: f"{of.get(name, 0)}m" for key, of in amounts.items()}}
        for name in sorted(set().union(*amounts.values()))
    ]


def serve_metrics(plane: ControlPlane, target: str) -> ServerResponse:
    """Return the response to a request whose path matches ``METRICS_PATH``."""
    path, _, query = target.partition("?")
    api_version, api, rest = METRICS_PATH.findall(unquote(path))[0]
    namespace, *parts = rest.split("/")

    def nearby(kind: str) -> list[Any]:
        return [each for each in plane.objects(kind) if each.metadata.namespace == namespace]

    selector = parse_label_selector(parse_query(query).get("labelSelector", ""))
    pods = [
        p
        for p in nearby(Pod.kind)
        if all(matches_requirement(e, p.metadata.labels) for e in selector)
    ]

    def usage(metric: str) -> dict[str, int]:
        """Return the usage of the selected pods, which share the load of their scale target."""
        references = (each.spec.scale_target_ref for each in nearby(HorizontalPodAutoscaler.kind))
        targets = (
            each
            for to in references
            for each in (nearby(to.kind) if to.kind in KINDS else ())
            if each.metadata.name == to.name
            and pods
            and matches(getattr(each.spec, "selector", None), pods[0].metadata.labels)
        )
        carrier = next(targets, None) or next(iter(pods), None)
        return dict(usage_by_pod(carrier, pods, metric)) if carrier else {}

    def loads(objects: list[Any], metric: str) -> dict[str, int]:
        found = {
            each.metadata.name: annotated_metric_value(each, LOAD_ANNOTATION_PREFIX, metric)
            for each in objects
        }
        return {name: amount for name, amount in found.items() if amount is not None}

    items: list[dict[str, Any]]
    if not api:
        used = {resource: usage(resource) for resource in ("cpu", "memory")}
        memory = declared_memory(plane)
        items = [
            {
                "metadata": {"name": pod.metadata.name},
                "window": f"{CPU_SAMPLE_WINDOW}s",
                "containers": containers,
            }
            for pod in pods
            if (containers := _container_metrics(pod, used, memory.get(pod.metadata.uid, {})))
        ]
    else:
        match parts:
            case ["pods", "*", metric]:
                values = usage(metric)
            case [resource, name, metric]:
                kinds = (k for k, row in KINDS.items() if row.plural == resource.partition(".")[0])
                named = [
                    each for kind in kinds for each in nearby(kind) if each.metadata.name == name
                ]
                values = loads(named, metric)
            case _:
                values = loads(nearby(HorizontalPodAutoscaler.kind), parts[-1])
        if not values:
            return error_response(404, f"the server could not find the metric {parts[-1]}")
        items = [{"describedObject": {"name": k}, "value": f"{v}m"} for k, v in values.items()]
    items = [each | {"timestamp": format_time(plane.clock)} for each in items]
    body = {"apiVersion": api_version, "kind": f"{_LIST_KINDS[api]}List", "items": items}
    return ServerResponse(200, json.dumps(body).encode())
