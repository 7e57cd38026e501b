"""Clusters around the scheduler's filters, scores and queue, and the descheduler."""

from __future__ import annotations

from wavetank.search.generation.choices import Choices
from wavetank.search.generation.competing_pods import (
    AFFINITY_RULES,
    PREFERENCE_RULES,
    SPREAD_RULES,
    add_competing_pods,
    add_scheduler,
    with_random_placement_rule,
)
from wavetank.search.generation.draft import LABELS, ClusterDraft
from wavetank.search.generation.nodes import add_changing_nodes
from wavetank.search.generation.placement import (
    HOST_PORT_RULES,
    NODE_SELECTION_RULES,
    RESOURCE_RULES,
    SCHEDULING_QUEUE_RULES,
    TOLERATION_RULES,
)
from wavetank.search.generation.pods import plain_pod_spec, selector_and_template
from wavetank.search.generation.policies import add_service


def node_capacity(choices: Choices, draft: ClusterDraft) -> None:
    """Pods that compete for the resources and host ports of few nodes."""
    add_changing_nodes(choices, draft, ("a", "a", "ab"), "small", "large", "one pod", "gpu")
    rules = (*RESOURCE_RULES, *HOST_PORT_RULES, "port", "port", "port")
    add_competing_pods(
        choices, draft, rules, SCHEDULING_QUEUE_RULES, ("1", "1", "2", "500m", "100m", "")
    )
    add_scheduler(choices, draft, "1.20")


def node_selection(choices: Choices, draft: ClusterDraft) -> None:
    """Pods with node selectors, node affinity and tolerations, on labelled and tainted nodes."""
    traits = ("pool", "other pool", "no zone", "tainted", "tainted NoExecute", "cordoned")
    add_changing_nodes(choices, draft, ("a", "ab"), *traits)
    add_competing_pods(choices, draft, NODE_SELECTION_RULES, (*TOLERATION_RULES, "gated"))
    add_scheduler(choices, draft, "requires pool", "1.20")


def pod_affinity(choices: Choices, draft: ClusterDraft) -> None:
    """Pods with required affinity and anti-affinity, within and across namespaces."""
    add_changing_nodes(choices, draft, ("a", "aa", "ab", "aab"), "pool", "no zone")
    rules = (*AFFINITY_RULES, *("away host", "away zone", "near host") * 3)
    add_competing_pods(choices, draft, rules, ("on n1", "lingers", "away db"))
    if choices.flag("team", 4):
        draft.add("Namespace", "shop", metadata={"labels": {"team": "a"}})
        draft.allow_patches("Namespace", "shop", {"metadata": {"labels": None}})
    add_scheduler(choices, draft, "1.20")


def topology_spread(choices: Choices, draft: ClusterDraft) -> None:
    """Pods with hard spread constraints, where some domains are full, tainted or not selected."""
    traits = ("pool", "other pool", "no zone", "tainted", "cordoned", "one pod", "avoided")
    add_changing_nodes(choices, draft, ("ab", "ab", "aab", "abc"), *traits)
    other_rules = ("on n1", "zone a", "lingers", "spread host", "tolerates")
    add_competing_pods(choices, draft, SPREAD_RULES, other_rules, counts=(3, 2, 4, 5))
    add_scheduler(choices, draft, "1.20")


def node_scoring(choices: Choices, draft: ClusterDraft) -> None:
    """Pods with preferences, on several feasible nodes that differ."""
    traits = ("pool", "no zone", "avoided", "large", "much memory", "gpu", "has image")
    add_changing_nodes(choices, draft, ("ab", "aab"), *traits, "has latest image")
    other_rules = ("memory", "gpu", "init", "tolerates key", "near zone", "prefers spread host")
    add_competing_pods(choices, draft, PREFERENCE_RULES, other_rules, ("100m", "500m", "1", ""))
    profiles = ("most allocated", "shaped", "weighs gpus", "weighs images", "prefers pool")
    add_scheduler(choices, draft, *profiles, "no scores", "no taint score")


def spread_replicas(choices: Choices, draft: ClusterDraft) -> None:
    """A ReplicaSet that default constraints spread, or that the descheduler rebalances."""
    add_changing_nodes(choices, draft, ("ab", "a", "aab"), "no zone", "large")
    web = choices.within("web")
    is_descheduled = choices.flag("descheduler")
    rules = ("spread zone", "spread host", "spread skew 2", "prefers spread zone")
    spec = with_random_placement_rule(
        web, "rule", rules if is_descheduled else (), plain_pod_spec()
    )
    replicas = web.pick("replicas", 2, 3, 4)
    if replicas:
        fields = {"replicas": replicas, **selector_and_template(LABELS, spec)}
        draft.add("ReplicaSet", "web", spec=fields)
    add_competing_pods(choices, draft, (), counts=(0, 1, 2))
    choices.sometimes("service", 3, add_service, draft, LABELS)
    if is_descheduled:
        draft.controllers.add("descheduler")
    add_scheduler(choices, draft, "hard spread", "soft spread", "soft zone spread")
    draft.emphasis |= {"add_node": 3, "edit": 1}


SUBJECTS = (
    node_capacity,
    node_selection,
    pod_affinity,
    topology_spread,
    node_scoring,
    spread_replicas,
)
