"""Finds the test that a new instance of a machine belongs to. ``__init__`` gets no argument."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

from wavetank.core.context_variables import setting
from wavetank.core.output.failure_listener import announce_machine
from wavetank.core.processes.garbage_collection import reduced_gc_frequency
from wavetank.core.traces.trace import Trace
from wavetank.stateful.calls.user_clock import simulated_clocks
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.guard.scope import guarding
from wavetank.stateful.hypothesis_api.contexts import (
    hypothesis_test_function,
    machine_factory_of_test,
)
from wavetank.stateful.module_state.fresh_runs import fresh_runs
from wavetank.stateful.options.cluster_defaults import PRESENT_DEFAULTS
from wavetank.stateful.options.reading import reading_as
from wavetank.stateful.options.trace_defaults import defaults_of_trace

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass


_RUNNING_TEST: ContextVar[MachineTest | None] = ContextVar("running_test", default=None)


@contextmanager
def running(test: MachineTest) -> Iterator[MachineTest]:
    """Make the instances that the block constructs belong to this test, under its guard."""
    with (
        setting(_RUNNING_TEST, test),
        reading_as(test.options),
        guarding(test.refusals),
        fresh_runs(test.machine),
    ):
        yield test


@contextmanager
def cluster_of_trace(machine: MachineClass, trace: Trace) -> Iterator[MachineTest]:
    """Make the block's instances share a set-up, which follows the rules of the trace's format.

    As in a search, the clocks are patched once for all runs.
    """
    test = current_test(machine)
    defaults = defaults_of_trace(trace, test.options.config)
    if defaults is not PRESENT_DEFAULTS:
        test = MachineTest(machine, defaults)
    with reduced_gc_frequency(), simulated_clocks(), running(test):
        yield test


def current_test(machine: MachineClass) -> MachineTest:
    """Return the test to which a new instance belongs."""
    test = _RUNNING_TEST.get()
    if test is not None and test.machine is machine:
        return test
    function = hypothesis_test_function()
    return MachineTest(machine) if function is None else _test_in(function, machine)


def _test_in(function: object, machine: MachineClass) -> MachineTest:
    # Each of Hypothesis's test functions has its own test, since manifests may change between.
    tests: dict[type, MachineTest] = vars(function).setdefault("wavetank_tests", {})
    if machine not in tests:
        announce_machine(machine)
        tests[machine] = MachineTest(machine)
    elif machine_factory_of_test() is None:  # the user's own ``@given``, which may be called again
        tests[machine].forget_instances()
    return tests[machine]
