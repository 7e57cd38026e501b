"""CPU time of a whole ``kube`` hunt, start-up included, relative to the checkout of a release.

    python benchmarks/release_hunts.py ../release --seeds 1,2,3 --steps 6000 [--manifests DIR]

Both versions hunt the same cluster, with the same seed and number of steps: the default one
(``--plain``), or that of the manifests. The two processes take short turns, so that background load
affects both alike. The versions choose different actions, which expand to different numbers of
small steps, so the script also gives the ratio of checked small steps per CPU-second.
"""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from statistics import geometric_mean

ROOT = Path(__file__).resolve().parents[1]

TURN_SECONDS = 0.025

COUNTING_MAIN = """
import atexit, itertools, runpy, sys
from wavetank.invariants.checker import Checker

read, count = Checker.read, itertools.count()

def counting(self, readings, before, action, transition):
    next(count)
    return read(self, readings, before, action, transition)

Checker.read = counting
atexit.register(lambda: print(next(count)))
runpy.run_module("wavetank", run_name="__main__")
"""
"""Runs the command line of either version, and then prints the number of checked small steps."""


def start_hunt(checkout: Path, arguments: Sequence[str]) -> subprocess.Popen[bytes]:
    """Start a hunt with the code of ``checkout``. The options are those that 0.1.0 accepts."""
    return subprocess.Popen(
        [sys.executable, "-c", COUNTING_MAIN, "hunt", "--no-save", *arguments],
        cwd=checkout,
        env={**os.environ, "PYTHONPATH": str(checkout), "PYTHONDONTWRITEBYTECODE": ""},
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
    )


def measure(checkouts: Sequence[Path], arguments: Sequence[str]) -> list[tuple[float, int]]:
    """Run the hunt in each checkout, in turns; return the CPU time and small steps of each."""
    hunts = [start_hunt(checkout, arguments) for checkout in checkouts]
    seconds: dict[int, float] = {}
    try:
        for hunt in hunts:
            hunt.send_signal(signal.SIGSTOP)
        while len(seconds) < len(hunts):
            for checkout, hunt in zip(checkouts, hunts, strict=True):
                if hunt.pid in seconds:
                    continue
                os.kill(hunt.pid, signal.SIGCONT)
                time.sleep(TURN_SECONDS)
                os.kill(hunt.pid, signal.SIGSTOP)
                ended, status, usage = os.wait4(hunt.pid, os.WNOHANG)
                if ended:
                    hunt.returncode = os.waitstatus_to_exitcode(status)
                    if hunt.returncode:
                        sys.exit(f"{checkout}: the hunt ended with exit code {hunt.returncode}")
                    seconds[hunt.pid] = usage.ru_utime + usage.ru_stime
    finally:
        for hunt in hunts:
            hunt.kill()
    return [(seconds[hunt.pid], int(hunt.communicate()[0].split()[-1])) for hunt in hunts]


def main() -> None:
    """Print the ratio for each seed, and their geometric mean."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("release", type=Path, help="A checkout of the version to compare with")
    parser.add_argument("--seeds", default="1,2,3")
    parser.add_argument("--steps", default="6000", help="Up to 20000, a hunt uses one process")
    parser.add_argument("--manifests", type=Path)
    options = parser.parse_args()
    if hasattr(os, "sched_setaffinity"):
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    checkouts = options.release.resolve(), ROOT
    model_name = str(options.manifests.resolve()) if options.manifests else "kube"
    cluster = "--world", model_name, "--plain"
    measure(checkouts, [*cluster, "--budget", "1"])  # writes the bytecode caches
    ratios, rates = [], []
    for seed in options.seeds.split(","):
        arguments = [*cluster, "--seed", seed, "--budget", options.steps]
        (old, old_steps), (new, new_steps) = measure(checkouts, arguments)
        ratios.append(old / new)
        rates.append(old / new * new_steps / old_steps)
        print(
            f"seed {seed}: {old_steps:,} small steps in {old:.2f} s, now {new_steps:,} in "
            f"{new:.2f} s: {ratios[-1]:.2f}; per small step {rates[-1]:.2f}",
            flush=True,
        )
    print(f"{geometric_mean(ratios):.2f} times as fast; per small step {geometric_mean(rates):.2f}")


if __name__ == "__main__":
    main()
