"""Builds a small cluster for a few objects, with their dependencies and suitable nodes.

A simulation in it is cheap however large the input is, and its trace contains nothing unrelated.
Quotas and volumes are included only if they are among the objects.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Any

from attrs import evolve

from wavetank.checks.plans import ZONE
from wavetank.invariants.kube.oracle.filters import find_unfit_reason
from wavetank.inventory.installation import as_created
from wavetank.inventory.placeholders import granted
from wavetank.inventory.workloads import about, pod_of, with_pod_spec
from wavetank.model.api.custom import CustomResource
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.node import Node
from wavetank.model.api.selectors import matches
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap

NODES_MOST = 4

GOVERNING = ("LimitRange", "PriorityClass", "RuntimeClass", "CustomResourceDefinition")
"""The kinds that affect the admission of pods and custom resources."""


def alone(config: KubeConfig, objects: Sequence[Any], nodes: int = NODES_MOST) -> KubeConfig:
    """Return the configuration with only these objects, at most ``nodes`` nodes, and no faults."""
    objects = [_near_to_who_is_there(obj, objects) for obj in objects]
    spaces = {"", *(obj.metadata.namespace for obj in objects)}
    names = set(map(about, objects))
    is_custom = any(isinstance(obj, CustomResource) for obj in objects)
    kinds = GOVERNING if is_custom else GOVERNING[:-1]
    around = [
        obj
        for obj in config.objects
        if (obj.kind == Namespace.kind and obj.metadata.name in spaces)
        or (obj.kind in kinds and obj.metadata.namespace in spaces)
    ]
    return evolve(
        config,
        nodes=_suited(config.nodes, objects, nodes),
        objects=(*(obj for obj in around if about(obj) not in names), *map(as_created, objects)),
        edits=(),
        images=(),
        bad_images=(),
        granted=granted(objects),
        faults=FrozenMap(),
    )


def _near_to_who_is_there(obj: Any, objects: Sequence[Any]) -> Any:
    """Drop a required pod affinity if the pods that it refers to were left out."""
    pod = pod_of(obj)
    if pod is None or pod.spec.affinity is None:
        return obj
    affinity, included = pod.spec.affinity, list(filter(None, map(pod_of, objects)))
    if all(
        any(matches(t.label_selector, p.metadata.labels) for p in included) for t in affinity.pod
    ):
        return obj
    return with_pod_spec(obj, evolve(pod.spec, affinity=evolve(affinity, pod_affinity=None)))


def _suited(nodes: Sequence[Node], objects: Sequence[Any], most: int) -> tuple[Node, ...]:
    """Choose at most ``most`` nodes, preferring those that accept the pods and alternating
    zones.
    """
    if len(nodes) <= most:
        return tuple(nodes)
    pods = [pod for pod in map(pod_of, objects) if pod is not None]
    seen: Counter[tuple[int, str]] = Counter()

    def rank(node: Node) -> tuple[int, int]:
        name = node.metadata.name
        against = sum(
            pod.spec.node_name != name
            if pod.spec.node_name
            else find_unfit_reason(pod, node, {name: node}, ()) is not None
            for pod in pods
        )
        sort = against, node.metadata.labels.get(ZONE, "")
        seen[sort] += 1
        return against, seen[sort]

    return tuple(sorted(nodes, key=rank)[:most])


def pods_in(config: KubeConfig) -> int:
    """Estimate the number of pods in the converged cluster."""
    owners: list[Any] = [obj for obj in config.objects if pod_of(obj) is not None]
    return sum(
        len(config.nodes) if obj.kind == "DaemonSet" else getattr(obj.spec, "replicas", 1)
        for obj in owners
    )
