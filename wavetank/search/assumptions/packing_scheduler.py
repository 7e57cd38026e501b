"""Scheduler configurations that pack pods. Only scores change, so every filter still applies."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from attrs import evolve

from wavetank.core.variants.restrictions import cluster_config, with_cluster_config
from wavetank.invariants.feasibility import ZONE_LABEL
from wavetank.model.api.affinity import PreferredSchedulingTerm
from wavetank.model.api.node import Node
from wavetank.model.api.selectors import NodeSelectorTerm, Requirement
from wavetank.model.scheduler.config import (
    PLANNED_PLACEMENT,
    PlannedPods,
    ProfileConfig,
    SchedulerConfig,
)
from wavetank.model.scheduler.node_selection import MIN_FEASIBLE_NODES_TO_FIND
from wavetank.model.scheduler.score_formulas import MAX_NODE_SCORE

MAX_RANKED_NODES = 10
"""The number of nodes that are filled in order. Scores up to 100 cannot rank many more."""

_RANK_WEIGHT = 1000
"""The weight between two ranks, which outweighs a pod's own preferred node affinity.

A pod's terms are limited to 100, but ``ValidateNodeAffinityArgs`` does not limit a profile's.
"""

_DEFAULT_WEIGHTS = 20
"""An upper bound on the sum of the default plugins' weights."""


def with_packing(
    config: Any, first: Node, nodes: Sequence[Node], planned: tuple[PlannedPods, ...] = ()
) -> Any:
    """Return the configuration whose schedulers fill ``first``, its zone, and then other nodes.

    The ``planned`` pods go where they are planned instead.
    """
    cluster = cluster_config(config)
    assert cluster is not None
    terms = _ranking(first, nodes)

    def packed(profile: ProfileConfig) -> ProfileConfig:
        profile = _with_decisive_affinity(profile, terms)
        if planned:
            profile = _with_plan(profile, planned)
        if len(nodes) > MIN_FEASIBLE_NODES_TO_FIND:  # a sample of the nodes might lack ``first``
            profile = evolve(profile, percentage_of_nodes_to_score=100)
        return profile

    schedulers = tuple(
        evolve(each, profiles=tuple(map(packed, each.profiles)))
        for each in cluster.schedulers or (SchedulerConfig(),)
    )
    return with_cluster_config(config, schedulers=schedulers)


def _with_decisive_affinity(
    profile: ProfileConfig, terms: tuple[PreferredSchedulingTerm, ...]
) -> ProfileConfig:
    """Return the profile with these preferences, of which one point outweighs all other scores."""
    weight = MAX_NODE_SCORE * (_DEFAULT_WEIGHTS + sum(profile.weights.values()))
    # NodeAffinity must score, even if the user's profile has disabled it. Its filter stays off.
    disabled = tuple(
        "filter/NodeAffinity" if each == "NodeAffinity" else each
        for each in profile.disabled
        if each not in ("score/*", "score/NodeAffinity")
    )
    return evolve(
        profile,
        disabled=disabled,
        weights=profile.weights.set("NodeAffinity", weight),
        added_affinity=evolve(profile.added_affinity, preferred=terms),
    )


def _with_plan(profile: ProfileConfig, planned: tuple[PlannedPods, ...]) -> ProfileConfig:
    """Return the profile with a plan, which in turn outweighs its node affinity."""
    weight = 2 * MAX_NODE_SCORE * profile.weights["NodeAffinity"]
    weights = profile.weights.set(PLANNED_PLACEMENT, weight)
    return evolve(profile, weights=weights, planned_pods=planned)


def _ranking(first: Node, nodes: Sequence[Node]) -> tuple[PreferredSchedulingTerm, ...]:
    """Return terms that prefer ``first``, then the rest of its zone, and then the other nodes."""
    zone = first.metadata.labels.get(ZONE_LABEL)

    def distance(node: Node) -> int:
        if node == first:
            return 0
        return 1 if node.metadata.labels.get(ZONE_LABEL) == zone else 2

    ranked = sorted(nodes, key=distance)[:MAX_RANKED_NODES]
    terms = [
        PreferredSchedulingTerm(
            _RANK_WEIGHT * (len(ranked) - rank),
            NodeSelectorTerm((), (Requirement("metadata.name", "In", (node.metadata.name,)),)),
        )
        for rank, node in enumerate(ranked)
    ]
    if zone:
        # This also covers the zone's unranked nodes, and those that join later.
        in_zone = NodeSelectorTerm((Requirement(ZONE_LABEL, "In", (zone,)),))
        terms.append(PreferredSchedulingTerm(_RANK_WEIGHT * len(ranked), in_zone))
    return tuple(terms)
