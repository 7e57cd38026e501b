"""The searches of a machine's test, to which one engine gives turns (``engine/turns.py``).

The timelines lead, since their searches depend on the slice, and the others take turns between
them. To add a search, write ``begin`` and ``repeat`` in a module here, and list them in
``SEARCHES``.

An ``assume()`` in a machine's ``__init__`` raises ``UnsatisfiedAssumption`` in whichever search
constructs an instance. Only a random run can draw again, so the others ignore that instance.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Never

from attrs import frozen
from hypothesis import Phase, settings
from hypothesis.errors import UnsatisfiedAssumption

from wavetank.core.errors import BadInput
from wavetank.engine.turns import Offer, Played, Search
from wavetank.search.reduction.reads import OutsideSlice
from wavetank.stateful.calls.failure_kinds import is_test_failure
from wavetank.stateful.context.case_failures import SearchFailure
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.script_replay import repeat_script
from wavetank.stateful.options.definitions import MachineKind
from wavetank.stateful.searches.budget import new_engine
from wavetank.stateful.searches.controllers import (
    add_controllers_to_summary,
    controller_searches,
    repeat_controller_run,
)
from wavetank.stateful.searches.inside_calls import inside_call_searches, repeat_inside_call
from wavetank.stateful.searches.random_runs import random_run_searches, repeat_random_run
from wavetank.stateful.searches.scenarios import repeat_scenario, scenario_searches
from wavetank.stateful.searches.shipped_traces import repeat_shipped_trace, shipped_trace_searches
from wavetank.stateful.searches.stored_failures import FailureRecord, FailureStore
from wavetank.stateful.searches.timelines import failure_in_timelines, repeat_timeline
from wavetank.stateful.searches.walks import (
    built_in_walk_searches,
    repeat_built_in_walk,
    repeat_walk,
    walk_searches,
)


@frozen
class SearchKind:
    """One way to look for a failure.

    - ``begin``: returns its searches, or none if it does not apply to the test.
    - ``repeat``: plays only the ``case`` of an earlier failure, and returns any failure.
    """

    begin: Callable[[MachineTest, settings], Sequence[Search[SearchFailure]]]
    repeat: Callable[[MachineTest, Any], SearchFailure | None]


TIMELINES = "timelines"
RANDOM_RUNS = "random runs"

SEARCHES = {
    "controllers": SearchKind(controller_searches, repeat_controller_run),
    "inside calls": SearchKind(inside_call_searches, repeat_inside_call),
    "scenarios": SearchKind(scenario_searches, repeat_scenario),
    "walk for the built-in invariants": SearchKind(built_in_walk_searches, repeat_built_in_walk),
    "shipped traces": SearchKind(shipped_trace_searches, repeat_shipped_trace),
    RANDOM_RUNS: SearchKind(random_run_searches, repeat_random_run),
    "walk for all invariants": SearchKind(walk_searches, repeat_walk),
}
"""The searches besides the timelines, by the name with which a failure is stored."""


class _Failed(BaseException):
    """Ends all searches with the ``failure`` that the one with this ``name`` has found."""

    def __init__(self, name: str, failure: SearchFailure) -> None:
        self.name = name
        self.failure = failure


def find_failure(test: MachineTest, wanted: settings) -> SearchFailure | None:
    """Return the stored failure if it still fails, or else the first that a search finds."""
    return test.run_phase(wanted, _find_failure, test, wanted)


def _find_failure(test: MachineTest, wanted: settings) -> SearchFailure | None:
    names = [name for name in (TIMELINES, *SEARCHES) if name != RANDOM_RUNS or test.has_runner]
    _construct_first_instance(test)

    store = FailureStore(test, wanted)
    record = store.load()
    has_passed_record = False
    if record is not None and record.search in names:
        outcome = _repeat(test, wanted, record)
        if outcome is not None and outcome.is_counterexample:
            return outcome
        has_passed_record = outcome is None
        store.clear()

    if Phase.generate not in wanted.phases:
        if has_passed_record or RANDOM_RUNS not in names:
            return None
        names = [RANDOM_RUNS]  # Hypothesis repeats @reproduce_failure, or else skips the test
    if (failed := _search(test, wanted, names)) is None:
        test.cluster.determinism.repeat_first_run(repeat_script)
        add_controllers_to_summary(test)
        return None
    if failed.failure.is_counterexample:
        store.save(FailureRecord(failed.name, test.uses.allowed, failed.failure.case))
    return failed.failure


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


def _repeat(test: MachineTest, wanted: settings, record: FailureRecord) -> SearchFailure | None:
    """Return the failure of a record, or the error that keeps it from being played.

    Unless that is a counterexample, leave the test as it was.
    """
    allowed = test.uses.allowed
    test.cluster.allow(allowed | record.uses)
    name = record.search
    repeat = repeat_timeline if name == TIMELINES else SEARCHES[name].repeat

    def repeat_once() -> SearchFailure | None:
        repeated = repeat(test, record.case)
        test.cluster.restart_if_wrong_start()  # the code needs more than when it failed
        return repeated

    failure = None
    try:
        with suppress(UnsatisfiedAssumption):
            if record.case is not None:
                failure = test.cluster.call_widening(repeat_once)
            elif failed := _search(test, settings(wanted, phases=[Phase.generate]), [name]):
                failure = failed.failure
    except (BadInput, OutsideSlice) as error:  # the manifests or the code have changed since
        failure = SearchFailure(BadInput(str(error)))
    if failure is None or not failure.is_counterexample:
        test.cluster.allow(allowed)
        test.reset_totals()
    return failure


def _search(test: MachineTest, wanted: settings, names: Sequence[str]) -> _Failed | None:
    """Search until a run fails. Start again if one has used more than the set-up allows for."""
    cluster = test.cluster

    def search_once() -> _Failed | None:
        test.reset_totals()
        try:
            _play(test, wanted, names)
        except _Failed as failed:
            cluster.restart_if_wrong_start()
            return failed
        cluster.restart_if_narrow()
        return None

    cluster.widen()
    return cluster.call_widening(search_once)


def _play(test: MachineTest, wanted: settings, names: Sequence[str]) -> None:
    """Let the searches with these names take turns. Raises ``_Failed``."""
    searches: list[Search[Never]] = []
    for name in (name for name in SEARCHES if name in names):
        with suppress(UnsatisfiedAssumption):
            for search in SEARCHES[name].begin(test, wanted):
                offers = _on_whole_cluster(test, name, search)
                searches.append(Search(search.title, offers, search.share, search.begins_after))
    engine = new_engine(test, wanted, searches)
    with suppress(UnsatisfiedAssumption):
        if TIMELINES in names and (failure := failure_in_timelines(test, wanted, engine)):
            raise _Failed(TIMELINES, failure)
    test.random_runs.release()  # the timelines have decided how many are needed
    engine.play(searches)


def _on_whole_cluster(
    test: MachineTest, name: str, search: Search[SearchFailure]
) -> Iterator[Offer[Never] | None]:
    """Yield a search's offers so that they can be played between the timelines of any slice."""

    def play(offer: Offer[SearchFailure]) -> Played[Never]:
        played = Played[SearchFailure]()
        with test.cluster.unsliced(), suppress(UnsatisfiedAssumption):
            played = offer.play()
        if played.failure is not None:
            raise _Failed(name, played.failure)
        test.cluster.restart_if_narrow()
        return Played(None, played.work, played.shown, played.runs)

    while True:
        offer = None
        with test.cluster.unsliced(), suppress(UnsatisfiedAssumption):
            offer = next(search.offers, None)
        yield None if offer is None else Offer(partial(play, offer), offer.is_core, offer.plan)
