"""A small cluster for a few of the objects: with what their pods need, on nodes that suit them.

Rules of this file: what is tried there costs little however large the whole is, and its story is
about nothing else. Quotas and volumes are there only where they are among the few.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Any

from attrs import evolve

from wavetank.checks.causes import about
from wavetank.checks.needs import granted
from wavetank.checks.plans import ZONE
from wavetank.checks.workloads import pod_of
from wavetank.invariants.kube.pods import why_not_on
from wavetank.model.api.config import Secret
from wavetank.model.api.custom import CustomResource
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap

NODES_MOST = 4

GOVERNING = ("LimitRange", "PriorityClass", "RuntimeClass", "CustomResourceDefinition")
"""Kinds that have a say in what pods and custom resources are."""


def alone(config: KubeConfig, objects: Sequence[Any], nodes: int = NODES_MOST) -> KubeConfig:
    """The cluster of ``config`` with just these objects, so many nodes at most, and no fault."""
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


def _suited(nodes: Sequence[Node], objects: Sequence[Any], most: int) -> tuple[Node, ...]:
    """Those first that let the pods in, a zone after the other."""
    if len(nodes) <= most:
        return tuple(nodes)
    pods = [pod for pod in map(pod_of, objects) if pod is not None]
    seen: Counter[tuple[int, str]] = Counter()

    def rank(node: Node) -> tuple[int, int]:
        name = node.metadata.name
        against = sum(
            pod.spec.node_name != name
            if pod.spec.node_name
            else why_not_on(pod, node, {name: node}, ()) is not None
            for pod in pods
        )
        sort = against, node.metadata.labels.get(ZONE, "")
        seen[sort] += 1
        return against, seen[sort]

    return tuple(sorted(nodes, key=rank)[:most])


def pods_in(config: KubeConfig) -> int:
    """About how many pods the cluster has when it is at rest."""
    owners: list[Any] = [obj for obj in config.objects if pod_of(obj) is not None]
    return sum(
        len(config.nodes) if obj.kind == "DaemonSet" else getattr(obj.spec, "replicas", 1)
        for obj in owners
    )


BLANK = "e30="
"""``{}`` in base64, which every type of Secret takes."""


def as_created(obj: Any) -> Any:
    """The object as it is put into a world, and so into traces: of a Secret only the keys."""
    if isinstance(obj, Secret):
        keys = (*obj.data, *(obj.rest.get("stringData") or ()))
        notes = obj.metadata.annotations.discard("kubectl.kubernetes.io/last-applied-configuration")
        return evolve(
            obj,
            metadata=evolve(obj.metadata, annotations=notes),
            data=FrozenMap(dict.fromkeys(keys, BLANK)),
            rest=obj.rest.discard("stringData"),
        )
    if isinstance(obj, Pod):
        obj = evolve(obj, spec=evolve(obj.spec, node_name=""))
    pod = pod_of(obj)
    return _let_through(obj) if pod is not None and GATES in pod.spec.rest else obj


GATES = "schedulingGates"


def _let_through(obj: Any) -> Any:
    """Without the scheduling gates of its pods: whoever would lift them does not run here."""
    if isinstance(obj, PodSpec):
        return evolve(obj, rest=obj.rest.discard(GATES))
    name = next(each for each in ("spec", "job_template", "template") if hasattr(obj, each))
    return evolve(obj, **{name: _let_through(getattr(obj, name))})
