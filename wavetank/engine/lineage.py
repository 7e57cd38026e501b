"""Plays the sets of three or more disturbances that the lineage of the claims suggests."""

from __future__ import annotations

from functools import partial

from wavetank.core.output.brief import detail, joined, with_brief
from wavetank.engine.client import Client, F, TimelineOutcome
from wavetank.engine.coverage import COMBINATIONS, Coverage
from wavetank.engine.thresholds import with_fewest_assumptions
from wavetank.engine.timelines import first_failure, outcome_of
from wavetank.invariants.plurals import format_count
from wavetank.search.assumptions.assumptions import LUCKIEST
from wavetank.search.lineage.search import MIN_DISTURBANCES, LineageSearch
from wavetank.search.timelines.search import SearchStage

BRIEF_SHARE = 0.04
"""The step limit for sets of three, as a share of the steps of the earlier timelines."""

MARGIN_DISTURBANCES = 2
"""How many disturbances more than ``max_disturbances`` the search for a margin may use."""


def search_deeper(client: Client[F], coverage: Coverage) -> TimelineOutcome[F]:
    """Search beyond pairs, after those have passed, and add what was played to the coverage."""
    setups, steps, size = client.setups, client.budget.steps, client.budget.max_disturbances
    coverage.lineage = coverage.margins = ()
    if size >= MIN_DISTURBANCES:
        limit = steps if size > MIN_DISTURBANCES else min(BRIEF_SHARE * client.steps_played, steps)
        slow = filter(setups.can_start, setups.space.timings()[:1])
        searches = [LineageSearch(limit, size, each) for each in (LUCKIEST, *slow)]
        for search in searches:
            if (outcome := first_failure(client, search, is_counted=True)).failing_timeline:
                return with_fewest_assumptions(client, outcome)
            if search.is_exhausted and search.largest < MIN_DISTURBANCES:
                break  # no set is larger than a pair, however slow the containers are
        _add_to_summary(coverage, searches)
    if client.budget.wants_margins:
        return _search_margin(client, LineageSearch(steps, size + MARGIN_DISTURBANCES), coverage)
    return TimelineOutcome()


def _add_to_summary(coverage: Coverage, searches: list[LineageSearch]) -> None:
    titles = zip(("beyond pairs", "beyond pairs, with slow start-up"), searches, strict=False)
    coverage.lineage = tuple(f"{title}: {_describe(each)}" for title, each in titles if each.sets)
    sets, largest = sum(each.sets for each in searches), max(each.largest for each in searches)
    if coverage.scope is not None and largest >= MIN_DISTURBANCES:
        coverage.scope.sampled.append(
            with_brief(f"{format_count(sets, 'set')} of up to {largest} disturbances", COMBINATIONS)
        )
        coverage.scope.largest_set = largest


def _search_margin(
    client: Client[F], search: LineageSearch, coverage: Coverage
) -> TimelineOutcome[F]:
    """Report a failing set that is too large to fail the test. Return one that is not."""
    if (outcome := first_failure(client, search, is_counted=False)).failing_timeline is None:
        if search.sets:
            text = f"no failing set was found in {_describe(search)}"
            brief = f"sampled combinations of up to {search.largest} faults or operations pass"
            coverage.margins += (with_brief(text, brief),)
        return outcome
    if outcome.failure is None:
        return outcome
    timeline, chosen = search.timeline, search.chosen
    for threat in search.chosen:
        fewer = [each for each in chosen if each != threat]
        found = outcome_of(client, search, partial(search.play, chosen=fewer, waits=search.waits))
        if found.failure is not None:
            outcome, timeline, chosen = found, search.timeline, fewer
    if len(timeline.disturbances) <= client.budget.max_disturbances:
        return outcome
    coverage.margins += (
        joined(
            _describe_survived(coverage),
            f"the smallest failing set that was found has {len(timeline.disturbances)} ",
            with_brief("disturbances", "faults or operations"),
            f": {timeline.describe()}",
        ),
    )
    return TimelineOutcome()


def _describe(search: LineageSearch) -> str:
    end = "none is left to propose" if search.is_exhausted else "stopped at its limit"
    of = "of up to" if search.sets > 1 and search.largest > 1 else "of"
    return (
        f"{format_count(search.sets, 'set')} {of} {format_count(search.largest, 'disturbance')}"
        f", aimed at the pods that the claims read (a heuristic; {end})"
    )


def _describe_survived(coverage: Coverage) -> str:
    """Say that all smaller sets passed, but only if the timelines have played every one."""
    played = coverage.timelines
    if played is None or not played.is_complete:
        return ""
    pairs = " and pair" if played.played[SearchStage.PAIRS] else ""
    return detail(f"survives every single disturbance{pairs} of the timelines; ")
