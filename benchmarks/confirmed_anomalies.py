"""Re-enact the trace of every Kubernetes anomaly, and of ten long-fixed bugs, with real binaries.

    confirmed_anomalies.py DIR [ID...] [--tries N] [--record]

A try is one repeat of `wavetank confirm`, with its default choice of components. An anomaly counts
if nine tries in ten confirm it. A fixed bug must never be confirmed. `--record` adds the anomalies'
verdicts to the catalogue.
"""

from __future__ import annotations

import argparse
import os
from pathlib import Path

from wavetank.core.defects.confirmations import CONFIRMATIONS_FILE, read_confirmations
from wavetank.core.defects.defect import Anomaly
from wavetank.core.traces.replay import defect_of
from wavetank.core.traces.trace_file import read_trace
from wavetank.programs.kubernetes.confirm import ConfirmationVerdict, confirm
from wavetank.programs.kubernetes.releases import find_release

TRACES = Path(__file__).parent.parent / "traces"

SAMPLE = (
    *("A9", "B2", "B8", "B9", "B10", "B13", "B15", "C1", "C3", "C6", "C9", "C10", "C11", "D1"),
    *("F2", "F4", "F7", "F11", "G6", "G7", "G10", "H6", "H8", "H11", "I4", "J7", "T4", "T8", "T9"),
)
"""The anomalies of controllers and the scheduler that were chosen before the command existed."""

FIXED_BUGS = ("B4", "C2", "C7", "D2", "F1", "G3", "I1", "T1", "T3", "T6")

UNRECORDED = (*FIXED_BUGS, "B17")
"""B17 needs a clock that is behind the API server's, so its verdict is from ``real_defects``."""


def main() -> int:
    """Print each verdict and the totals. Return 1 if a fixed bug is confirmed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder")
    parser.add_argument("ids", nargs="*")
    parser.add_argument("--tries", type=int, default=10)
    parser.add_argument("--record", action="store_true")
    options = parser.parse_args()
    release, results = find_release(options.folder), {}
    for path in sorted((*TRACES.glob("kube-*.json"), *TRACES.glob("network-*.json"))):
        name = path.name.split("-")[1]
        if name in results or (options.ids and name not in options.ids):
            continue
        trace = read_trace(path)
        if name in FIXED_BUGS or isinstance(defect_of(trace), Anomaly):
            began = sum(os.times()[:4])
            results[name] = result = confirm(trace, release, repeats=options.tries)
            seconds = sum(os.times()[:4]) - began
            print(name, f"{seconds:.1f} CPU-s:", *result.describe()[:4], flush=True)
    if options.record:
        rows = {(e.id, e.release): e.verdict for e in read_confirmations(CONFIRMATIONS_FILE)}
        rows |= {(n, e.release): e.verdict.value for n, e in results.items() if n not in UNRECORDED}
        lines = (
            f"{name},{verdict},{version}\n" for (name, version), verdict in sorted(rows.items())
        )
        CONFIRMATIONS_FILE.write_text("id,verdict,release\n" + "".join(lines))
    confirmed = {
        name: e.shown for name, e in results.items() if e.verdict is ConfirmationVerdict.CONFIRMED
    }
    reliable = {name for name, shown in confirmed.items() if shown >= 0.9 * options.tries}
    for title, names, counted in (
        ("sampled anomalies confirmed in nine tries of ten", results.keys() & SAMPLE, reliable),
        ("anomalies confirmed at least once", results.keys() - FIXED_BUGS, confirmed.keys()),
        ("fixed bugs confirmed at least once", results.keys() & FIXED_BUGS, confirmed.keys()),
    ):
        print(f"{len(names & counted)} of {len(names)} {title}")
    return int(not confirmed.keys().isdisjoint(FIXED_BUGS))


if __name__ == "__main__":
    raise SystemExit(main())
