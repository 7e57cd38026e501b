"""The Score plugins: among the nodes where a pod can run, how good each one is.

Models the default Score plugins (``pkg/scheduler/framework/plugins``). Rules of this file: a
plugin is asked about all these nodes at once and answers with a number for each, as it is before
normalisation; or with None where it has nothing to say of the pod.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import TypeAlias

from wavetank.model.api.pod import Container, Pod
from wavetank.model.api.selectors import matches_term, tolerates
from wavetank.model.scheduler.config import ProfileConfig
from wavetank.model.scheduler.scores import (
    MAX_NODE_SCORE,
    balanced_allocation,
    least_allocated,
    most_allocated,
    on_shape,
)
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot, counted_requests, pod_requests
from wavetank.model.scheduler.tally import tally

Usage: TypeAlias = tuple[tuple[int, int], ...]
"""(used with the pod, capacity) of some resources of one node."""

SMALLEST_IMAGE, LARGEST_IMAGE = 23 * 1024**2, 1000 * 1024**2
"""Bytes between which the images of a container count (``imagelocality``)."""


def taint_toleration_scores(pod: Pod, nodes: Sequence[NodeInfo]) -> list[int]:
    """How many taints say PreferNoSchedule and are not tolerated."""
    stood = pod.spec.tolerations
    return [
        sum(
            taint.effect == "PreferNoSchedule" and not any(tolerates(each, taint) for each in stood)
            for taint in info.node.spec.taints
        )
        if info.node.spec.taints
        else 0
        for info in nodes
    ]


def node_affinity_scores(
    pod: Pod, nodes: Sequence[NodeInfo], args: ProfileConfig
) -> list[int] | None:
    """The weights of the preferred terms that the node matches."""
    affinity = pod.spec.affinity
    terms = args.added_affinity.preferred + (() if affinity is None else affinity.preferred_nodes)
    if not terms:
        return None
    return [
        sum(
            term.weight
            for term in terms
            if matches_term(term.preference, info.node.metadata.labels, info.name)
        )
        for info in nodes
    ]


def image_locality_scores(
    containers: Sequence[Container], nodes: Sequence[NodeInfo], snapshot: Snapshot
) -> list[int] | None:
    """More of the images are there already, by size; one that few nodes have counts less."""
    having = tally(_images_on, None, snapshot.nodes)
    wanted = [with_tag(container.image) for container in containers]
    shares = [(name, having[name] / len(snapshot.nodes)) for name in wanted if name in having]
    if not shares:
        return None
    least, most = SMALLEST_IMAGE, LARGEST_IMAGE * len(wanted)
    there = (sum(int(info.images.get(name, 0) * share) for name, share in shares) for info in nodes)
    return [MAX_NODE_SCORE * (min(max(e, least), most) - least) // (most - least) for e in there]


def _images_on(_: None, info: NodeInfo) -> Iterable[tuple[str, int]]:
    return [(name, 1) for name in info.images]


def with_tag(image: str) -> str:
    """The name of an image with the tag that it has when it names none."""
    return image if image.rfind(":") > image.rfind("/") else f"{image}:latest"


def allocation_scores(pod: Pod, nodes: Sequence[NodeInfo], args: ProfileConfig) -> list[int]:
    """How full each node would be, by the profile's strategy."""
    rows = usage(nodes, args.resources, counted_requests(pod), counted=True)
    weights = tuple(args.resources.values())
    return [_allocation(row, weights, args.scoring_strategy, args.shape) for row in rows]


@lru_cache(maxsize=16384)
def _allocation(row: Usage, weights: tuple[int, ...], strategy: str, shape: Usage) -> int:
    """The weighted mean over the resources that the node has."""
    is_shaped = strategy == "RequestedToCapacityRatio"
    formula = least_allocated if strategy == "LeastAllocated" else most_allocated
    total = weighed = 0
    for at, (used, capacity) in enumerate(row):
        if not capacity:
            continue
        score = on_shape(shape, formula(used, capacity)) if is_shaped else formula(used, capacity)
        if score or not is_shaped:
            total, weighed = total + score * weights[at], weighed + weights[at]
    if not weighed:
        return 0
    return int(total / weighed + 0.5) if is_shaped else total // weighed


def balanced_allocation_scores(
    pod: Pod, nodes: Sequence[NodeInfo], args: ProfileConfig
) -> list[int] | None:
    """Even use of the resources is better; a pod that requests none of them is skipped."""
    wanted = pod_requests(pod)
    if not any(map(wanted.get, args.balanced_resources)):
        return None
    return list(map(_balance, usage(nodes, args.balanced_resources, wanted, counted=False)))


@lru_cache(maxsize=16384)
def _balance(row: Usage) -> int:
    return balanced_allocation(row)


def usage(
    nodes: Sequence[NodeInfo], names: Iterable[str], more: Mapping[str, int], *, counted: bool
) -> Iterable[Usage]:
    """Of each node with ``more`` on it, by what its pods are ``counted`` as or by their requests.

    No node has any of an extended resource that the pod does not ask for.
    """
    columns = []
    for name in names:
        amount = more.get(name, 0)
        matters = amount or name in ("cpu", "memory", "ephemeral-storage")
        columns.append(
            [
                (
                    (info.counted if counted else info.requested).get(name, 0) + amount,
                    info.node.status.allocatable.get(name, 0) if matters else 0,
                )
                for info in nodes
            ]
        )
    return zip(*columns, strict=True) if columns else [()] * len(nodes)
