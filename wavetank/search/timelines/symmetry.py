"""Keeps one of each set of symmetric targets, for the last disturbance of a timeline.

Controllers and the scheduler break ties by name, so a crash of one of two equal nodes can differ
from that of the other if a rollout follows. Targets therefore count as symmetric only in a cluster
that has converged, and only if their nodes are neighbours in the order of the names.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable
from typing import Any, cast

from attrs import astuple

from wavetank.core.variants.convergence import pending_work
from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.node import HOSTNAME_LABEL, ZONE_LABEL, Node
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.heartbeats import can_send_heartbeat
from wavetank.model.grouping import group_pairs
from wavetank.model.interface import Action

_ASYMMETRIC_KINDS = ("Job", "CronJob", "HorizontalPodAutoscaler", "PersistentVolume")
"""The kinds that start or remove pods later, or tie them to nodes."""


def without_symmetric_targets(plane: ControlPlane, actions: list[Action]) -> list[Action]:
    """Return the first of each set of actions that differ only in a symmetric node or pod."""
    pods = plane.objects(Pod)
    if any(map(plane.objects, _ASYMMETRIC_KINDS)) or not all(map(_is_movable, pods)):
        return actions
    if plane.node_operations or pending_work(plane):
        return actions
    classes = _node_classes(plane)
    for pod in pods:
        classes[key_of(pod)] = _role(pod), classes.get(pod.spec.node_name, pod.spec.node_name)
    first: dict[tuple[object, ...], Action] = {}
    for action in actions:
        values = astuple(cast(Any, action), recurse=False)
        targets = (classes.get(each, each) if isinstance(each, str) else each for each in values)
        first.setdefault((type(action), *targets), action)
    return list(first.values())


def _is_movable(pod: Pod) -> bool:
    """Return whether a pod is ready, and its spec prefers no node by a name or a zone."""
    owner = controller_of(pod)
    spec = pod.spec
    is_pinned = owner is None or spec.node_selector.keys() & {HOSTNAME_LABEL, ZONE_LABEL}
    has_affinity = spec.affinity is not None and spec.affinity.node_affinity is not None
    is_free = not is_pinned and (not has_affinity or (owner and owner.kind) == "DaemonSet")
    return is_free and bool(pod.status.ready) and pod.metadata.deletion_timestamp is None


def _role(pod: Pod) -> str:
    """Return what interchangeable pods share: their owner, unless that is a StatefulSet."""
    owner = controller_of(pod)
    return pod.metadata.uid if owner is None or owner.kind == "StatefulSet" else owner.uid


def _node_classes(plane: ControlPlane) -> dict[str, Hashable]:
    """Return, by node, the first of the adjacent nodes that are equal and run equal pods."""
    nodes = plane.objects(Node)
    roles = group_pairs((pod.spec.node_name, _role(pod)) for pod in plane.objects(Pod))
    zones = Counter(node.metadata.labels.get(ZONE_LABEL) for node in nodes)
    classes: dict[str, Hashable] = {}
    previous = None
    first = ""
    for node in sorted(nodes, key=lambda each: each.metadata.name):
        name = node.metadata.name
        labels = dict(node.metadata.labels.items())
        labels.pop(HOSTNAME_LABEL, None)
        if zones[labels.get(ZONE_LABEL)] == 1:
            labels.pop(ZONE_LABEL, None)
        view = (
            labels,
            node.spec,
            node.status.allocatable,
            node.status.ready,
            plane.infrastructure and can_send_heartbeat(plane, name),
            sorted(roles.get(name, ())),
        )
        previous, first = view, first if view == previous else name
        classes[name] = "node", first
    return classes
