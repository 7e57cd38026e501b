"""Strategies for a test of the scheduler: nodes without pods, and pods to create one by one.

A placement rule decides something only if it meets its counterpart, as a toleration meets a taint.
The nodes and all pods of one test case therefore share a topic.
"""

from __future__ import annotations

import re

from attrs import frozen
from hypothesis import strategies as st

from wavetank.model.cluster.config import KubeConfig
from wavetank.search.generation.competing_pods import (
    AFFINITY_RULES,
    PLACEMENT_RULES,
    POD_LABELS,
    SPREAD_RULES,
)
from wavetank.search.generation.draft import ClusterDraft, Manifest, deep_merge_json, without_nulls
from wavetank.search.generation.nodes import NODE_MANIFEST_FRAGMENTS, numbered_nodes
from wavetank.search.generation.placement import (
    HOST_PORT_RULES,
    NODE_SELECTION_RULES,
    RESOURCE_RULES,
    TOLERATION_RULES,
    with_placement_rule,
)


@frozen
class _Topic:
    """The choices for the nodes' ``zones`` and ``traits``, and for the pods' ``rules`` and ``cpu``.

    A choice that is listed several times is more likely.
    """

    zones: tuple[str, ...]
    traits: tuple[str, ...]
    rules: tuple[str, ...]
    cpu: tuple[str, ...] = ("",)
    labels: tuple[str, ...] = ("web",)


_NEED_OTHER_OBJECTS = ("overhead", "in any namespace", "in team")
"""The ends of the names of the rules that depend on a RuntimeClass or a Namespace."""

_LABELS = ("web", "web", "web", "db", "v1", "v2")
_TOPICS = {
    "requests": _Topic(
        ("a", "a", "ab"),
        ("", "", "small", "large", "one pod", "gpu", "gpu"),
        (*RESOURCE_RULES, "memory", "memory", "memory"),
        cpu=("", "", "500m", "1", "2"),
    ),
    "taints": _Topic(
        ("a", "a", "ab"),
        ("tainted", "tainted", "tainted NoExecute", "cordoned", "avoided"),
        tuple(TOLERATION_RULES),
    ),
    "selectors": _Topic(
        ("a", "ab", "ba"), ("", "pool", "other pool", "no zone"), tuple(NODE_SELECTION_RULES)
    ),
    "affinities": _Topic(
        ("a", "aa", "ab"),
        ("", "", "pool", "no zone"),
        (*AFFINITY_RULES, *("away host", "away zone", "near host", "near zone") * 3),
        labels=_LABELS,
    ),
    "spreads": _Topic(
        ("ab", "aab", "abc"),
        ("", "", "", "pool", "no zone", "tainted", "one pod"),
        (*SPREAD_RULES, *("spread zone", "spread host", "on n1") * 3),
        labels=_LABELS,
    ),
    "ports": _Topic(("a", "a", "ab"), ("",), (*HOST_PORT_RULES, "port", "port")),
}
_SHARED_TOPIC = st.shared(st.sampled_from(list(_TOPICS)), key="wavetank scheduling topic")

_SECOND_RULES = ("",) * 15 + ("on n1", "zone a", "tolerates", "memory", "away db")
"""Rules that a pod of any topic may also have."""


@st.composite
def empty_clusters(draw: st.DrawFn) -> KubeConfig:
    """Return a strategy for a scheduler and nodes with zones, labels, taints and capacities.

    It has no faults or user operations, unless the machine names some.
    """
    topic = _TOPICS[draw(_SHARED_TOPIC)]
    draft = ClusterDraft(faults={}, settings={"user_operations": ()})
    for node in numbered_nodes(draw(st.sampled_from(topic.zones)), pods=110):
        trait = draw(st.sampled_from(topic.traits))
        draft.nodes.append(deep_merge_json(node, NODE_MANIFEST_FRAGMENTS.get(trait, {})))
    return draft.to_config()


@st.composite
def pending_pods(draw: st.DrawFn) -> Manifest:
    """Return a strategy for manifests of pods that compete for the nodes of ``empty_clusters``.

    They have requests, tolerations, node selectors, affinities, topology spread or host ports. The
    name says what a pod has, as in ``web-spread-zone-1``, and pods of one name are equal.
    """
    topic = _TOPICS[draw(_SHARED_TOPIC)]
    labels = draw(st.sampled_from(topic.labels))
    cpu = draw(st.sampled_from(topic.cpu))
    usable = [each for each in topic.rules if not each.endswith(_NEED_OTHER_OBJECTS)]
    rules = [draw(st.sampled_from(["", "", *usable])), draw(st.sampled_from(_SECOND_RULES))]
    container = {"name": "web", "image": "web:1", "resources": {"requests": {"cpu": cpu or None}}}
    spec: Manifest = {"containers": [container]}
    for name in filter(None, rules):
        spec = with_placement_rule(spec, PLACEMENT_RULES[name])
    words = " ".join((labels, cpu and f"cpu {cpu}", *rules, draw(st.sampled_from("12345"))))
    metadata = {"name": re.sub(r"\W+", "-", words.lower()), "labels": POD_LABELS[labels]}
    return dict(
        without_nulls({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    )
