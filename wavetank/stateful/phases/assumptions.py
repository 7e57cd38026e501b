"""Repeats a machine's timelines with slow containers, late endpoints and packed placements."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from attrs import evolve
from hypothesis import settings
from hypothesis.errors import UnsatisfiedAssumption

from wavetank.core.variants.convergence import NotConverged
from wavetank.search.assumptions.assumptions import (
    DURATIONS,
    LUCKIEST,
    PLACEMENT,
    Assumptions,
    AssumptionSpace,
)
from wavetank.search.timelines.search import TimelineCoverage
from wavetank.stateful.execution.script_replay import new_machine_of_class
from wavetank.stateful.options.assumptions import has_claims_to_vary
from wavetank.stateful.options.closing_servers import describe_failure_if_closed
from wavetank.stateful.phases.context import MachineTest
from wavetank.stateful.phases.lineage import search_deeper
from wavetank.stateful.phases.reduction import search_reduced
from wavetank.stateful.phases.thresholds import with_fewest_assumptions
from wavetank.stateful.phases.timelines import (
    TimelineOutcome,
    has_timelines,
    new_timeline_search,
    play_search,
    search_timelines,
)
from wavetank.stateful.statistics import totals_of
from wavetank.stateful.support.pass_warnings import warn_if_test_passes

_TITLES = {
    "startup": "slow start-up",
    "shutdown": "slow shutdown",
    "run": "long Jobs",
    "endpoints": "late endpoints",
    "load_balancer": "a slow load balancer",
    "creation": "slow creation",
    "probe_phase": "late probes",
}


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
    """Play the timelines under the luckiest assumptions, and then under the alternatives."""
    outcome, setup = search_timelines(machine, wanted), machine._wavetank.setup
    if outcome.failing_timeline is not None or not has_claims_to_vary(type(machine), setup):
        return outcome
    tried: dict[Assumptions, TimelineCoverage | str] = {}
    alternatives = setup.assumptions.alternatives()
    slowest = next((each for each in reversed(alternatives) if not each.placement), LUCKIEST)
    if slowest == LUCKIEST:
        _coverage_with_closed_ports(machine, wanted, LUCKIEST)
    for assumptions in alternatives:
        try:
            machine._wavetank_test.setup_under(assumptions)
        except NotConverged as error:
            tried[assumptions] = f"not tried, because it {error.reason}"
            continue
        if assumptions == slowest and (
            coverage := _coverage_with_closed_ports(machine, wanted, slowest)
        ):
            tried[evolve(assumptions, closes_ports=True)] = coverage
            continue
        search = new_timeline_search(machine, wanted, assumptions)
        if (outcome := play_search(machine, search)).failing_timeline is not None:
            return with_fewest_assumptions(machine, outcome)
        tried[assumptions] = search.coverage()
    totals_of(type(machine), setup).assumptions = tuple(_summary(setup.assumptions, tried))
    return outcome


def _coverage_with_closed_ports(
    machine: Any, wanted: settings, assumptions: Assumptions
) -> TimelineCoverage | None:
    """Play the timelines as if servers closed their ports at SIGTERM, and warn if one fails.

    Return None if one does, or if no server is in doubt. A pass also stands for servers that keep
    accepting, with which only fewer requests fail.
    """
    space = machine._wavetank.setup.assumptions
    workloads, images = space.undeclared_servers()
    if space.ranges.endpoints is None or not (workloads or images):
        return None
    search = new_timeline_search(machine, wanted, evolve(assumptions, closes_ports=True))
    outcome = play_search(machine, search)
    if outcome.failure is not None:
        state = outcome.failure.run.state
        warn_if_test_passes(machine, describe_failure_if_closed(state, workloads, images))
    return search.coverage() if outcome.failing_timeline is None else None


def _summary(
    space: AssumptionSpace, tried: Mapping[Assumptions, TimelineCoverage | str]
) -> Iterator[str]:
    """Yield the ranges and placements of a pass, and what was played under each alternative."""
    if any(each.longest for each in tried):
        yield f"durations: {space.describe_ranges()}"
    else:
        why = "" if DURATIONS not in space.vary else ", since each has one value"
        durations = space.describe_durations(LUCKIEST) or "as declared"
        yield f"durations were not varied{why}: {durations}"
    if PLACEMENT not in space.vary:
        yield "placement was not varied"
    elif space.worst.gaps:
        yield f"placement: a worse one may exist, because {' and '.join(space.worst.gaps)}"
    elif not space.placements:
        yield "placement: the hard constraints allow none worse than the scheduler's own"
    for assumptions, result in tried.items():
        slow = ", ".join(_TITLES[name] for name in assumptions.longest)
        slow += ", ports closed at SIGTERM unless declared" * assumptions.closes_ports
        title = assumptions.placement or f"with {slow}"
        yield f"{title}: {result if isinstance(result, str) else result.describe()}"
