"""CPU time of a whole ``kube`` hunt, start-up included, relative to the checkout of a release.

    python benchmarks/release_hunts.py ../release --seeds 1,2,3 --steps 6000 [--manifests DIR]

Both versions hunt the same cluster, with the same seed and number of steps: the default one
(``--plain``), or that of the manifests. The two processes take short turns, so that background load
affects both alike. Their runs differ unless the versions choose the same actions, so the ratio
varies with the seed.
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


def start_hunt(checkout: Path, arguments: Sequence[str]) -> subprocess.Popen[bytes]:
    """Start a hunt with the code of ``checkout``. The options are those that 0.1.0 accepts."""
    return subprocess.Popen(
        [sys.executable, "-m", "wavetank", "hunt", "--no-save", *arguments],
        cwd=checkout,
        env={**os.environ, "PYTHONPATH": str(checkout), "PYTHONDONTWRITEBYTECODE": ""},
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )


def cpu_seconds(checkouts: Sequence[Path], arguments: Sequence[str]) -> list[float]:
    """Run the hunt in each checkout, in turns, and return the CPU time of each."""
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
    return [seconds[hunt.pid] for hunt in hunts]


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
    world = str(options.manifests.resolve()) if options.manifests else "kube"
    cluster = "--world", world, "--plain"
    cpu_seconds(checkouts, [*cluster, "--budget", "1"])  # writes the bytecode caches
    ratios = []
    for seed in options.seeds.split(","):
        old, new = cpu_seconds(checkouts, [*cluster, "--seed", seed, "--budget", options.steps])
        ratios.append(old / new)
        print(f"seed {seed}: {old:.2f} s, now {new:.2f} s: {old / new:.2f}", flush=True)
    print(f"{geometric_mean(ratios):.2f} times as fast")


if __name__ == "__main__":
    main()
