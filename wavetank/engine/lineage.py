"""Offers the sets of three or more disturbances that the lineage of the claims suggests."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any

from wavetank.core.output.brief import detail, joined, with_brief
from wavetank.engine.client import Client, F, Failure, TimelineOutcome
from wavetank.engine.coverage import COMBINATIONS, Coverage
from wavetank.engine.search_order import SearchOrder
from wavetank.engine.timelines import TimelinePlayer, outcome_of
from wavetank.engine.turns import HEAD_START, Offer, Search
from wavetank.invariants.plurals import format_count
from wavetank.search.assumptions.assumptions import LUCKIEST
from wavetank.search.lineage.search import MIN_DISTURBANCES, LineageSearch
from wavetank.search.timelines.visits import SearchStage

SHARE_OF_TRIPLES = 0.2
"""The ``Search.share`` of the larger sets if a test allows at most three disturbances."""

SHARE_OF_LARGER_SETS = 0.7
"""The ``Search.share`` of the larger sets if a test asks for more than three disturbances."""

FIRST_SETS = 4
"""Number of sets that are played whatever they cost, because the first only find support."""

MARGIN_DISTURBANCES = 2
"""How many disturbances more than ``max_disturbances`` the search for a margin may use."""

_TITLE = "larger sets"


def add_larger_sets(client: Client[Any], order: SearchOrder[Any]) -> list[LineageSearch]:
    """Let the searches beyond pairs take turns with the timelines, and return them."""
    size = client.budget.max_disturbances
    if size < MIN_DISTURBANCES or order.space is None:
        return []
    searches = [LineageSearch(size, each) for each in (LUCKIEST, *order.space.timings()[:1])]

    def offers(search: LineageSearch) -> Iterator[Offer[Any] | None]:
        # If no set is larger than a pair, that is so however slow the containers are.
        while search is not searches[0] and searches[0].largest < MIN_DISTURBANCES:
            yield None
        if client.setups.can_start(search.timeline.assumptions):
            yield from order.player.guided(search, lambda: search.sets < FIRST_SETS)

    share = SHARE_OF_LARGER_SETS if size > MIN_DISTURBANCES else SHARE_OF_TRIPLES
    order.searches += (Search(_TITLE, offers(each), share, HEAD_START) for each in searches)
    return searches


def add_larger_sets_to_summary(coverage: Coverage, searches: list[LineageSearch]) -> None:
    """Add the sets that the searches beyond pairs have played to the summary of a pass."""
    titles = zip(("beyond pairs", "beyond pairs, with slow start-up"), searches, strict=False)
    coverage.lineage = tuple(f"{title}: {_describe(each)}" for title, each in titles if each.sets)
    sets = sum(each.sets for each in searches)
    largest = max((each.largest for each in searches), default=0)
    if coverage.scope is not None and largest >= MIN_DISTURBANCES:
        coverage.scope.sampled.append(
            with_brief(f"{format_count(sets, 'set')} of up to {largest} disturbances", COMBINATIONS)
        )
        coverage.scope.largest_set = largest


def search_margin[F: Failure](client: Client[F], coverage: Coverage) -> TimelineOutcome[F]:
    """Report a failing set that is too large to fail the test. Return one that is not."""
    search = LineageSearch(client.budget.max_disturbances + MARGIN_DISTURBANCES)
    client.engine.restore_budget()
    player = TimelinePlayer(client, is_counted=False)
    offers = player.guided(search, lambda: search.sets < FIRST_SETS)
    outcome = player.play([Search(_TITLE, offers, SHARE_OF_LARGER_SETS)])
    if outcome.failing_timeline is None:
        if search.sets:
            text = f"no failing set was found in {_describe(search)}"
            brief = f"sampled combinations of up to {search.largest} faults or operations pass"
            coverage.margins += (with_brief(text, brief),)
        return outcome
    if outcome.failure is None:
        return outcome
    timeline = search.timeline
    chosen = search.chosen
    for threat in search.chosen:
        fewer = [each for each in chosen if each != threat]
        found = outcome_of(client, search, partial(search.play, chosen=fewer, waits=search.waits))
        if found.failure is not None:
            outcome = found
            timeline = search.timeline
            chosen = fewer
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
