"""Peak resident memory of a long ``kube`` hunt in one process, which must stay under 300 MiB.

``hunt_memory.py [SECONDS] [walks]`` hunts for that much CPU time (default 600). The default search
makes a new cluster every few runs. With ``walks``, the random walks over the variants get all the
time instead. A violated invariant is dropped, and the hunt goes on.
"""

from __future__ import annotations

import gc
import sys

import side_by_side  # noqa: F401  (puts this checkout on the path)
from attrs import evolve
from memory import resident_mib

from wavetank.cli import GC_THRESHOLD
from wavetank.search.hunts.budget import Budget
from wavetank.search.hunts.hunt import HuntProgress
from wavetank.search.hunts.request import HuntRequest

REPORTS = 10
MAX_FINDINGS = 100


def main(seconds: str = "600", search: str = "") -> None:
    """Print the peak memory after each tenth of the time."""
    gc.set_threshold(GC_THRESHOLD)
    budget = Budget(seconds=float(seconds), of_cpu=True)
    request = evolve(HuntRequest.of(model="kube", budget=budget, seed=1), shrinks=False)
    if search == "walks":
        request = evolve(request, scenarios=None)
    due = [float(seconds) * tenth / REPORTS for tenth in range(1, REPORTS)]

    def report(now: HuntProgress) -> None:
        if due and now.seconds >= due[0]:
            del due[0]
            print(
                f"{now.seconds:4.0f} s, {now.steps:>9,} steps: {resident_mib():.0f} MiB", flush=True
            )

    result = evolve(request, polishes=False).carry_out(MAX_FINDINGS, report)
    print(
        f"{result.seconds:4.0f} s, {result.steps:>9,} steps: {resident_mib():.0f} MiB, "
        f"{len(result.traces)} findings"
    )


if __name__ == "__main__":
    main(*sys.argv[1:])
