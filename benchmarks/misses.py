"""Explains missed bugs: ``python benchmarks/misses.py SECONDS SEED DEFECT...``.

It repeats the default hunt for each defect, and takes the actions of every run again on the
unmodified model. If all runs end in the same state, the search never reached the bug. Otherwise the
bug changed behaviour, and no invariant noticed.
"""

from __future__ import annotations

import sys
from typing import Any

from attrs import evolve

from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.digest import digest
from wavetank.search.hunts.detection_benchmark import build_benchmark_request
from wavetank.search.hunts.hunt import HuntOptions, hunt


def outcome_of(state: Any) -> str:
    """Return a digest of what users can see: the stored objects and the nodes."""
    return digest((state.store, state.machines))


def explain(defect: str, seconds: str, seed: int) -> str:
    request = evolve(build_benchmark_request(defect, "walk", f"{seconds}s", hints=False), seed=seed)
    runs: list[Run[Any]] = []
    options = HuntOptions(request.variants, swarm=request.swarm, scenarios=request.scenarios)
    result = hunt(
        request.model,
        request.config,
        request.asked,
        budget=request.budget,
        seed=seed,
        defect=request.defect,
        ground=evolve(options, shrinks=False, on_run=runs.append),
    )
    if result.traces:
        return f"found by {result.traces[0].invariant}"
    unchecked = Checker.of(request.model, ())
    for number, run in enumerate(runs, 1):
        clean = Run(request.model, run.config, unchecked)
        clean.follow((*run.actions, *(run.recovery.actions if run.recovery else ())))
        if outcome_of(clean.state) != outcome_of((run.recovery or run).state):
            return f"missed, although it changed run {number} of {len(runs)}"
    return f"missed, and it changed none of {len(runs)} runs"


if __name__ == "__main__":
    if len(sys.argv) < 4 or not all(map(str.isdecimal, sys.argv[1:3])):
        sys.exit(__doc__)
    for name in sys.argv[3:]:
        print(f"{name}: {explain(name, sys.argv[1], int(sys.argv[2]))}", flush=True)
