"""Searches the functions that ``check --write-test`` writes, without a session of pytest."""

import runpy
from functools import partial

import pytest

from tests.stateful.apps import run_test
from wavetank.stateful import runner
from wavetank.stateful.functions.function import SearchedFunction
from wavetank.stateful.functions.machine import machine_of
from wavetank.stateful.hypothesis_api.given_tests import inner_test


class _Runs:
    """Those of a function whose only fixture is ``tank``."""

    def __init__(self, function):
        self._function = inner_test(function)
        self._tank = None

    def set_up(self, machine):
        self._tank = machine

    def note_set_up_error(self, error):
        raise error

    def call(self, arguments):
        self._function(self._tank, **arguments)

    def tear_down(self):
        self._tank = None


def load(name="web"):
    """Return the variables of the file that was written for a Service."""
    return runpy.run_path(f"test_{name}.py")


def marks_of(function, name):
    return [each for each in getattr(function, "pytestmark", ()) if each.name == name]


def on_written_machine(written, name, work):
    """Call ``work`` with the class on which the plugin would search the test of that ``name``."""
    function = written[name]
    options = dict(written["pytestmark"].kwargs)
    for mark in marks_of(function, "tank"):
        options |= mark.kwargs
    test = SearchedFunction(
        title=name,
        module=function.__module__,
        function=function,
        options=options,
        runs=_Runs(function),
        inputs=(),
        has_teardown=False,
    )
    return work(machine_of(test))


def failed_check(written, name):
    """Return the name of the check that fails in a test, or None. Nothing is explained."""
    failures = []
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(runner, "_explain_failures", lambda _test, _, found: failures.extend(found))
        patch.setattr(runner, "_complete_summary", lambda *_: None)
        try:
            on_written_machine(written, name, partial(run_test, is_verbose=False))
        except AssertionError:
            if not failures:
                raise
    return failures[0].found.name if failures else None
