"""The log in which a process of ``tests/support/runner.py`` reports the outcome of each test."""

import json
from collections import defaultdict
from enum import StrEnum
from time import monotonic
from typing import NamedTuple

import pytest


class Outcome(StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    XFAILED = "xfailed"
    SKIPPED = "skipped"
    NO_TURN = "no turn"
    """The deadline had passed."""
    UNFINISHED = "unfinished"
    """The test was collected, but its process has not reported it."""


class Result(NamedTuple):
    outcome: Outcome
    seconds: float = 0


def outcome_of(reports):
    """Return the outcome of a test that has had its turn, from the reports of its phases."""
    if any(report.failed for report in reports):
        return Outcome.FAILED
    if any(hasattr(report, "wasxfail") for report in reports):
        return Outcome.XFAILED
    if any(report.when == "call" and report.passed for report in reports):
        return Outcome.PASSED
    return Outcome.SKIPPED


class ResultLog:
    """A pytest plugin that logs a JSON line for each test, and starts no test after a deadline.

    A test's first line says that it is unfinished, so a process that dies passes nothing.
    """

    def __init__(self, path, deadline):
        self._path = path
        self._deadline = deadline
        self._reports = defaultdict(list)
        self._late_tests = set()

    def _log(self, tests, result):
        with self._path.open("a", encoding="utf-8") as log:
            log.writelines(json.dumps([test, *result]) + "\n" for test in tests)

    def pytest_collectreport(self, report):
        if report.skipped:  # a whole file, which counts as one test
            self._log([report.nodeid], Result(Outcome.SKIPPED))

    def pytest_collection_finish(self, session):
        self._log((item.nodeid for item in session.items), Result(Outcome.UNFINISHED))

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item):
        if monotonic() > self._deadline:
            self._late_tests.add(item.nodeid)
            pytest.skip("no time was left")

    def pytest_runtest_logreport(self, report):
        self._reports[report.nodeid].append(report)

    def pytest_runtest_logfinish(self, nodeid):
        reports = self._reports.pop(nodeid)
        outcome = outcome_of(reports)
        if nodeid in self._late_tests and outcome is Outcome.SKIPPED:
            outcome = Outcome.NO_TURN
        self._log([nodeid], Result(outcome, sum(report.duration for report in reports)))


def read_results(path):
    """Return the last result of each test in a log, by the test's id."""
    lines = map(json.loads, path.read_text("utf-8").splitlines())
    return {test: Result(Outcome(outcome), seconds) for test, outcome, seconds in lines}
