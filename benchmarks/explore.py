"""Benchmarks of exhaustive search: ``python benchmarks/explore.py [FIGURE...]``.

Every search has three members, two messages per link and no clocks, and checks all state,
transition and history invariants. Times are CPU times and include building the tables. Only
``workers`` needs two free cores.
"""

from __future__ import annotations

import resource
import sys
from time import process_time
from typing import Any

from wavetank.core.extensions import invariants_for
from wavetank.invariants.invariant import Kind
from wavetank.model.assembled.raft import RAFT
from wavetank.search.explore.bounds import build_search_problem
from wavetank.search.explore.explore import explore
from wavetank.search.explore.search import SearchLimits, SearchOptions, SearchResult
from wavetank.search.explore.space import SAFETY_KINDS

TLC_LOADED, TLC_FREE = 1_650, 3_500
"""Distinct states per second of TLC on etcd-io/raft's specification, measured elsewhere."""

LARGE = "terms=2 proposals=1 crashes=1"
SMALL = "terms=1 proposals=1"
ASYNCHRONOUS = "terms=1 proposals=0 async_storage_writes=true"


def measured(
    words: str, kinds: tuple[Kind, ...] = SAFETY_KINDS, only: tuple[str, ...] = (), **way: Any
) -> tuple[SearchResult, float]:
    """Run and print a search; return its result and its rate in distinct states per second."""
    invariants = [inv for inv in invariants_for(RAFT) if inv.kind in kinds]
    began = process_time()
    explored = explore(build_search_problem(RAFT, words.split(), invariants, only=only), **way)
    found, seconds = explored.searched, process_time() - began
    assert explored.trace is None
    assert not explored.method.given_up, explored.method.given_up
    seconds = found.seconds if "means" in way else seconds
    print(
        f"  {words}, {len(invariants)} invariants: {found.distinct:,} states, {found.generated:,} "
        f"transitions, depth {found.depth}, {'complete' if found.is_complete else 'incomplete'}, "
        f"{seconds:.1f} s: {found.distinct / seconds:,.0f} states/s, "
        f"{found.generated / seconds:,.0f} transitions/s",
        flush=True,
    )
    return found, found.distinct / seconds


def rate() -> str:
    _, speed = measured(SMALL)
    return (
        f"{speed / TLC_LOADED:.0f} times TLC's rate under load (target: 25), "
        f"{speed / TLC_FREE:.0f} times its rate on an idle machine (target: 20)"
    )


def monitors() -> str:
    ratio = measured(SMALL)[1] / measured(SMALL, (Kind.ALWAYS, Kind.TRANSITION))[1]
    return f"{ratio:.2f} times the rate without monitors (target: 0.8)"


def reductions() -> str:
    ratios = []
    for words in (SMALL, ASYNCHRONOUS):
        reduced, _ = measured(words, how="symmetry", confluence=True)
        ratios.append(f"{measured(words)[0].generated / reduced.generated:.0f}")
    return f"{' and '.join(ratios)} times fewer transitions (target: 100)"


def workers() -> str:
    one, two = (measured(ASYNCHRONOUS, means=SearchOptions(workers=n))[0] for n in (1, 2))
    assert (one.distinct, one.generated) == (two.distinct, two.generated)
    return f"wall-clock speedup with two workers: {one.seconds / two.seconds:.2f} (target: 1.7)"


def large() -> str:
    found, speed = measured(LARGE, limits=SearchLimits(places=10_000_000))
    resident = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 2**20
    trail = 16 * found.distinct / 2**30
    return (
        f"{found.distinct / speed:.0f} s (target: 300 s), {resident:.2f} GiB resident and "
        f"{trail:.2f} GiB of parent log (target: 2 GiB)"
    )


def complete() -> str:
    found, speed = measured(LARGE, only=("time_out member=1",))
    return (
        f"{found.distinct / speed:.0f} s for the large search with only one member starting "
        "elections"
    )


FIGURES = {each.__name__: each for each in (large, complete, rate, monitors, reductions, workers)}

if __name__ == "__main__":
    if not set(sys.argv[1:]) <= set(FIGURES):
        sys.exit(f"unknown benchmark; choose from: {', '.join(FIGURES)}")
    for name in sys.argv[1:] or FIGURES:
        print(f"{name}: {FIGURES[name]()}")
