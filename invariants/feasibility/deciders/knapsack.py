"""Knapsack pricing: finds high-value patterns for one node, heuristically or exactly.

A *pattern* is a row of pod counts by kind. ``weights`` is indexed by kind and resource.
"""

from __future__ import annotations

import numpy as np

from wavetank.invariants.feasibility.deadline import TimeLeft, check_deadline
from wavetank.invariants.feasibility.deciders.constraints import Array

MAX_PARTIAL_PATTERNS = 60_000
"""Maximum number of partial patterns kept during the exact search."""


def max_pods_that_fit(weights: Array, room: Array, most: Array | int) -> Array:
    """Return how many copies of a pod fit in ``room``, up to ``most``. Resources are the last
    axis.
    """
    fits = np.where(weights > 0, room // np.maximum(weights, 1), 2**40)
    return np.asarray(np.minimum(fits.min(axis=-1), most))


def remove_random_pods(patterns: Array, dice: np.random.Generator) -> Array:
    """Return the patterns with a few random pods removed from each. Some are emptied."""
    pods = np.maximum(patterns.sum(axis=1), 1)
    part = np.minimum(dice.choice([1.5, 2.5, 4, 8, np.inf], len(pods)) / pods, 1)
    rows, kinds = np.nonzero(patterns)
    found = patterns.copy()
    found[rows, kinds] -= dice.binomial(patterns[rows, kinds], part[rows])
    return found


def fill_patterns(
    patterns: Array,
    room: Array,
    most: Array,
    weights: Array,
    prices: Array,
    dice: np.random.Generator,
    left: TimeLeft,
) -> Array:
    """Fill each pattern greedily, within its row of ``room`` and ``most``.

    Each step adds the pod with the highest price per share of the remaining capacity, with some
    noise. Before each step, finishing the node with the highest-priced pod that fits is also tried.
    """
    best, worth = patterns.copy(), patterns @ prices
    rows, now, free = np.arange(len(best)), patterns.copy(), room - patterns @ weights
    noise = dice.choice([0.02, 0.1, 0.5], (len(best), 1)) * dice.random(best.shape, np.float32)
    noisy_prices = (prices * (1 + noise)).astype(np.float32)
    dear, squares = prices.astype(np.float32), np.square(weights.T.astype(float))
    fits, current_worth = (now < most) & (prices > 0), worth.copy()
    while len(rows):
        check_deadline(left)
        for resource, requests in enumerate(weights.T):
            fits &= requests <= free[:, resource, None]
        is_open = fits.any(axis=1)
        rows, free, fits, noisy_prices = (
            rows[is_open],
            free[is_open],
            fits[is_open],
            noisy_prices[is_open],
        )
        last = (fits * dear).argmax(axis=1)
        gains = current_worth[rows] + prices[last] > worth[rows]
        better, last = rows[gains], last[gains]
        best[better], worth[better] = now[better], current_worth[better] + prices[last]
        best[better, last] += 1
        shares = np.einsum("nr,rk->nk", np.maximum(free, 0.5) ** -2.0, squares).astype(np.float32)
        kinds = (fits * noisy_prices / np.sqrt(shares + 1e-20)).argmax(axis=1)
        wanted = most[rows, kinds] - now[rows, kinds]
        pods = np.clip(max_pods_that_fit(weights[kinds], free, 4 * wanted) // 4, 1, wanted)
        now[rows, kinds] += pods
        current_worth[rows] += pods * prices[kinds]
        free -= pods[:, None] * weights[kinds]
        fits[np.arange(len(rows)), kinds] = pods < wanted
    return np.where((current_worth > worth)[:, None], now, best)


def best_pattern(
    room: Array, most: Array, weights: Array, prices: Array, known: Array, left: TimeLeft
) -> Array | None:
    """Return a pattern of maximum value at integer prices, or None if the search grows too large.

    Dynamic programming over the kinds keeps the best partial pattern for each remaining capacity
    that could still beat ``known``. The upper bound on the remaining value is rounded up by much
    more than the floating-point error.
    """
    kinds = np.flatnonzero((prices > 0) & (most > 0))
    shares = weights[kinds] / np.maximum(room, 1)
    order = np.argsort(-shares.max(axis=1), kind="stable")
    mixes = np.vstack([np.eye(len(room)), np.ones(len(room)), shares.sum(axis=0)])
    mixes = (mixes / np.maximum(room, 1)).T
    kinds = kinds[order]
    yields = prices[kinds, None] / np.maximum(weights[kinds] @ mixes, 1e-60)
    free, worth, backpointers = room[None, :], np.zeros(1, np.int64), []
    for at, kind in enumerate(kinds, 1):
        check_deadline(left)
        choices = max_pods_that_fit(weights[kind], free, most[kind]) + 1
        if choices.sum() > 4 * MAX_PARTIAL_PATTERNS or len(free) > MAX_PARTIAL_PATTERNS:
            return None
        source = np.repeat(np.arange(len(free)), choices)
        pods = np.arange(len(source)) - (np.cumsum(choices) - choices)[source]
        free = free[source] - pods[:, None] * weights[kind]
        worth = worth[source] + pods * prices[kind]
        upper_bound = ((free @ mixes + 1e-30) * yields[at:].max(axis=0, initial=0)).min(axis=1)
        upper_bound = np.minimum(upper_bound * (1 + 1e-9), prices[kinds[at:]] @ most[kinds[at:]])
        kept = np.flatnonzero(worth + np.ceil(upper_bound).astype(np.int64) > known @ prices)
        if not len(kept):
            return known
        kept = kept[np.lexsort((-worth[kept], *free[kept].T))]
        kept = kept[np.append(True, np.diff(free[kept], axis=0).any(axis=1))]
        free, worth = free[kept], worth[kept]
        backpointers.append((kind, source[kept], pods[kept]))
    found, row = np.zeros_like(known), worth.argmax()
    for kind, source, pods in reversed(backpointers):
        found[kind], row = pods[row], source[row]
    return found
