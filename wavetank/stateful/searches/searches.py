"""The searches of a machine's test, in their order.

To add one, write ``find`` and ``repeat`` in a module of this folder, and list them in ``SEARCHES``.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from attrs import frozen
from hypothesis import Phase, settings
from hypothesis._settings import local_settings
from hypothesis.errors import UnsatisfiedAssumption

from wavetank.core.errors import BadInput
from wavetank.engine.turns import Engine
from wavetank.search.reduction.reads import OutsideSlice
from wavetank.stateful.calls.failure_kinds import is_test_failure
from wavetank.stateful.context.case_failures import SearchFailure
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.options.definitions import MachineKind
from wavetank.stateful.searches.controllers import (
    add_controllers_to_summary,
    failure_in_controllers,
    repeat_controller_run,
)
from wavetank.stateful.searches.inside_calls import inside_call_searches, repeat_inside_call
from wavetank.stateful.searches.random_runs import failure_in_random_runs, repeat_random_run
from wavetank.stateful.searches.scenarios import failure_in_scenarios, repeat_scenario
from wavetank.stateful.searches.shipped_traces import (
    failure_in_shipped_traces,
    repeat_shipped_trace,
)
from wavetank.stateful.searches.stored_failures import FailureRecord, FailureStore
from wavetank.stateful.searches.timelines import failure_in_timelines, repeat_timeline
from wavetank.stateful.searches.walks import (
    failure_in_built_in_walk,
    failure_in_walk,
    repeat_built_in_walk,
    repeat_walk,
)


@frozen
class Search:
    """One way to look for a failure. Both functions return None if there is none.

    - ``find``: searches, if the search applies to the test.
    - ``repeat``: plays only the ``case`` of a failure that ``find`` has returned earlier.
    """

    name: str
    find: Callable[[MachineTest, settings], SearchFailure | None]
    repeat: Callable[[MachineTest, Any], SearchFailure | None]


BUDGET = 30_000
"""The work for the samples inside calls. A higher ``max_examples`` raises it."""


class _InsideSearches(list[Any]):
    """The searches inside a test's calls, which go on after its random runs."""


def _failure_inside_calls(test: MachineTest, wanted: settings) -> SearchFailure | None:
    test.state_of(_InsideSearches)[:] = inside_call_searches(test, wanted)
    return _failure_inside_drawn_calls(test, wanted, 1)


def _failure_inside_drawn_calls(
    test: MachineTest, wanted: settings, share: float = 0.3
) -> SearchFailure | None:
    scale = max(wanted.max_examples / test.options.default_examples, 1)
    engine = Engine[SearchFailure](share * scale * BUDGET)
    engine.add(*test.state_of(_InsideSearches))
    return engine.play()


RANDOM_RUNS = Search("random runs", failure_in_random_runs, repeat_random_run)

SEARCHES = (
    Search("controllers", failure_in_controllers, repeat_controller_run),
    Search("timelines", failure_in_timelines, repeat_timeline),
    Search("inside calls", _failure_inside_calls, repeat_inside_call),
    Search("scenarios", failure_in_scenarios, repeat_scenario),
    Search("walk for the built-in invariants", failure_in_built_in_walk, repeat_built_in_walk),
    Search("shipped traces", failure_in_shipped_traces, repeat_shipped_trace),
    RANDOM_RUNS,
    Search("inside the calls of random runs", _failure_inside_drawn_calls, repeat_inside_call),
    Search("walk for all invariants", failure_in_walk, repeat_walk),
)


def find_failure(test: MachineTest, wanted: settings) -> SearchFailure | None:
    """Return the stored failure if it still fails, or else the first that a search finds."""
    searches = [each for each in SEARCHES if each is not RANDOM_RUNS or test.has_runner]
    test.run_phase(wanted, _construct_first_instance, test)

    store = FailureStore(test, wanted)
    record = store.load()
    has_passed_record = False
    for search in searches:
        if record is not None and record.search == search.name:
            outcome = _repeat(test, wanted, search, record)
            if outcome is not None and outcome.is_counterexample:
                return outcome
            has_passed_record = outcome is None
            store.clear()

    if Phase.generate in wanted.phases:
        return _new_failure(test, wanted, searches, store)
    if not has_passed_record and RANDOM_RUNS in searches:
        return RANDOM_RUNS.find(test, wanted)  # Hypothesis repeats a blob, or else skips the test
    return None


def _construct_first_instance(test: MachineTest) -> None:
    """Let ``__init__`` set options and write manifests, which decide what searches apply."""
    if test.definitions.kind is MachineKind.ANY_MODEL:  # it has no options
        return
    try:
        with suppress(UnsatisfiedAssumption):
            test.cluster.call_widening(test.new_template)
    except BaseException as error:
        # With generated clusters, this instance has a cluster that no run has.
        if not is_test_failure(error) or test.setup().generates is None:
            raise


def _repeat(
    test: MachineTest, wanted: settings, search: Search, record: FailureRecord
) -> SearchFailure | None:
    """Return the failure of a record, or the error that keeps it from being played.

    Unless that is a counterexample, leave the test as it was.
    """
    allowed = test.uses.allowed
    test.cluster.allow(allowed | record.uses)
    if record.case is None:
        work = partial(search.find, test, settings(wanted, phases=[Phase.generate]))
    else:
        work = partial(search.repeat, test, record.case)
    try:
        failure = _run(test, wanted, search, work)
    except (BadInput, OutsideSlice) as error:  # the manifests or the code have changed since
        failure = SearchFailure(BadInput(str(error)))
    if test.uses.has_wrong_start:
        failure = None
    if failure is None or not failure.is_counterexample:
        test.cluster.allow(allowed)
        test.reset_totals()
    return failure


def _new_failure(
    test: MachineTest, wanted: settings, searches: Sequence[Search], store: FailureStore
) -> SearchFailure | None:
    """Run the searches until one fails. Start again if a run has used more of the cluster."""
    for search in searches:
        try:
            failure = _run(test, wanted, search, partial(search.find, test, wanted))
        except BadInput:
            if test.uses.has_wrong_start:  # as when a helper has read an address
                break
            raise
        if failure is None:
            continue
        if test.uses.has_wrong_start:
            break
        if failure.is_counterexample:
            store.save(FailureRecord(search.name, test.uses.allowed, failure.case))
        return failure
    if test.cluster.widen():
        test.reset_totals()
        return _new_failure(test, wanted, searches, store)
    add_controllers_to_summary(test)
    return None


def _run(
    test: MachineTest, wanted: settings, search: Search, work: Callable[[], SearchFailure | None]
) -> SearchFailure | None:
    if search is RANDOM_RUNS:  # they are Hypothesis's own test cases
        with local_settings(wanted):
            return work()
    with suppress(UnsatisfiedAssumption):  # from __init__, so only a random run can begin
        return test.run_phase(wanted, work)
    return None
