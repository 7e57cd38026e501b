"""The engine's search: the timelines of a client under all its durations and placements."""

from __future__ import annotations

from contextlib import suppress

from attrs import evolve

from wavetank.core.variants.convergence import NotConverged
from wavetank.engine.client import Client, F, Failure, TimelineOutcome
from wavetank.engine.climb import add_climb, add_climb_to_summary
from wavetank.engine.coverage import Coverage
from wavetank.engine.inside_summary import InsideCoverage
from wavetank.engine.lineage import add_larger_sets, add_larger_sets_to_summary, search_margin
from wavetank.engine.reduction import search_reduced
from wavetank.engine.search_order import SearchOrder
from wavetank.engine.search_summary import describe_each, scope_of
from wavetank.engine.thresholds import with_fewest_assumptions
from wavetank.engine.timelines import new_timeline_search, play_search
from wavetank.search.assumptions.assumptions import LUCKIEST, AssumptionSpace


def search[F: Failure](client: Client[F], coverage: Coverage) -> TimelineOutcome[F]:
    """Return the first failure, if there is one, and record what was covered in ``coverage``.

    The search begins on a slice if the cluster is large.
    """
    is_brief = client.budget.only_singles_under is not None
    return search_reduced(client, coverage, _search_singles if is_brief else _search_all_sizes)


def _search_singles[F: Failure](client: Client[F], _coverage: Coverage) -> TimelineOutcome[F]:
    """Play the single disturbances under the assumptions that the client's budget selects."""
    assert client.budget.only_singles_under is not None
    selected = client.budget.only_singles_under(client.setups.space)
    for assumptions in filter(client.setups.can_start, selected):
        singles = new_timeline_search(client, assumptions, only_singles=True)
        if (outcome := play_search(client, singles)).failing_timeline is not None:
            return outcome
    return TimelineOutcome()


def _search_all_sizes[F: Failure](client: Client[F], coverage: Coverage) -> TimelineOutcome[F]:
    client.engine.restore_budget()
    order = SearchOrder(client)
    larger_sets = add_larger_sets(client, order)
    climb = add_climb(client, order)
    if (outcome := order.play()).failing_timeline is not None:
        return with_fewest_assumptions(client, outcome)
    coverage.timelines = order.coverage()[LUCKIEST]
    coverage.inside = InsideCoverage.of_timelines(order.coverage())
    if order.space is None:
        return TimelineOutcome()
    coverage.scope = scope_of(order.space, order)
    coverage.scope.largest_set = max(coverage.scope.largest_set, coverage.inside.largest_set)
    coverage.assumptions = tuple(describe_each(order.space, order))
    add_larger_sets_to_summary(coverage, larger_sets)
    if climb is not None:
        add_climb_to_summary(coverage, climb)
    if (outcome := _search_with_closed_ports(client, order.space)).failing_timeline is not None:
        return with_fewest_assumptions(client, outcome)
    coverage.margins = ()
    return search_margin(client, coverage) if client.budget.wants_margins else outcome


def _search_with_closed_ports[F: Failure](
    client: Client[F], space: AssumptionSpace
) -> TimelineOutcome[F]:
    """Play single disturbances in which servers close their ports at SIGTERM, unless declared."""
    if space.ranges.endpoints is None or not any(space.undeclared_servers()):
        return TimelineOutcome()
    closing = evolve((LUCKIEST, *space.timings())[-1], closes_ports=True)
    with suppress(NotConverged):
        singles = new_timeline_search(client, closing, only_singles=True)
        return play_search(client, singles, is_counted=False)
    return TimelineOutcome()
