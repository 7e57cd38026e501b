"""Greedy ranking of seeds by the value that each adds for its cost."""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import chain

from attrs import frozen
from seed_features import SORT_MASK, WEIGHTS, Sort

from wavetank.search.scenarios.seed_corpus import Scenario, ScriptBranch

COMMON = 60
"""A feature of more seeds than this is reached anyway, and does not count in the ranking."""

_WORTH = [dict(enumerate(WEIGHTS[sort])) for sort in Sort]


@frozen(eq=False)
class Entry:
    """A measured ``seed``, or one ``branch`` of it with the features that its trunk lacks.

    ``cost`` is in small steps, and ``steps`` in actions.
    """

    seed: Scenario
    features: Collection[int]
    cost: int
    steps: int
    branch: ScriptBranch | None = None


def worth(features: Iterable[int], times: Counter[int]) -> float:
    """Return the value of features that other seeds have reached so many ``times``."""
    return sum([_WORTH[each & SORT_MASK].get(times.get(each, 0), 0) for each in features])


def times_reached(entries: Iterable[Entry]) -> Counter[int]:
    """Count the entries that reach each feature."""
    return Counter(chain.from_iterable(each.features for each in entries))


def rank(entries: Sequence[Entry], given: Iterable[int] = ()) -> Iterator[tuple[Entry, float]]:
    """Yield each entry and its value per cost, the best first. A branch comes after its trunk.

    Each of the ``given`` features counts as reached once.
    """
    everywhere, times = times_reached(entries), Counter(set(given))
    rare = [[e for e in entry.features if everywhere[e] <= COMMON] for entry in entries]
    branches: dict[Scenario, list[int]] = {}
    heap = []

    def priority(number: int) -> tuple[float, int]:
        return -worth(rare[number], times) / entries[number].cost, number

    for number, entry in enumerate(entries):
        if entry.branch:
            branches.setdefault(entry.seed, []).append(number)
        else:
            heap.append(priority(number))
    heapq.heapify(heap)
    while heap:
        rate, number = current = priority(heapq.heappop(heap)[1])  # values only fall
        if heap and current > heap[0]:
            heapq.heappush(heap, current)
            continue
        times.update(rare[number])
        yield entries[number], -rate
        for each in branches.pop(entries[number].seed, ()):
            heapq.heappush(heap, priority(each))


def best_within(
    entries: Sequence[Entry], budget: float, given: Iterable[int] = ()
) -> tuple[list[Entry], float]:
    """Return the best entries for a total cost, and the value per cost of the next one."""
    chosen = []
    for entry, rate in rank(entries, given):
        if (budget := budget - entry.cost) < 0:
            return chosen, rate
        chosen.append(entry)
    return chosen, 0
