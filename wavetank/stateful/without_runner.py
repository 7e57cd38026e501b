"""The test of a machine that ``run_state_machine_as_test`` has started, and not ``runner.py``.

wavetank then has no control before or after Hypothesis. So the searches run before the first draw
of the first test case, and a failure is shrunk in the case that raises it. The random runs are the
test cases themselves, and Hypothesis stores their failures. Plain code gets shrunk failures too.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain, repeat
from typing import TYPE_CHECKING, Any

from hypothesis import Phase, settings
from hypothesis.errors import Flaky

from wavetank.engine.progress import reporting_progress
from wavetank.stateful.context.case_failures import SearchFailure
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.explanation.margins import add_assumed
from wavetank.stateful.explanation.report import attach_counterexample
from wavetank.stateful.explanation.shrinking import shrink_failure
from wavetank.stateful.hypothesis_api.contexts import machine_factory_of_test
from wavetank.stateful.hypothesis_api.machine_settings import for_machine
from wavetank.stateful.hypothesis_api.overhead import (
    exclude_from_deadline,
    reset_hypothesis_targets,
)
from wavetank.stateful.searches.random_runs import failure_in_fixed_runs
from wavetank.stateful.searches.searches import find_failure
from wavetank.stateful.searches.timeline_client import varies_assumptions

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def search_without_runner(test: MachineTest) -> SearchFailure | None:
    """Run the searches, once in a test. If one fails, every test case fails with it.

    A flaky failure fails only the first case, so that Hypothesis reports it as flaky.
    """
    if test.has_runner:
        return None
    with exclude_from_deadline():
        failure = next(test.state_of(_failures_of_cases, test))
        has_new_use = test.uses.of_start not in test.uses.allowed
        if failure is None and has_new_use:
            test.run_phase(settings(), test.cluster.set_up_without_search)
    return failure


def _failures_of_cases(test: MachineTest) -> Iterator[SearchFailure | None]:
    failure = _search(test)
    if failure is not None and isinstance(failure.error, Flaky):
        return chain([failure], repeat(None))
    return repeat(failure)


def _search(test: MachineTest) -> SearchFailure | None:
    factory = machine_factory_of_test()
    if factory is None or (isinstance(factory, type) and factory is not test.machine):
        # The user's code drives this instance, as in a ``@given`` test.
        test.run_phase(settings(), test.cluster.set_up_without_search)
        return None
    test.construct_with(factory)
    try:
        with reporting_progress(test.machine.__name__):
            failure = find_failure(test, settings())
    except Exception as error:  # it must recur when Hypothesis repeats the case
        failure = SearchFailure(error)
    reset_hypothesis_targets()
    if failure is None:
        # Nothing starts the random runs again if one needs more of the cluster.
        test.run_phase(settings(), test.cluster.allow_every_use)
        test.random_runs.use_whole_cluster()
        failure = _failure_in_fixed_runs(test, settings())
    return failure


def _failure_in_fixed_runs(test: MachineTest, wanted: settings) -> SearchFailure | None:
    """Make these runs for a stored case or a blob too, since that has none of their choices."""
    if not test.has_fixed_runs:
        return None
    fixed = test.run_phase(wanted, test.for_fixed_runs)
    generating = settings(for_machine(wanted), phases={*wanted.phases, Phase.generate})
    return failure_in_fixed_runs(fixed, generating)


class _LastShrunk:
    """The ``script`` of a test's last failure, as text, and its shrunk ``failure``."""

    script = ""
    failure: MachineFailure | None = None


def shrink_and_report(
    machine: ModelMachine[Any], found: MachineFailure, *, is_final: bool
) -> MachineFailure:
    """Return the shrunk failure, with its trace.

    Hypothesis repeats a failing case to report it. Until that final run, it must see one error.
    """
    test = machine._wavetank_test
    last = test.state_of(_LastShrunk)
    script = repr(found.script)
    if last.failure is not None and last.script == script:
        shrunk = last.failure
    else:
        shrunk = shrink_failure(machine, found)
        attach_counterexample(machine, shrunk)
        if machine_factory_of_test() is not None and varies_assumptions(test):
            add_assumed(test, shrunk)
    last.script = script
    last.failure = None if is_final else shrunk
    return shrunk
