"""PodDisruptionBudget status calculation.

Models ``trySync``, ``getExpectedPodCount``, ``countHealthyPods`` and ``buildDisruptedPodMap`` of
the disruption controller, as functions of plain values. Times are in seconds on the controller's
clock.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from wavetank.model.controllers.deployment_scaling import resolve_int_or_percent
from wavetank.model.semantic_types import Uid
from wavetank.model.values import frozen

DELETION_TIMEOUT = 120
"""Seconds after an eviction during which the pod counts as disrupted."""


@frozen
class PdbSpec:
    """A PodDisruptionBudget's spec.

    ``min_available``, ``max_unavailable``: a pod count, or a percentage of the expected pods
    (``50%``). At most one is set. If neither is, no disruption is allowed.
    """

    min_available: int | str | None = None
    max_unavailable: int | str | None = None


@frozen
class SelectedPod:
    """A pod selected by a PodDisruptionBudget.

    - ``name``: the pod's name.
    - ``controller``: the UID of its controller, or "".
    - ``ready``: whether its Ready condition is true.
    - ``terminating``: whether its deletion has been requested.
    """

    name: str
    controller: Uid = Uid("")
    ready: bool = False
    terminating: bool = False


@frozen
class PdbStatus:
    """A PodDisruptionBudget's status.

    - ``expected_pods``: the number of pods that should exist.
    - ``desired_healthy``: the minimum number of healthy pods.
    - ``current_healthy``: the current number of healthy pods.
    - ``disruptions_allowed``: the number of evictions allowed now, at least 0.
    - ``disrupted``: names of recently evicted pods whose deletion is still expected.
    """

    expected_pods: int
    desired_healthy: int
    current_healthy: int
    disruptions_allowed: int
    disrupted: tuple[str, ...] = ()


def compute_pdb_status(
    budget: PdbSpec,
    pods: Sequence[SelectedPod],
    scales: Mapping[Uid, int],
    evicted_ago: Mapping[str, int],
) -> PdbStatus | None:
    """Compute the budget's status from the pods it selects.

    ``scales`` maps each controller's UID to its ``spec.replicas``. ``evicted_ago`` maps each pod in
    ``status.disruptedPods`` to the seconds since its eviction. Return None if the budget needs the
    scale of a controller that does not exist; the sync then fails and allows no disruption.
    """
    counted = _expected_pod_count(budget, pods, scales)
    if counted is None:
        return None
    expected, desired = counted
    disrupted = pending_disrupted_pods(pods, evicted_ago)
    healthy = sum(pod.ready and not pod.terminating and pod.name not in disrupted for pod in pods)
    allowed = disruptions_allowed(expected, healthy, desired)
    return PdbStatus(expected, desired, healthy, allowed, disrupted)


def disruptions_allowed(expected: int, healthy: int, desired: int) -> int:
    """Return how many more pods can be evicted now."""
    return max(0, healthy - desired) if expected > 0 else 0


def _expected_pod_count(
    budget: PdbSpec, pods: Sequence[SelectedPod], scales: Mapping[Uid, int]
) -> tuple[int, int] | None:
    """Return (expected pods, desired healthy), or None if a required scale is missing."""
    controllers = {pod.controller for pod in pods}
    has_all_scales = all(controller in scales for controller in controllers)
    scale = sum(scales[controller] for controller in controllers) if has_all_scales else None
    return expected_and_desired_healthy(budget, len(pods), scale)


def expected_and_desired_healthy(
    budget: PdbSpec, pods: int, scale: int | None
) -> tuple[int, int] | None:
    """Return (expected pods, desired healthy) for a budget that selects this many ``pods``.

    ``scale`` is the sum of their controllers' replicas, or None if one is missing. Return None if
    the budget needs that sum.
    """
    limit = budget.min_available if budget.max_unavailable is None else budget.max_unavailable
    if limit is None:
        return 0, 0
    if isinstance(budget.min_available, int):
        return pods, budget.min_available
    if scale is None:
        return None
    count = resolve_int_or_percent(limit, scale, round_up=True)
    return scale, count if budget.max_unavailable is None else max(0, scale - count)


def pending_disrupted_pods(
    pods: Sequence[SelectedPod], evicted_ago: Mapping[str, int]
) -> tuple[str, ...]:
    """Return the evicted pods that still exist, are not terminating and have not timed out."""
    return tuple(
        pod.name
        for pod in sorted(pods, key=lambda pod: pod.name)
        if not pod.terminating
        and pod.name in evicted_ago
        and evicted_ago[pod.name] < DELETION_TIMEOUT
    )
