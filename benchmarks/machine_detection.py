"""Bugs that ``KubeMachine`` finds: ``python benchmarks/machine_detection.py SECONDS SEED BUG...``.

A BUG is a defect's ID. Each gets a new pytest process in an empty folder, with SECONDS of CPU time
including its start. The machine has its default settings, except for an unlimited ``max_examples``,
and stops at the first violation without shrinking. A violation that also occurs without the
bug is a false alarm.
"""

from __future__ import annotations

import os
import resource
import signal
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NoReturn

RESULT_FILE = "result.txt"


class _Found(BaseException):
    """Ends the test with the failing run, before wavetank or Hypothesis shrinks it."""


def test_machine(monkeypatch: Any) -> None:
    """Search for one bug, in the pytest process."""
    from hypothesis import settings

    from wavetank.core.runs.run import Run
    from wavetank.stateful import KubeMachine

    class Machine(KubeMachine):
        defect = os.environ["DEFECT"]

        def _shrunk(self, found: Any) -> NoReturn:
            raise _Found(found.run, time.process_time())

    monkeypatch.setattr(
        "wavetank.stateful.options.generated_clusters.shrink_scenario", lambda found, _: found.run
    )
    case = Machine.TestCase
    case.settings = settings(case.settings, max_examples=10**9)
    try:
        case().runTest()
    except _Found as found:
        run, seconds = found.args
        clean = Run(run.model, run.config, run.checker)
        verdict = "false alarm" if clean.follow(run.actions) or clean.settle() else "found"
        name = run.findings[0].invariant.name
        Path(RESULT_FILE).write_text(f"{verdict} after {seconds:.1f} s: {name}", encoding="utf-8")


def search(defect: str, seconds: int, seed: str) -> str:
    """Run pytest for one defect, and describe the result."""

    def limit() -> None:
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        resource.setrlimit(resource.RLIMIT_CPU, (seconds, seconds + 1))

    options = ["-q", "-p", "no:cacheprovider", f"--hypothesis-seed={seed}"]
    with TemporaryDirectory() as folder:
        done = subprocess.run(
            [sys.executable, "-m", "pytest", *options, str(Path(__file__).resolve())],
            cwd=folder,
            env={**os.environ, "DEFECT": defect},
            preexec_fn=limit,
            capture_output=True,
            text=True,
        )
        if (result := Path(folder, RESULT_FILE)).exists():
            return result.read_text(encoding="utf-8")
    if done.returncode != -signal.SIGXCPU:
        sys.exit(f"{defect}: pytest ended without a result\n{done.stdout}{done.stderr}")
    return "missed"


if __name__ == "__main__":
    if len(sys.argv) < 4 or not all(map(str.isdecimal, sys.argv[1:3])):
        sys.exit(__doc__)
    results = []
    for each in sys.argv[3:]:
        results.append(search(each, int(sys.argv[1]), sys.argv[2]))
        print(f"{each}: {results[-1]}", flush=True)
    print(f"found {sum(each.startswith('found') for each in results)} of {len(results)}")
