"""Nodes for manifests that have none: as kubelets would register them, three in three zones."""

from __future__ import annotations

from collections.abc import Sequence

from attrs import evolve

from wavetank.checks.workloads import with_pods, workloads
from wavetank.invariants.feasibility.problem import requests_of
from wavetank.manifests import Manifests
from wavetank.model.api.node import Node
from wavetank.model.api.quantity import format_amount
from wavetank.model.cluster.config import GIB, KubeConfig
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.config import DEFAULT_SCHEDULER, ProfileConfig, SchedulerConfig

ROOM = {"cpu": 2000, "memory": 4 * GIB, "ephemeral-storage": 50 * GIB}
"""Of the smallest node that is made up: millicores, bytes, bytes."""

SIZES = (1, 2, 4, 8, 16, 32)
"""How many times that a node may have."""

PODS = 110


def nodes_of(manifests: Manifests) -> tuple[Node, ...]:
    """The nodes among the manifests; where there are none, three that are made up.

    Two of these have room for all pods and one more, unless no usual machine is as large.
    """
    nodes: tuple[Node, ...] = manifests.of_kind("Node")
    if nodes:
        return nodes
    asked = [(w.replicas or 2, requests_of(w.spec)) for w in with_pods(manifests)]

    def suffices(size: int) -> bool:
        return all(
            sum(pods * each.get(name, 0) for pods, each in asked)
            + 2 * max((each.get(name, 0) for _, each in asked), default=0)
            <= 2 * size * amount
            for name, amount in ROOM.items()
        )

    size = next(filter(suffices, SIZES), SIZES[-1])
    return tuple(_as_registered(node, size) for node in KubeConfig().nodes)


def nodes_remark(nodes: Sequence[Node]) -> str:
    """That they are made up, and what they have."""
    names = ", ".join(node.metadata.name for node in nodes)
    cpu, memory, disk = (format_amount(name, nodes[0].status.allocatable[name]) for name in ROOM)
    size = f"{cpu} cpu, {memory} of memory, {disk} of ephemeral storage, {PODS} pods"
    return f"no Node among the manifests: made up three, {names} (each {size})"


def _as_registered(node: Node, size: int) -> Node:
    """With the labels and the room that every kubelet tells."""
    labels = {
        **dict(node.metadata.labels.items()),
        "kubernetes.io/os": "linux",
        "kubernetes.io/arch": "amd64",
        "beta.kubernetes.io/os": "linux",
        "beta.kubernetes.io/arch": "amd64",
        "topology.kubernetes.io/region": "region-1",
    }
    room = {name: size * amount for name, amount in ROOM.items()} | {"pods": PODS}
    return evolve(
        node,
        metadata=evolve(node.metadata, labels=FrozenMap(labels)),
        status=evolve(node.status, allocatable=FrozenMap(room)),
    )


def schedulers_for(manifests: Manifests) -> tuple[SchedulerConfig, ...]:
    """Where pods name schedulers of their own, the default one stands in for all of them."""
    names = {DEFAULT_SCHEDULER, *(each.spec.scheduler_name for each in workloads(manifests))}
    return (SchedulerConfig(tuple(map(ProfileConfig, sorted(names)))),) if len(names) > 1 else ()
