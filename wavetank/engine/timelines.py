"""Plays the timelines of one search on a client, until one fails."""

from __future__ import annotations

from collections.abc import Callable
from math import inf
from typing import Any

from wavetank.core.output.brief import with_brief
from wavetank.engine.client import Client, F, Play, TimelineOutcome
from wavetank.engine.progress import counting_timelines, record_covered
from wavetank.engine.slices import CONTROLLER_SLICE
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.search.climb.search import ClimbSearch
from wavetank.search.lineage.search import LineageSearch
from wavetank.search.timelines.inside_rules import Tier
from wavetank.search.timelines.search import SearchStage, TimelineSearch

LATER_STAGE_SHARE = 0.03
"""The share of their limits that other timings and pairs get under each other assumption."""

PLACEMENT_SHARE = 0.15
"""That share under a packed placement, which often arises only in the first of two disturbances."""

LEADERS_SCALE = 0.5
"""The share of the usual limits that the other placements of the leaders get, all together."""

LEADERS_PAIR_SHARE = 0.5
"""The share of that which their pairs get. They have no other timings."""

MAX_SHARING_LEADERS = 8
"""Most placements of the leaders among which those limits are divided: all, with three hosts."""

INSIDE_PAIRS_SHARE = 0.25
"""The steps for a second disturbance beside one inside a rule, as a share of ``inside_steps``."""

MAX_INSIDE_PAIRS = 1.5
"""The most of those steps, in the unit of ``STAGE_SHARES``."""

ETCD_SLICE_COST = 0.125
"""The steps of a timeline on the slice for etcd, for each on the example cluster, rounded up.

The scheduler doubles them.
"""

LEFT_OUT_STEPS = 250
"""What a pair on the slice for controllers is charged for the steps of all that it leaves out.

Otherwise the saving would only buy more pairs. The whole cluster takes fewer steps for that, but
spends most of its pairs on faults that no controller notices.
"""

ASSURED_INJECTIONS = 200
"""The key injections of a procedure that are played whatever they cost, as each run of a long one
takes many steps. The other assumptions share as many, and only for lines.
"""

CLIMB_SHARE = 0.5
"""The most steps of the climb, in the unit of ``STAGE_SHARES``. The pairs give them up."""


def new_timeline_search(
    client: Client[Any],
    assumptions: Assumptions = LUCKIEST,
    *,
    only_singles: bool = False,
    scale: float = 1,
) -> TimelineSearch:
    """Return a search with ``scale`` times the step limit of the client's budget."""
    steps, size = scale * client.budget.steps, client.budget.max_disturbances
    later_share = 1.0 if assumptions == LUCKIEST else LATER_STAGE_SHARE
    later_share = max(later_share, PLACEMENT_SHARE if assumptions.placement else 0)
    if assumptions.leaders:
        others = len(client.setups.space.leaders.others)
        steps *= LEADERS_SCALE / min(max(others, 1), MAX_SHARING_LEADERS)
        later_share = LEADERS_PAIR_SHARE
    later_share = 0 if only_singles else later_share
    search = TimelineSearch(
        steps, size, assumptions, later_share, is_shareable=True, has_early_pairs=True
    )
    if assumptions == LUCKIEST and client.budget.varies and client.budget.measures:
        search.lower_limit(SearchStage.PAIRS, CLIMB_SHARE * steps)
    if assumptions.leaders:
        search.lower_limit(SearchStage.VARIATIONS, inf)
    if client.setups.reduction == CONTROLLER_SLICE:
        search.add_charge(SearchStage.PAIRS, LEFT_OUT_STEPS)
    if not only_singles and (client.budget.inside_steps or client.budget.has_procedure):
        _set_limits_inside_rules(client, search, scale)
    return search


def _set_limits_inside_rules(client: Client[Any], search: TimelineSearch, scale: float) -> None:
    if search.timeline.assumptions != LUCKIEST:
        scale /= max(len(client.setups.space.alternatives()), 1)
    budget = client.budget
    pairs = min(INSIDE_PAIRS_SHARE * budget.inside_steps, MAX_INSIDE_PAIRS * budget.steps)
    search.set_limit(SearchStage.INSIDE, scale * budget.inside_steps)
    repairs = budget.repair_steps
    reduction = client.setups.reduction
    if reduction and reduction.is_for_etcd and repairs < budget.inside_steps:
        # The sample stays as large as on the whole cluster.
        repairs *= ETCD_SLICE_COST * (2 if reduction.reads.host_readiness else 1)
    search.set_limit(SearchStage.REPAIRS, scale * repairs)
    search.set_limit(SearchStage.INSIDE_PAIRS, scale * pairs)
    if budget.has_procedure:
        search.lift_limit(SearchStage.DELAYS)
        search.assured[Tier.LINE] = scale * ASSURED_INJECTIONS
        if search.timeline.assumptions == LUCKIEST:
            search.assured[Tier.ROLE] = scale * ASSURED_INJECTIONS


def play_search(
    client: Client[F], search: TimelineSearch, is_counted: bool = True
) -> TimelineOutcome[F]:
    """Play a search's timelines until one fails. A further call continues after that one."""
    outcome = TimelineOutcome[F]()
    try:
        with (
            counting_timelines(search.count_timelines),
            client.workers(search, is_counted) as advance,
        ):
            outcome = first_failure(client, search, is_counted, advance)
    finally:
        if is_counted and outcome.failing_timeline is None:
            title = with_brief(title_of(search), title_of(search, "systematic runs"))
            record_covered(lambda: search.coverage().describe_progress(), title)
    return outcome


def first_failure(
    client: Client[F],
    search: TimelineSearch | LineageSearch | ClimbSearch,
    is_counted: bool,
    advance: Callable[[], None] = lambda: None,
) -> TimelineOutcome[F]:
    """Play timelines until one fails. ``advance`` is called before each is chosen."""
    advance()
    for play in search:
        if (outcome := outcome_of(client, search, play, is_counted)).failing_timeline is not None:
            return outcome
        advance()
    return TimelineOutcome()


def outcome_of(
    client: Client[F],
    search: TimelineSearch | LineageSearch | ClimbSearch,
    play: Play,
    is_counted: bool = False,
) -> TimelineOutcome[F]:
    """Play one timeline of a search."""
    try:
        failure = client.play(play, search.known, search.timeline.assumptions, is_counted)
    except client.input_errors as error:
        text = search.timeline.to_json(client.setups.under().start.model)
        return TimelineOutcome(text, bad_input=error)
    if failure is None:
        return TimelineOutcome()
    return TimelineOutcome(search.timeline.to_json(failure.run.model), failure)


def title_of(search: TimelineSearch, noun: str = "timelines") -> str:
    """Return a phrase such as ``timelines (startup=longest)``."""
    words = search.timeline.assumptions.words()
    return f"{noun} ({', '.join(words)})" if words else noun
