"""Generated policies and Services that apply to a workload's pods."""

from __future__ import annotations

from wavetank.search.generation.choices import Choices
from wavetank.search.generation.draft import ClusterDraft, Manifest


def add_policies(choices: Choices, draft: ClusterDraft, labels: Manifest) -> None:
    """Sometimes add a PodDisruptionBudget, a ResourceQuota or a Service for these pods."""
    choices.sometimes("budget", 8, add_budget, draft, labels)
    choices.sometimes("quota", 8, add_quota, draft)
    choices.sometimes("service", 10, add_service, draft, labels)


def add_budget(choices: Choices, draft: ClusterDraft, labels: Manifest, name: str = "web") -> None:
    """Add a PodDisruptionBudget."""
    bound = choices.pick("bound", "minAvailable", "maxUnavailable")
    spec = {"selector": {"matchLabels": labels}, bound: choices.pick("count", 1, 0, 2, "50%")}
    draft.add("PodDisruptionBudget", name, spec=spec)
    draft.emphasis["drain"] = 4


def add_quota(choices: Choices, draft: ClusterDraft, name: str = "quota") -> None:
    """Add a ResourceQuota that is scarce."""
    draft.add("ResourceQuota", name, spec={"hard": {"pods": str(choices.pick("pods", 2, 1, 3, 0))}})


def add_service(choices: Choices, draft: ClusterDraft, labels: Manifest, name: str = "web") -> None:
    """Add a Service."""
    spec = {"selector": labels, "ports": [{"port": 80, "targetPort": 8080}]}
    draft.add("Service", name, spec=spec | {"publishNotReadyAddresses": choices.flag("unready", 4)})
