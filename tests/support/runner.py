"""Runs the gate's tests or the costly ones on all cores, for the Makefile.

The test files are divided into batches, and each batch gets a new pytest process. Unlike xdist,
this puts the same tests before a test in each run, so a failure can be repeated. It also needs
much less CPU time, since no process imports the whole suite.
"""

import argparse
import os
import shlex
import subprocess
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import suppress
from itertools import batched
from math import ceil, inf
from pathlib import Path
from tempfile import NamedTemporaryFile
from time import monotonic, time
from typing import NamedTuple

import pytest

from tests.support.order import commit_of, groups_in_order, recent_files, uncommitted_files
from tests.support.results import Outcome, Result, read_results
from tests.support.selection import TIME_LIMIT_SECONDS

MARKS = {"gate": "not costly", "costly": "costly", "changed": "costly"}
"""The tests of each selection, as an expression for ``pytest -m``."""

BATCHES = 36
"""More batches would keep the cores busy to the end, but each spends seconds on its imports."""

JOBS = os.process_cpu_count() + 1
"""The extra process uses the time in which a test waits."""

VARIABLES = ("CI", "PYTHONHASHSEED", "WAVETANK_COMPAT")
"""The Makefile sets these, and the command that repeats a batch needs them."""

STALL_SECONDS = TIME_LIMIT_SECONDS + 30
"""A process that logs nothing for this long hangs where no test's time limit applies."""

LONGEST_TESTS = 10


class Session(NamedTuple):
    """A pytest process that has ended."""

    arguments: list[str]
    exit_code: int
    output: str
    results: dict[str, Result]

    def command(self):
        """Return the shell command that repeats this session."""
        variables = [f"{name}={os.environ[name]}" for name in VARIABLES if name in os.environ]
        return shlex.join([*variables, "pytest", *self.arguments])


def wait_or_kill(process, log):
    """Return the exit code of a process, which is killed if its log stops growing."""
    while (seconds := log.stat().st_mtime + STALL_SECONDS - time()) > 0:
        with suppress(subprocess.TimeoutExpired):
            return process.wait(seconds)
    process.kill()
    return process.wait()


def run_pytest(arguments, deadline=inf):
    # A pipe would stay open for as long as any process that a test has left behind.
    with NamedTemporaryFile() as output, NamedTemporaryFile() as log:
        own_options = ["-q", "-rfEs", f"--results={log.name}", f"--deadline={deadline}"]
        command = [sys.executable, "-m", "pytest", *own_options, *arguments]
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        exit_code = wait_or_kill(process, Path(log.name))
        text = Path(output.name).read_text("utf-8", "replace")
        return Session(arguments, exit_code, text, read_results(Path(log.name)))


def file_of(test):
    return test.partition("::")[0]


def batches_of(groups):
    """Yield the files of each group in batches. Even a small group keeps all processes busy."""
    largest = ceil(sum(map(len, groups)) / BATCHES)
    for files in filter(None, groups):
        yield from batched(files, min(largest, ceil(len(files) / JOBS)), strict=False)


class SuiteRun:
    """The results of the selected tests. Each is unfinished until a process reports it."""

    def __init__(self, tests, arguments, deadline):
        self._results = dict.fromkeys(tests, Result(Outcome.UNFINISHED))
        self._arguments = arguments
        self._deadline = deadline
        self._failed_sessions = []

    def run(self, batches):
        pool = ThreadPoolExecutor(JOBS)
        try:
            futures = {pool.submit(self._run_batch, batch): batch for batch in batches}
            for number, future in enumerate(as_completed(futures), 1):
                if session := future.result():
                    print(f"Batch {number} of {len(batches)}:\n{session.output}", flush=True)
                    self._record(session)
                else:
                    late = [test for test in self._results if file_of(test) in futures[future]]
                    self._results |= dict.fromkeys(late, Result(Outcome.NO_TURN))
        finally:
            pool.shutdown(cancel_futures=True)

    def _run_batch(self, files):
        if monotonic() > self._deadline:
            return None
        # tests/support has no tests, but makes a batch of traces load tests/conftest.py too.
        return run_pytest([*self._arguments, "tests/support", *files], self._deadline)

    def _record(self, session):
        self._results |= session.results
        if session.exit_code not in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
            self._failed_sessions.append(session)

    def _tests_with(self, outcome):
        return [test for test, result in self._results.items() if result.outcome is outcome]

    def has_passed(self):
        """Return whether each test that got a turn has ended without a failure."""
        bad_tests = self._tests_with(Outcome.FAILED) + self._tests_with(Outcome.UNFINISHED)
        return not self._failed_sessions and not bad_tests

    def summary(self):
        """Yield the lines that end the run. One batch's output buries another's failures."""
        longest = sorted(self._results.items(), key=lambda item: -item[1].seconds)
        for test, result in longest[:LONGEST_TESTS]:
            if result.seconds >= 1:
                yield f"{result.seconds:4.0f} s {test}"
        for session in self._failed_sessions:
            yield f"A batch exited with {session.exit_code}. Repeat it with: {session.command()}"
        for test in self._tests_with(Outcome.FAILED):
            yield f"FAILED {test}"
        for file in dict.fromkeys(map(file_of, self._tests_with(Outcome.UNFINISHED))):
            yield f"UNFINISHED {file}"
        counts = Counter(result.outcome for result in self._results.values())
        yield (
            f"Of {len(self._results)} tests, {counts[Outcome.NO_TURN]} did not get a turn, "
            f"{counts[Outcome.UNFINISHED]} are unfinished, "
            f"and {counts[Outcome.XFAILED]} failed as expected. The others:"
        )
        others = (Outcome.PASSED, Outcome.FAILED, Outcome.SKIPPED)
        yield ", ".join(f"{counts[outcome]} {outcome}" for outcome in others)


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("selection", choices=MARKS)
    parser.add_argument("--order", metavar="COMMIT", help="the commit that decides the order")
    parser.add_argument("--minutes", type=float, default=inf, help="start no test after this time")
    return parser.parse_known_args()


def main():
    start = monotonic()
    options, pytest_options = parse_arguments()
    repeat = ["make", f"test-{options.selection}"]
    commit = None
    if options.order or options.selection != "gate":
        commit = commit_of(options.order or "HEAD")
        repeat.append(f"ORDER={commit}")
    if pytest_options:
        repeat.append(f"OPTIONS={shlex.join(pytest_options)}")
    print(f"Collecting the tests of: {shlex.join(repeat)}", flush=True)

    arguments = ["-m", MARKS[options.selection], *pytest_options]
    collection = run_pytest(["--collect-only", "-qq", *arguments])
    if collection.exit_code:
        sys.exit(f"The tests cannot be collected:\n{collection.output}")
    tests = list(collection.results)
    if options.selection == "changed":
        changed = recent_files(commit) | uncommitted_files()
        tests = [test for test in tests if file_of(test) in changed]
    files = list(dict.fromkeys(map(file_of, tests)))
    groups = groups_in_order(commit, files) if commit else [files]

    run = SuiteRun(tests, arguments, deadline=start + 60 * options.minutes)
    try:
        run.run(list(batches_of(groups)))
    finally:
        print(*run.summary(), sep="\n")
        minutes = (monotonic() - start) / 60
        print(f"This took {minutes:.1f} minutes. Repeat its order with: {shlex.join(repeat)}")
    sys.exit(0 if run.has_passed() else 1)


if __name__ == "__main__":
    main()
