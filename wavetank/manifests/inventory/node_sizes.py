"""Enlarges generated nodes for unlucky placements, so that a guessed size keeps no replicas apart.

The scheduler's own placement keeps the smaller nodes, on which pods can still run out of room.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from attrs import evolve

from wavetank.invariants.feasibility.problem import effective_requests
from wavetank.manifests import Manifests
from wavetank.manifests.inventory.nodes import one_pod_per_node_reason
from wavetank.manifests.inventory.selections import selections_of
from wavetank.manifests.inventory.workloads import Workload, top_level_workloads
from wavetank.model.api.node import Node
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.frozen_map import FrozenMap


def nodes_for_all_replicas(config: KubeConfig) -> tuple[Node, ...]:
    """Return the nodes, each with room for all pods of any one workload, Service or budget."""
    manifests = Manifests(config.objects)
    workloads = top_level_workloads(manifests)
    needed = Counter[str]()
    for group in (*([each] for each in workloads), *selections_of(manifests).values()):
        needed |= _requests_on_one_node(each for each in group if each.kind != "DaemonSet")
    needed += _requests_on_one_node(each for each in workloads if each.kind == "DaemonSet")
    return tuple(_with_room(each, needed) for each in config.nodes)


def _requests_on_one_node(workloads: Iterable[Workload]) -> Counter[str]:
    total = Counter[str]()
    for each in workloads:
        pods = 1 if each.kind == "DaemonSet" or one_pod_per_node_reason(each) else each.replicas
        total.update({name: pods * n for name, n in effective_requests(each.spec).items()})
    return total


def _with_room(node: Node, needed: Counter[str]) -> Node:
    """Double each resource until it suffices. The limit of pods is no guess, and stays."""
    allocatable = dict(node.status.allocatable)
    for name in allocatable.keys() - {"pods"}:
        while 0 < allocatable[name] < needed[name]:
            allocatable[name] *= 2
    return evolve(node, status=evolve(node.status, allocatable=FrozenMap(allocatable)))
