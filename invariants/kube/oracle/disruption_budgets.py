"""PodDisruptionBudget arithmetic: selected, healthy and required pods.

Source: Kubernetes documentation (Disruptions).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from wavetank.invariants.kube.oracle.pods import is_ready
from wavetank.invariants.kube.oracle.rollouts import resolve_percentage
from wavetank.invariants.selection import selector_matches
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget

DELETION_TIMEOUT = 120
"""Seconds for which an evicted pod that still exists counts as deleted."""


def pods_covered_by(budget: PodDisruptionBudget, pods: Iterable[Pod]) -> list[Pod]:
    """Return the pods that the budget selects."""
    return [
        pod
        for pod in pods
        if pod.metadata.namespace == budget.metadata.namespace
        and selector_matches(budget.spec.selector, pod.metadata.labels)
    ]


def count_healthy(pods: Iterable[Pod], evicted: Mapping[str, int], now: int) -> int:
    """Count the pods that are ready, not terminating and not recently evicted.

    ``evicted`` maps pod names to the eviction times that the API server recorded.
    """
    return sum(
        is_ready(pod)
        and not is_deleting(pod)
        # The default makes this true of a pod that was never evicted.
        and now - evicted.get(pod.metadata.name, now - DELETION_TIMEOUT) >= DELETION_TIMEOUT
        for pod in pods
    )


def desired_healthy(budget: PodDisruptionBudget, expected: int) -> int:
    """Return how many of ``expected`` pods the budget requires to be healthy."""
    spec = budget.spec
    if spec.max_unavailable is not None:
        return max(0, expected - resolve_percentage(spec.max_unavailable, expected, up=True))
    return resolve_percentage(spec.min_available or 0, expected, up=True)
