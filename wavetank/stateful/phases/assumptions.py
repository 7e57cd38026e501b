"""Plays a machine's timelines under all its assumptions about durations and placement."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from attrs import evolve
from hypothesis import settings
from hypothesis.errors import UnsatisfiedAssumption

from wavetank.core.variants.convergence import NotConverged
from wavetank.search.assumptions.assumptions import LUCKIEST
from wavetank.search.timelines.search import SearchStage
from wavetank.stateful.execution.script_replay import new_machine_of_class
from wavetank.stateful.options.assumptions import has_claims_to_vary, runs_like_timelines
from wavetank.stateful.options.closing_servers import describe_failure_if_closed
from wavetank.stateful.phases.context import MachineTest
from wavetank.stateful.phases.lineage import search_deeper
from wavetank.stateful.phases.reduction import search_reduced
from wavetank.stateful.phases.search_order import SearchOrder
from wavetank.stateful.phases.search_summary import describe_each, scope_of
from wavetank.stateful.phases.thresholds import with_fewest_assumptions
from wavetank.stateful.phases.timelines import (
    TimelineOutcome,
    has_timelines,
    new_timeline_search,
    play_search,
)
from wavetank.stateful.statistics import totals_of
from wavetank.stateful.support.pass_warnings import warn_if_test_passes

MIN_PAIRS = 50
"""The number of pairs from which the timelines replace a part of the default random runs."""


def search_timelines_of_class(test: MachineTest, wanted: settings) -> None:
    """Search the timelines of the runner's test, and leave the outcome in ``test.timelines``."""
    with suppress(UnsatisfiedAssumption):  # from __init__; a test case will try again
        first = new_machine_of_class(test.machine)
        first._wavetank.clean_up()
        if has_timelines(first):
            test.timelines = search_under_all_assumptions(first, wanted)


def search_under_all_assumptions(machine: Any, wanted: settings) -> TimelineOutcome:
    """Play the timelines under all assumptions, first on a slice if the cluster is large."""
    return search_reduced(machine, wanted, _search_all_sizes)


def _search_all_sizes(machine: Any, wanted: settings) -> TimelineOutcome:
    """Play larger sets last, so that a failure has as few disturbances as possible."""
    outcome = _search_one_cluster(machine, wanted)
    return outcome if outcome.failing_timeline is not None else search_deeper(machine, wanted)


def _search_one_cluster(machine: Any, wanted: settings) -> TimelineOutcome:
    """Play the timelines of at most two disturbances, and add what they covered to the summary."""
    order, setup = SearchOrder(machine, wanted), machine._wavetank.setup
    for search in order:
        if (outcome := play_search(machine, search)).failing_timeline is not None:
            return with_fewest_assumptions(machine, outcome)
    totals = totals_of(type(machine), setup)
    totals.end_timelines(order.coverage()[LUCKIEST])
    if has_claims_to_vary(type(machine), setup):
        totals.scope = scope_of(setup.assumptions, order)
        totals.assumptions = tuple(describe_each(setup.assumptions, order))
        _warn_if_ports_must_stay_open(machine, wanted)
        has_pairs = order.coverage()[LUCKIEST].played[SearchStage.PAIRS] >= MIN_PAIRS
        is_covered = has_pairs and runs_like_timelines(type(machine), setup)
        # Timelines try only a few arguments of the user's rules.
        machine._wavetank_test.has_searched_application = is_covered and not totals.calls
    return TimelineOutcome()


def _warn_if_ports_must_stay_open(machine: Any, wanted: settings) -> None:
    """Play single disturbances as if servers closed their ports at SIGTERM. Warn if one fails."""
    space = machine._wavetank.setup.assumptions
    workloads, images = space.undeclared_servers()
    if space.ranges.endpoints is None or not (workloads or images):
        return
    closing = evolve((LUCKIEST, *space.timings())[-1], closes_ports=True)
    with suppress(NotConverged):
        search = new_timeline_search(machine, wanted, closing, only_singles=True)
        if (failure := play_search(machine, search, is_counted=False).failure) is not None:
            cause = describe_failure_if_closed(failure.run.state, workloads, images)
            warn_if_test_passes(machine, cause)
