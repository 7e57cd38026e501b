"""Strategies for a test of the scheduler: nodes without pods, and pods to create one by one.

A placement rule decides something only if it meets its counterpart, as a toleration meets a taint.
The nodes and all pods of one test case therefore share a topic.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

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
from wavetank.search.generation.strategies import validate_names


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
        (*RESOURCE_RULES, *("memory",) * 5),
        cpu=("", "", "", "500m", "1", "2"),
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
        (*AFFINITY_RULES, *("", "", "away host", "away zone", "near host", "near zone") * 6),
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
_TOPIC_OF_CASE = st.shared(st.builds(lambda: list[_Topic]()), key="wavetank scheduling topic")

_SECOND_RULES = ("",) * 15 + ("on n1", "zone a", "tolerates", "memory", "away db")
"""Rules that a pod of any topic may also have."""


def empty_clusters(*topics: str) -> st.SearchStrategy[KubeConfig]:
    """Return a strategy for a scheduler and nodes with zones, labels, taints and capacities.

    The nodes, and the ``pending_pods`` of the same test case, are about one of ``topics``:
    ``requests``, ``taints``, ``selectors``, ``affinities``, ``spreads`` or ``ports``; by default,
    any. One test for each topic finds more, because Hypothesis mostly varies its first few cases.
    The cluster has no faults or user operations, unless the machine names some.
    """
    return _empty_cluster(validate_names("topic", topics, _TOPICS))


def pending_pods() -> st.SearchStrategy[Manifest]:
    """Return a strategy for manifests of pods that compete for the nodes of ``empty_clusters``.

    They have requests, tolerations, node selectors, affinities, topology spread or host ports. The
    name says what a pod has, as in ``web-spread-zone-1``, and pods of one name are equal.
    """
    return _pending_pod()


def _draw_topic(draw: st.DrawFn, names: Sequence[str]) -> _Topic:
    """Return the topic of the test case. The first call chooses it."""
    chosen = draw(_TOPIC_OF_CASE)
    if not chosen:
        chosen.append(_TOPICS[draw(st.sampled_from(names))])
    return chosen[0]


@st.composite
def _empty_cluster(draw: st.DrawFn, topics: Sequence[str]) -> KubeConfig:
    topic = _draw_topic(draw, topics)
    draft = ClusterDraft(faults={}, settings={"user_operations": ()})
    for node in numbered_nodes(draw(st.sampled_from(topic.zones)), pods=110):
        trait = draw(st.sampled_from(topic.traits))
        draft.nodes.append(deep_merge_json(node, NODE_MANIFEST_FRAGMENTS.get(trait, {})))
    return draft.to_config()


@st.composite
def _pending_pod(draw: st.DrawFn) -> Manifest:
    topic = _draw_topic(draw, list(_TOPICS))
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
