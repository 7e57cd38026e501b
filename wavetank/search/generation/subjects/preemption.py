"""Clusters in which pods of different priorities compete for full nodes."""

from __future__ import annotations

from wavetank.search.generation.choices import Choices
from wavetank.search.generation.competing_pods import add_competing_pods, add_scheduler
from wavetank.search.generation.draft import LABELS, ClusterDraft, Manifest, build_manifest
from wavetank.search.generation.nodes import add_changing_nodes
from wavetank.search.generation.placement import match_expression_selector

PRIORITY_CLASSES: dict[str, Manifest] = {
    "high": {"value": 100},
    "medium": {"value": 10},
    "low": {"value": -10},
    "highest": {"value": 1000},
    "polite": {"value": 100, "preemptionPolicy": "Never"},
}

_BUDGET_SELECTORS: dict[str, Manifest | None] = {
    "web": {"matchLabels": LABELS},
    "not db": match_expression_selector("app", "NotIn", "db"),
    "all": {},
    "nothing": None,
}


def add_priority(choices: Choices, draft: ClusterDraft, spec: Manifest, *classes: str) -> None:
    """Give a pod spec one of these priority classes; "" is none."""
    if name := choices.pick("priority", *classes):
        priority_class = build_manifest("PriorityClass", name, **PRIORITY_CLASSES[name])
        if priority_class not in draft.objects:
            draft.objects.insert(0, priority_class)  # admission needs it before the pods
        spec["priorityClassName"] = name


def preemption(choices: Choices, draft: ClusterDraft) -> None:
    """Bare pods with priorities, some of them slow to terminate or covered by a budget."""
    add_changing_nodes(choices, draft, ("a", "a", "ab", "aa"), "small", "one pod", "tainted")
    rules = ("port", "away host", "away zone", "near host", "spread zone", "on n1")
    cpu = ("2", "1", "1", "500m")
    for pod_choices, spec in add_competing_pods(
        choices, draft, rules, ("lingers",) * 4, cpu, (2, 3, 4, 5)
    ):
        add_priority(pod_choices, draft, spec, "", "", "high", *PRIORITY_CLASSES)
    if choices.flag("budget", 3):
        budget = choices.within("budget")
        fields = {
            "selector": budget.choose("selector", _BUDGET_SELECTORS, 4),
            "minAvailable": budget.pick("minAvailable", 1, 2, 0),
        }
        namespace = budget.pick("namespace", *("default",) * 5, "shop")
        draft.add("PodDisruptionBudget", "web", metadata={"namespace": namespace}, spec=fields)
    if value := choices.pick("defaultClass", *(None,) * 4, 50, -50):
        fields = {"value": value, "globalDefault": choices.pick("globalDefault", True, False)}
        draft.objects.insert(0, build_manifest("PriorityClass", "default", **fields))
    add_scheduler(choices, draft, "no preemption", "one candidate", "1.20")
    draft.emphasis["apply"] = 6


SUBJECTS = (preemption,)
