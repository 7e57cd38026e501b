"""Scoring formulas for ranking feasible nodes.

Models the default Score plugins for resources, taints and node affinity as functions of plain
numbers. A score is an integer from 0 to 100, before the plugin's weight is applied. Floating-point
operations match upstream in kind and order, so that results round the same way.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from math import sqrt

MAX_NODE_SCORE = 100


def least_allocated_score(requested: int, capacity: int) -> int:
    """Return the free share of one resource in percent, rounded down."""
    return max(0, capacity - requested) * MAX_NODE_SCORE // capacity if capacity else 0


def most_allocated_score(requested: int, capacity: int) -> int:
    """Return the used share of one resource in percent, rounded down. ``capacity`` must be > 0."""
    return min(requested, capacity) * MAX_NODE_SCORE // capacity


def interpolate_shape_score(shape: Sequence[tuple[int, int]], utilization: int) -> int:
    """Interpolate a score on the piecewise linear function through (utilization, score up to
    10).
    """
    utilization = max(utilization, shape[0][0])
    for (left, low), (right, high) in pairwise(shape):
        if utilization < right:
            return 10 * low + int(10 * (high - low) * (utilization - left) / (right - left))
    return 10 * shape[-1][1]


def balanced_resource_score(usage: Sequence[tuple[int, int]]) -> int:
    """Return 100 minus the standard deviation of the resources' utilization, in percent.

    ``usage`` lists (requested, capacity), including the pod. Resources without capacity are
    skipped.
    """
    shares = [min(1.0, requested / capacity) for requested, capacity in usage if capacity > 0]
    deviation = 0.0
    if len(shares) == 2:
        deviation = abs((shares[0] - shares[1]) / 2)
    elif shares:
        mean = sum(shares) / len(shares)
        deviation = sqrt(sum((share - mean) ** 2 for share in shares) / len(shares))
    return int((1 - deviation) * MAX_NODE_SCORE)


def balanced_resource_score_1_20(cpu: tuple[int, int], memory: tuple[int, int]) -> int:
    """Return the 1.20 score: 0 on a full node, else 100 minus the difference in utilization."""
    if any(requested >= capacity for requested, capacity in (cpu, memory)):
        return 0
    shares = [requested / capacity for requested, capacity in (cpu, memory)]
    return int((1 - abs(shares[0] - shares[1])) * MAX_NODE_SCORE)


def default_normalize_scores(raw: Sequence[int], *, reverse: bool = False) -> tuple[int, ...]:
    """Scale raw counts to 0..100 relative to the largest; use ``reverse`` if fewer is better."""
    if not any(raw):
        return (MAX_NODE_SCORE if reverse else 0,) * len(raw)
    highest = max(raw)
    scaled = (MAX_NODE_SCORE * count // highest for count in raw)
    return tuple(MAX_NODE_SCORE - score if reverse else score for score in scaled)


def min_max_normalize(raw: Sequence[int], least: int, most: int) -> list[int]:
    """Scale the values linearly from the range ``least``..``most`` to 0..100."""
    if most == least:
        return [0 for _ in raw]
    return [int(MAX_NODE_SCORE * ((score - least) / (most - least))) for score in raw]
