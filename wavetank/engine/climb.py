"""Varies the timelines that come nearest to a failure, after all others have passed."""

from __future__ import annotations

from wavetank.core.output.brief import with_brief
from wavetank.engine.client import Client, F, TimelineOutcome
from wavetank.engine.coverage import OTHER_TIMINGS, Coverage
from wavetank.engine.progress import show_progress
from wavetank.engine.search_order import SearchOrder
from wavetank.engine.thresholds import with_fewest_assumptions
from wavetank.engine.timelines import CLIMB_SHARE, first_failure
from wavetank.invariants.plurals import format_count
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.search.climb.search import ClimbSearch

BASE_SHARE = 0.05
"""The steps that any climb gets, in the unit of ``STAGE_SHARES``. They replace random runs."""

MAX_BASE_STEPS = 5_000
"""The limit of those steps, so that a small search ends however high ``max_examples`` is."""

SHARE_OF_SPENT = 0.1
"""Its further steps, as a share of those of the earlier timelines, so a small test stays small."""


def climb(client: Client[F], order: SearchOrder, coverage: Coverage) -> TimelineOutcome[F]:
    """Climb if the claims have a measure, and add what was played to the coverage."""
    budget = client.budget
    if not budget.measures or order.space is None:
        return TimelineOutcome()

    def start_cost(assumptions: Assumptions) -> int | None:
        return order.warm_up_steps if client.setups.can_start(assumptions) else None

    def show() -> None:
        show_progress(lambda: f"varying the runs with the least margin: {search.played:,}")

    base = min(BASE_SHARE * budget.steps, MAX_BASE_STEPS)
    search = ClimbSearch(
        budget.scale * base + SHARE_OF_SPENT * order.spent,
        budget.scale * CLIMB_SHARE * budget.steps,
        order.space,
        budget.measures,
        budget.max_disturbances,
        start_cost,
    )
    outcome = first_failure(client, search, is_counted=True, advance=show)
    if outcome.failing_timeline is not None:
        return with_fewest_assumptions(client, outcome)
    coverage.climbed = search.played
    if coverage.scope is not None and search.played:
        timelines = format_count(search.played, "variation")
        coverage.scope.sampled.append(
            with_brief(f"{timelines} of the timelines nearest to a failure", OTHER_TIMINGS)
        )
        coverage.scope.largest_set = max(coverage.scope.largest_set, search.largest)
    return outcome
