"""Says what the timelines of a pass covered completely, sampled, and left out."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any

from wavetank.core.output.brief import detail, joined, with_brief
from wavetank.engine.coverage import COMBINATIONS, OTHER_PLACEMENTS, OTHER_TIMINGS, SearchScope
from wavetank.engine.job_summary import add_job_runs
from wavetank.engine.search_order import SearchOrder
from wavetank.invariants.plurals import format_count
from wavetank.model.grouping import group_by
from wavetank.search.assumptions.assumptions import (
    DURATIONS,
    LUCKIEST,
    PLACEMENT,
    Assumptions,
    AssumptionSpace,
)
from wavetank.search.assumptions.corners import corner_of, has_few_corners, names_in_corners
from wavetank.search.assumptions.leaders import describe_leaders
from wavetank.search.assumptions.placement_history import MAX_OPERATIONS
from wavetank.search.timelines.coverage import TimelineCoverage
from wavetank.search.timelines.visits import SearchStage

type _Coverages = Mapping[Assumptions, TimelineCoverage]

_LATER_STAGES = {SearchStage.VARIATIONS: "other timing", SearchStage.PAIRS: "pair"}
_BRIEF_STAGES = {SearchStage.VARIATIONS: OTHER_TIMINGS, SearchStage.PAIRS: COMBINATIONS}


def scope_of(space: AssumptionSpace, order: SearchOrder[Any]) -> SearchScope:
    """Return the phrases of the short summary: what was complete, sampled and not tried."""
    scope = SearchScope()
    played = order.coverage()
    slow_peers = sum(bool(each.slow_peer) for each in played)
    played = {key: each for key, each in played.items() if not key.slow_peer}
    _add_singles(scope, space, order, played)
    if order.unequal:
        count = f"{slow_peers:,} of {len(order.unequal):,}"
        scope.sampled.append(
            with_brief(
                f"{_name_singles(played)} with one slow pod or host ({count} choices)",
                OTHER_TIMINGS,
            )
        )
    _add_later_stages(scope, space, played)
    scope.largest_set = 2 if any(each.played[SearchStage.PAIRS] for each in played.values()) else 1
    scope.drawn = " and ".join(space.drawable())
    if any(each.least < each.most for _, _, each in space.variables()):
        scope.assumed.append(space.describe_ranges())
    else:
        scope.assumed.append(space.describe_durations(LUCKIEST) or "durations as declared")
    scope.assumed += space.leaders.describe_assumed()
    add_job_runs(
        scope,
        [each for key, each in played.items() if key in order.main],
        [each for key, each in played.items() if key not in order.main],
    )
    if DURATIONS not in space.vary:
        scope.not_tried.append(
            detail("other durations of pods" if space.varying() else "other durations")
        )
    if PLACEMENT not in space.vary:
        of_pods = with_brief("other placements of pods", "other pod placements")
        scope.not_tried.append(of_pods if space.leaders.varied else OTHER_PLACEMENTS)
    elif space.worst.gaps:
        scope.not_tried.append(f"some placements, because {' and '.join(space.worst.gaps)}")
    if reason := space.worst.fixed_because:
        scope.not_tried.append(f"placements other than packed ones, because {reason}")
    for assumptions, reason in order.not_converged.items():
        scope.not_tried.append(f"{_title(space, assumptions)}, because it {reason}")
    return scope


def _name_singles(played: _Coverages, name: str = "single disturbances") -> str:
    """Return what to call the first stage: ``name``, unless it had no disturbance to play."""
    is_disturbed = any(each.singles or each.left[SearchStage.SINGLES] for each in played.values())
    return name if is_disturbed else "the undisturbed run"


def _add_singles(
    scope: SearchScope, space: AssumptionSpace, order: SearchOrder[Any], played: _Coverages
) -> None:
    first = played[LUCKIEST]
    if first.left[SearchStage.SINGLES] or not first.played[SearchStage.SINGLES]:
        scope.sampled.append(first.describe_singles())
        scope.is_cut_short = True
        _add_leaders(scope, space, played, is_usual_done=False)
        return
    between = sum(each in played for each in order.between)
    with_leaders = played
    played = {k: each for k, each in played.items() if k not in order.between and not k.leaders}
    done = [key for key, each in played.items() if not each.left[SearchStage.SINGLES]]
    corners = [each for each in (*order.main, *order.corners) if not each.placement]
    # Several of these may have the containers at the same ends, and differ in routing or probes.
    by_corner = group_by(corners, partial(corner_of, space)).values()
    conditions = []
    if len(by_corner) > 1:
        complete = sum(all(each in done for each in group) for group in by_corner)
        conditions.append(_describe_corners(space, complete, len(by_corner)))
    singles = first.describe_singles()
    has_all_timings = all(
        key in order.main and not each.left[SearchStage.VARIATIONS] for key, each in played.items()
    )
    if first.singles and not has_all_timings:
        singles = joined(singles, detail(" in an idle cluster"))
    scope.complete.append(joined(singles, *conditions, separator=", "))
    if count := sum(bool(each.placement) for each in done):
        same = _name_singles(played, "the same disturbances")
        brief = f"the same from {format_count(count, 'worst-case placement')} of pods"
        brief += ", with slow start-up" if space.varying() else ""
        scope.complete.append(with_brief(f"{same} {_describe_placements(space, count)}", brief))
    if begun := [each for each in played if each not in done]:
        others = format_count(
            len(begun), "other corner or placement", "other corners and placements"
        )
        kinds = (OTHER_PLACEMENTS if each.placement else OTHER_TIMINGS for each in begun)
        scope.sampled.append(with_brief(f"single disturbances in {others}", *kinds))
    if between:
        points = format_count(between, "point")
        scope.sampled.append(
            with_brief(
                f"{_name_singles(with_leaders)} at {points} between the corners", OTHER_TIMINGS
            )
        )
    untried = (not any(e in played or e in order.not_converged for e in each) for each in by_corner)
    if left := sum(untried):
        scope.not_tried.append(
            with_brief(
                f"{format_count(left, 'corner')} of the durations",
                f"{format_count(left, 'combination')} of durations",
            )
        )
    scope.is_cut_short = any(
        e not in done and e not in order.not_converged for e in (*corners, *played)
    )
    _add_leaders(scope, space, with_leaders, is_usual_done=True)


def _add_leaders(
    scope: SearchScope, space: AssumptionSpace, played: _Coverages, *, is_usual_done: bool
) -> None:
    """Say from which placements of a control plane's leaders the single disturbances ran."""
    if not space.leaders.others:
        return
    total = 1 + len(space.leaders.others)
    singles = SearchStage.SINGLES
    others = [each for key, each in played.items() if key.leaders]
    done = is_usual_done + sum(not each.left[singles] for each in others)
    begun = sum(bool(each.singles and each.left[singles]) for each in (played[LUCKIEST], *others))
    placements = f"distinct placements of {space.leaders.title}"
    if done:
        count = f"all {total:,}" if done == total else f"{done:,} of {total:,}"
        durations = ", the others with slow start-up only" if space.varying() else ""
        runs = _name_singles(played, "the single disturbances in an idle cluster")
        scope.complete.append(detail(f"{runs} from {count} {placements}{durations}"))
    if begun:
        scope.sampled.append(
            with_brief(
                f"single disturbances from {begun:,} of {total:,} {placements}", "other leaders"
            )
        )
    if left := total - done - begun:
        scope.not_tried.append(f"{left:,} of {total:,} {placements}")
    scope.is_cut_short |= done < total


