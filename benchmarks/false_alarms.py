"""Hunts an unmodified model: ``python benchmarks/false_alarms.py MODEL FIRST_SEED LAST_SEED``.

Each hunt takes 100,000 actions in one process, and goes on after a violation. The script prints the
small steps checked, and the peak resident memory. With ``--generated``, a ``kube`` hunt skips the
shipped seeds, which are known to pass. The exit code is 1 if an invariant was violated.
"""

from __future__ import annotations

import argparse
import gc
import resource
import sys

from attrs import evolve

from wavetank.cli import GC_THRESHOLD
from wavetank.cli.options import DEFAULT_TRACE_DIR
from wavetank.hunts.hunt import HuntProgress
from wavetank.hunts.request import HuntRequest
from wavetank.hunts.scenario_runs import seed_slices
from wavetank.traces.saving import save_traces

MAX_FINDINGS = 10


def report_finding(now: HuntProgress) -> None:
    if now.found is not None and not now.is_raw:
        (path,) = save_traces([now.found], DEFAULT_TRACE_DIR).paths
        print(f"after {now.steps:,} actions: {path}", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("model")
    parser.add_argument("seeds", nargs=2, type=int)
    parser.add_argument("--steps", default="100000")
    parser.add_argument("--generated", action="store_true")
    options = parser.parse_args()
    gc.set_threshold(GC_THRESHOLD)
    small_steps = alarms = 0
    for seed in range(options.seeds[0], options.seeds[1] + 1):
        request = HuntRequest.of(world=options.model, budget=options.steps, seed=seed)
        if options.generated and request.scenarios:
            request = evolve(request, scenarios=evolve(request.scenarios, part=len(seed_slices())))
        result = request.carry_out(MAX_FINDINGS, report_finding)
        small_steps, alarms = small_steps + result.small_steps, alarms + len(result.traces)
        peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024
        print(
            f"seed {seed}: {alarms} alarms in {small_steps:,} small steps; {peak} MiB", flush=True
        )
        if result.interrupted:
            break
    return 1 if alarms else 0


if __name__ == "__main__":
    sys.exit(main())
