"""Plays the sets of three or more disturbances that the lineage of a machine's claims suggests."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from hypothesis import settings
from hypothesis.errors import InvalidDefinition

from wavetank.core.support.errors import BadInput
from wavetank.core.variants.convergence import NotConverged
from wavetank.invariants.plurals import format_count
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.search.lineage.search import MIN_DISTURBANCES, LineageSearch
from wavetank.search.timelines.search import SearchStage
from wavetank.search.timelines.target import TimelineTarget
from wavetank.search.timelines.timeline import HealFaults, RuleChoice, Timeline
from wavetank.stateful.options.assumptions import has_claims_to_vary
from wavetank.stateful.phases import timelines
from wavetank.stateful.phases.thresholds import with_fewest_assumptions
from wavetank.stateful.phases.timelines import TimelineOutcome, play_on_new_instance
from wavetank.stateful.statistics import MachineTotals, totals_of

BRIEF_SHARE = 0.04
"""The step limit for sets of three, as a share of the steps of the earlier timelines."""

MARGIN_DISTURBANCES = 2
"""How many disturbances more than ``max_disturbances`` the search for a margin may use."""


def search_deeper(machine: Any, wanted: settings) -> TimelineOutcome:
    """Search beyond pairs, after those have passed, and add what was played to the summary."""
    setup, size = machine._wavetank.setup, machine.max_disturbances
    if not has_claims_to_vary(type(machine), setup):
        return TimelineOutcome()
    totals = totals_of(type(machine), setup)
    totals.lineage = totals.margins = ()
    steps = timelines.STEPS_PER_RULE * wanted.max_examples * wanted.stateful_step_count
    if size >= MIN_DISTURBANCES:
        limit = steps if size > MIN_DISTURBANCES else min(BRIEF_SHARE * totals.steps, steps)
        slow = [each for each in setup.assumptions.timings()[:1] if _starts(machine, each)]
        searches = [LineageSearch(limit, size, each) for each in (LUCKIEST, *slow)]
        for search in searches:
            if (outcome := first_failure(machine, search, is_counted=True)).failing_timeline:
                return with_fewest_assumptions(machine, outcome)
            if search.is_exhausted and search.largest < MIN_DISTURBANCES:
                break  # no set is larger than a pair, however slow the containers are
        _add_to_summary(totals, searches)
    if machine._wavetank_test.wants_margins:
        return _search_margin(machine, LineageSearch(steps, size + MARGIN_DISTURBANCES), totals)
    return TimelineOutcome()


def _starts(machine: Any, assumptions: Assumptions) -> bool:
    with suppress(NotConverged):
        return bool(machine._wavetank_test.setup_under(assumptions))
    return False


def _add_to_summary(totals: MachineTotals, searches: list[LineageSearch]) -> None:
    titles = zip(("beyond pairs", "beyond pairs, with slow start-up"), searches, strict=False)
    totals.lineage = tuple(f"{title}: {_describe(each)}" for title, each in titles if each.sets)
    sets, largest = sum(each.sets for each in searches), max(each.largest for each in searches)
    if totals.scope is not None and largest >= MIN_DISTURBANCES:
        totals.scope.sampled.append(f"{format_count(sets, 'set')} of up to {largest} disturbances")
        totals.scope.largest_set = largest


def _search_margin(machine: Any, search: LineageSearch, totals: MachineTotals) -> TimelineOutcome:
    """Report a failing set that is too large to fail the test. Return one that is not."""
    if (outcome := first_failure(machine, search, is_counted=False)).failing_timeline is None:
        if search.sets:
            totals.margins += (f"no failing set was found in {_describe(search)}",)
        return outcome
    if outcome.failure is None:
        return outcome
    timeline, chosen = search.timeline, search.chosen
    for threat in search.chosen:
        fewer = [each for each in chosen if each != threat]
        found = _outcome(machine, search, partial(search.play, chosen=fewer, waits=search.waits))
        if found.failure is not None:
            outcome, timeline, chosen = found, search.timeline, fewer
    if len(timeline.disturbances) <= machine.max_disturbances:
        return outcome
    totals.margins += (
        f"{_describe_survived(totals)}the smallest failing set that was found has "
        f"{len(timeline.disturbances)} disturbances: {_describe_set(timeline)}",
    )
    return TimelineOutcome()


def first_failure(machine: Any, search: LineageSearch, is_counted: bool) -> TimelineOutcome:
    """Play a search on instances like ``machine``, until a timeline fails."""
    outcomes = (_outcome(machine, search, play, is_counted) for play in search)
    return next((each for each in outcomes if each.failing_timeline), TimelineOutcome())


def _outcome(
    machine: Any,
    search: LineageSearch,
    play: Callable[[TimelineTarget], None],
    is_counted: bool = False,
) -> TimelineOutcome:
    model = machine._wavetank.run.model
    try:
        failure = play_on_new_instance(
            machine, search.known, play, is_counted, search.timeline.assumptions
        )
    except (BadInput, InvalidDefinition) as error:
        return TimelineOutcome(search.timeline.to_json(model), bad_input=error)
    return TimelineOutcome(None if failure is None else search.timeline.to_json(model), failure)


def _describe(search: LineageSearch) -> str:
    end = "none is left to propose" if search.is_exhausted else "stopped at its limit"
    of = "of up to" if search.sets > 1 and search.largest > 1 else "of"
    return (
        f"{format_count(search.sets, 'set')} {of} {format_count(search.largest, 'disturbance')}"
        f", aimed at the pods that the claims read (a heuristic; {end})"
    )


def _describe_survived(totals: MachineTotals) -> str:
    """Say that all smaller sets passed, but only if the timelines have played every one."""
    coverage = totals.timelines
    if coverage is None or not coverage.is_complete:
        return ""
    pairs = " and pair" if coverage.played[SearchStage.PAIRS] else ""
    return f"survives every single disturbance{pairs} of the timelines; "


def _describe_set(timeline: Timeline) -> str:
    return "; ".join(
        f"the rule {each.rule} is called" if isinstance(each, RuleChoice) else each.sentence()
        for _, each in timeline.disturbances
        if not isinstance(each, HealFaults)
    )
