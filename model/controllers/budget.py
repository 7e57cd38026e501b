"""The arithmetic of a PodDisruptionBudget.

Models ``trySync``, ``getExpectedPodCount``, ``countHealthyPods`` and ``buildDisruptedPodMap`` of
the disruption controller. Rules of this file: plain values; times are seconds of the controller's
own clock.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from attrs import frozen

from wavetank.model.controllers.scaling import resolve_int_or_percent
from wavetank.model.sorts import Uid

DELETION_TIMEOUT = 120
"""Seconds after an eviction for which its pod counts as good as gone."""


@frozen
class Budget:
    """A PodDisruptionBudget's spec: at most one of the two is set; with none, no pod may go.

    ``min_available``, ``max_unavailable``: pods, or a percentage of those expected as text
    (``50%``).
    """

    min_available: int | str | None = None
    max_unavailable: int | str | None = None


@frozen
class Guarded:
    """A pod that the budget selects; ``controller`` is its controller's uid, "" for none.

    ``name``: the pod's. ``ready``: its Ready condition is true. ``terminating``: its deletion was
    asked for.
    """

    name: str
    controller: Uid = Uid("")
    ready: bool = False
    terminating: bool = False


@frozen
class BudgetStatus:
    """What the controller writes into the budget's status.

    ``disrupted`` names the pods evicted lately that are still expected to go. ``expected_pods``:
    how many there should be; ``desired_healthy``: how many of them must be healthy;
    ``current_healthy``: how many are; ``disruptions_allowed``: how many may be evicted now, at
    least 0.
    """

    expected_pods: int
    desired_healthy: int
    current_healthy: int
    disruptions_allowed: int
    disrupted: tuple[str, ...] = ()


def budget_status(
    budget: Budget,
    pods: Sequence[Guarded],
    scales: Mapping[Uid, int],
    evicted_ago: Mapping[str, int],
) -> BudgetStatus | None:
    """The status for these pods.

    ``scales`` gives ``spec.replicas`` of each controller by uid; ``evicted_ago`` the seconds
    since the eviction of each pod in ``status.disruptedPods``. None when the budget needs the
    scale of a pod's controller and there is no such controller: then the controller gives up,
    and allows no disruption.
    """
    counted = _expected(budget, pods, scales)
    if counted is None:
        return None
    expected, desired = counted
    disrupted = disrupted_still_expected(pods, evicted_ago)
    healthy = sum(pod.ready and not pod.terminating and pod.name not in disrupted for pod in pods)
    allowed = disruptions_allowed(expected, healthy, desired)
    return BudgetStatus(expected, desired, healthy, allowed, disrupted)


def disruptions_allowed(expected: int, healthy: int, desired: int) -> int:
    """How many more pods may be evicted now."""
    return max(0, healthy - desired) if expected > 0 else 0


def _expected(
    budget: Budget, pods: Sequence[Guarded], scales: Mapping[Uid, int]
) -> tuple[int, int] | None:
    """(expected pods, desired healthy), or None without the scale that it takes."""
    said = budget.min_available if budget.max_unavailable is None else budget.max_unavailable
    if said is None:
        return 0, 0
    if isinstance(budget.min_available, int):
        return len(pods), budget.min_available
    controllers = sorted({pod.controller for pod in pods})
    if any(controller not in scales for controller in controllers):
        return None
    expected = sum(scales[controller] for controller in controllers)
    count = resolve_int_or_percent(said, expected, round_up=True)
    return expected, count if budget.max_unavailable is None else max(0, expected - count)


def disrupted_still_expected(
    pods: Sequence[Guarded], evicted_ago: Mapping[str, int]
) -> tuple[str, ...]:
    """The evicted pods whose deletion is still awaited: present, not deleting, not overdue."""
    return tuple(
        pod.name
        for pod in sorted(pods, key=lambda pod: pod.name)
        if not pod.terminating
        and pod.name in evicted_ago
        and evicted_ago[pod.name] < DELETION_TIMEOUT
    )
