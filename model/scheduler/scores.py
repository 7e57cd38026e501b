"""The scores: among the nodes where a pod can run, how good each one is.

Models the default Score plugins for resources, taints and node affinity. Rules of this file: the
formulas take plain numbers; a score is an integer from 0 to 100, as the plugin gives it before
its weight. Where the code computes in floating point, the same operations in the same order are
used here, so that rounding falls the same way.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from math import sqrt

MAX_NODE_SCORE = 100


def least_allocated(requested: int, capacity: int) -> int:
    """More room left is better: the free share of one resource, in percent, rounded down."""
    return max(0, capacity - requested) * MAX_NODE_SCORE // capacity if capacity else 0


def most_allocated(requested: int, capacity: int) -> int:
    """Less room left is better: the used share of a capacity above 0, in percent, rounded down."""
    return min(requested, capacity) * MAX_NODE_SCORE // capacity


def on_shape(shape: Sequence[tuple[int, int]], utilization: int) -> int:
    """The score on the broken line through the points (utilization, score up to 10)."""
    utilization = max(utilization, shape[0][0])
    for (left, low), (right, high) in pairwise(shape):
        if utilization < right:
            return 10 * low + int(10 * (high - low) * (utilization - left) / (right - left))
    return 10 * shape[-1][1]


def balanced_allocation(usage: Sequence[tuple[int, int]]) -> int:
    """Even use of the resources is better: 100 less the deviation of their used shares.

    ``usage`` lists (requested, capacity), the pod included; resources without capacity are
    passed over.
    """
    shares = [min(1.0, requested / capacity) for requested, capacity in usage if capacity > 0]
    deviation = 0.0
    if len(shares) == 2:
        deviation = abs((shares[0] - shares[1]) / 2)
    elif shares:
        mean = sum(shares) / len(shares)
        deviation = sqrt(sum((share - mean) ** 2 for share in shares) / len(shares))
    return int((1 - deviation) * MAX_NODE_SCORE)


def balanced_allocation_1_20(cpu: tuple[int, int], memory: tuple[int, int]) -> int:
    """The formula of release 1.20: 0 on a full node, else 100 less the difference of shares."""
    if any(requested >= capacity for requested, capacity in (cpu, memory)):
        return 0
    shares = [requested / capacity for requested, capacity in (cpu, memory)]
    return int((1 - abs(shares[0] - shares[1])) * MAX_NODE_SCORE)


def normalized(raw: Sequence[int], *, reverse: bool = False) -> tuple[int, ...]:
    """Raw counts brought to 0..100 by the largest; ``reverse`` where fewer is better."""
    if not any(raw):
        return (MAX_NODE_SCORE if reverse else 0,) * len(raw)
    highest = max(raw)
    scaled = (MAX_NODE_SCORE * count // highest for count in raw)
    return tuple(MAX_NODE_SCORE - score if reverse else score for score in scaled)


def stretched(raw: Sequence[int], least: int, most: int) -> list[int]:
    """The numbers brought to 0..100 from the range that they are in."""
    if most == least:
        return [0 for _ in raw]
    return [int(MAX_NODE_SCORE * ((score - least) / (most - least))) for score in raw]