def _describe_corners(space: AssumptionSpace, done: int, total: int) -> str:
    if done < total:
        count = f"{done:,} of {total:,}"
    elif has_few_corners(space):
        count = f"all {done:,}"
    else:
        count = f"{done:,} selected"
    names = " and ".join(names_in_corners(space)).replace("startup", "start-up")
    text = f"in {count} corners of the durations"
    if names:
        text += f" (shortest or longest {names})"
    some = "" if done == total and has_few_corners(space) else f"{count} combinations of "
    return with_brief(text, f"with {some}shortest and longest durations")


def _describe_placements(space: AssumptionSpace, count: int) -> str:
    # The placements are not combined with the corners: each has one set of durations.
    origin = "packed"
    if space.worst.moves:
        origin += f", or as left by up to {MAX_OPERATIONS} rollouts and drains"
    placements = format_count(count, "unlucky placement")
    placements = f"from {placements} ({origin})"
    return f"{placements} with slow start-up only" if space.varying() else placements


def _add_later_stages(scope: SearchScope, space: AssumptionSpace, played: _Coverages) -> None:
    first = played[LUCKIEST]
    others = [each for key, each in played.items() if key != LUCKIEST]
    lucky = []
    unlucky = []
    if space.varying():
        lucky.append("the shortest durations")
        unlucky.append("slow containers")
    if space.placements:
        lucky.append("the usual placement")
        unlucky.append("unlucky placements")
    if space.leaders.others:
        lucky.append("the usual leaders")
        unlucky.append("other leaders")
    where = f" with {' and '.join(lucky)}" if lucky else ""
    for stage, title in _LATER_STAGES.items():
        if first.left[stage]:
            text = f"{first.format_progress(stage)} {title}s{where}"
            scope.sampled.append(with_brief(text, _BRIEF_STAGES[stage]))
            scope.is_cut_short = True
        elif count := first.played[stage]:
            text = f"all {count:,} {title}s" if count > 1 else f"the one {title}"
            scope.complete.append(detail(text + where) if where else text)
    counts = {title: sum(e.played[stage] for e in others) for stage, title in _LATER_STAGES.items()}
    if some := [format_count(count, title) for title, count in counts.items() if count]:
        brief = (_BRIEF_STAGES[stage] for stage, title in _LATER_STAGES.items() if counts[title])
        scope.sampled.append(
            with_brief(f"{' and '.join(some)} with {' or '.join(unlucky)}", *brief)
        )


def describe_each(space: AssumptionSpace, order: SearchOrder[Any]) -> Iterator[str]:
    """Yield the lines of ``-v``: what was played under each of the other assumptions."""
    for assumptions, coverage in order.coverage().items():
        if assumptions != LUCKIEST:
            is_corner = assumptions not in order.main and not assumptions.leaders
            played = coverage.describe_singles() if is_corner else coverage.describe()
            if assumptions.slow_peer:
                played = format_count(coverage.played.total(), "timeline")
            yield f"{_title(space, assumptions)}: {played}"
    for name in space.varied_timer_offsets():
        if count := sum(n for each, n in order.repeated.items() if name in each.longest):
            yield f"repeated with the longest {name}: {format_count(count, 'timeline')}"


def _title(space: AssumptionSpace, assumptions: Assumptions) -> str:
    if assumptions.leaders:
        return f"if {describe_leaders(space.leaders.usual.update(assumptions.leaders))}"
    return assumptions.placement or f"with {space.describe_durations(assumptions)}"
