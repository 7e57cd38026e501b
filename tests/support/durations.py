"""The recorded duration of each slow test, from which ``tests/support/tiers.py`` derives the tiers.

``pytest --record-durations=LOG`` writes the seconds of each test that passes to a log. ``python -m
tests.support.durations LOG...`` merges logs into ``tests/support/durations.txt``, and removes the
tests that no longer exist. ``make durations`` does that for the logs that the Makefile's targets
write.

Below the name of a file, ``durations.txt`` has a line for each test. A line that has only
parameters is another case of the function above it::

    tests/core/test_run.py
      0.25 test_a_run_repeats[raft]
      1.2 [kube]
"""

import json
import os
import subprocess
import sys
from itertools import groupby
from pathlib import Path

import pytest

from tests.support.fork_server import SERVER
from tests.support.paths import ROOT

DURATIONS = Path("tests/support/durations.txt")
HEADER = "# Seconds of each slow test. `make durations` updates this file; see CONTRIBUTING.md."
MIN_SECONDS = 0.01

WAITING_FACTOR = 3
"""Wall time counts only above this multiple of the CPU time, since the load average is rough."""


def file_of(test):
    return test.partition("::")[0]


def function_of(test):
    """Return a test's id without its parameters."""
    return test.partition("[")[0]


def parse_durations(text):
    """Return the seconds of each test, by its id."""
    durations = {}
    file = function = ""
    for line in text.splitlines():
        if not line.startswith(" "):
            file = line
            continue
        seconds, name = line.lstrip().split(" ", 1)
        test = function + name if name.startswith("[") else f"{file}::{name}"
        function = function_of(test)
        durations[test] = float(seconds)
    return durations


def format_durations(durations):
    lines = [HEADER]
    for file, tests in groupby(sorted(durations), file_of):
        lines.append(file)
        for function, (first, *others) in groupby(tests, function_of):
            lines.append(f"  {durations[first]:g} {first.removeprefix(f'{file}::')}")
            lines += [f"  {durations[test]:g} {test.removeprefix(function)}" for test in others]
    return "\n".join(lines) + "\n"


def read_durations(root):
    """Return the durations of a clone. A partial copy of the source has none."""
    path = root / DURATIONS
    return parse_durations(path.read_text("utf-8")) if path.exists() else {}


def read_logs(paths):
    """Return the seconds of each test in the newest log that has the test."""
    oldest_first = sorted(paths, key=lambda path: path.stat().st_mtime)
    lines = [line for path in oldest_first for line in path.read_text("utf-8").splitlines()]
    return dict(map(json.loads, lines))


def merge(recorded, measured):
    """Add measurements, rounded to two digits. Noise changes no line, which keeps diffs short."""
    merged = dict(recorded)
    for test, seconds in measured.items():
        if test not in recorded or abs(seconds - recorded[test]) > 0.05 + recorded[test] / 4:
            merged[test] = max(MIN_SECONDS, float(f"{seconds:.2g}"))
    return merged


def duration(cpu_seconds, wall_seconds, load_per_core):
    """Return the CPU time, or for a test that mostly waits, its wall time on an idle computer."""
    idle_seconds = wall_seconds / max(1, load_per_core)
    return idle_seconds if idle_seconds > WAITING_FACTOR * cpu_seconds else cpu_seconds


class Recorder:
    """A pytest plugin that appends a JSON line, ``[id, seconds]``, for each test that passes.

    A test that is skipped or fails early would look cheaper than it is.
    """

    def __init__(self, log):
        self.log = log
        self.incomplete = set()

    def pytest_runtest_logreport(self, report):
        if not report.passed and not hasattr(report, "wasxfail"):
            self.incomplete.add(report.nodeid)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item):
        before = SERVER.cpu_seconds, *os.times()
        result = yield
        after = SERVER.cpu_seconds, *os.times()
        *cpu, wall = (end - start for start, end in zip(before, after, strict=True))
        seconds = duration(sum(cpu), wall, os.getloadavg()[0] / os.cpu_count())
        if item.nodeid not in self.incomplete:
            with self.log.open("a", encoding="utf-8") as log:
                log.write(json.dumps([item.nodeid, round(seconds, 2)]) + "\n")
        return result


def collect_slow_tests():
    listing = subprocess.run(
        [sys.executable, "-m", "pytest", "--collect-only", "-q", "-m", "slow"],
        cwd=ROOT,
        env={**os.environ, "WAVETANK_COMPAT": "all"},
        stdout=subprocess.PIPE,
        encoding="utf-8",
        check=False,
    )
    if listing.returncode:
        sys.exit(f"The tests cannot be collected:\n{listing.stdout[-4000:]}")
    lines = listing.stdout.splitlines()
    return set(lines[: lines.index("")])


def main(logs):
    if not logs:
        sys.exit("No log: run `make gate`, or `pytest --record-durations=build/durations/x.jsonl`")
    merged = merge(read_durations(ROOT), read_logs(map(Path, logs)))
    slow_tests = collect_slow_tests()
    kept = {test: seconds for test, seconds in merged.items() if test in slow_tests}
    (ROOT / DURATIONS).write_text(format_durations(kept), "utf-8")
    minutes = sum(kept.values()) / 60
    print(f"{DURATIONS} has {len(kept)} of {len(slow_tests)} slow tests: {minutes:.0f} minutes")


if __name__ == "__main__":
    main(sys.argv[1:])
