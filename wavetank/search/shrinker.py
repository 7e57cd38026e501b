"""The greedy shrinker of scenarios, operator runs and trials of real components.

It adopts the first simpler candidate that still fails, and starts again from there. The actions of
a single run have a shrinker of their own, in ``core/runs/shrink.py``.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator
from math import inf


def shrink_greedily[Failure, Candidate](
    failure: Failure,
    candidates: Callable[[Failure], Iterable[tuple[Candidate, Hashable]]],
    reproduce: Callable[[Candidate], Failure | None],
    should_stop: Callable[[], bool] = lambda: False,
    max_attempts: float = inf,
) -> Iterator[Failure]:
    """Yield ever simpler failures, so that an interrupted caller has the simplest so far.

    ``candidates`` yields the simplifications of a failure, each with a key for the change that it
    makes. No change is tried twice. ``reproduce`` runs a candidate, and returns its failure if that
    has the same cause.
    """
    tried: set[Hashable] = set()
    remaining = iter(candidates(failure))
    while (following := next(remaining, None)) is not None:
        if len(tried) >= max_attempts or should_stop():
            return
        candidate, change = following
        if change not in tried:
            tried.add(change)
            if (simpler := reproduce(candidate)) is not None:
                yield simpler
                remaining = iter(candidates(simpler))
