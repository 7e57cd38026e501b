"""Reports margins: how far a failure is from passing, and on request a pass from failing.

A failure gets two sections. ``Margin`` has the durations at which it begins, and ``Assumed`` has
the durations, leaders and placement of its run. ``engine/thresholds.py`` does the bisection.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import Any

from hypothesis import settings

from wavetank.core.output.brief import joined, with_brief
from wavetank.core.runs.run import Run
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.core.traces.trace import ASSUMED_TITLE
from wavetank.engine.client import TimelineOutcome
from wavetank.engine.load_margins import describe_load_margins
from wavetank.engine.reduction import describe_slice
from wavetank.engine.slices import Reduction
from wavetank.engine.thresholds import (
    failing_timeline_in_corners,
    failing_timeline_under,
    failure_thresholds,
    passes_up_to,
    with_seconds,
)
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.frozen_map import FrozenMap
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions, AssumptionSpace
from wavetank.search.assumptions.durations import ENDPOINTS
from wavetank.search.assumptions.leaders import describe_leaders
from wavetank.search.reduction.reads import OutsideSlice
from wavetank.stateful.context.case_failures import CaseFailure
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.options.closing_servers import describe_closed_ports
from wavetank.stateful.options.definitions import definitions_of
from wavetank.stateful.searches.timeline_client import MachineClient
from wavetank.stateful.traces.machine_traces import add_section

MAX_TOLERATED_LAG = 60
"""The longest propagation of endpoints with which a pass is repeated, in seconds."""


def add_failure_margins(test: MachineTest, failure: CaseFailure, wanted: settings) -> None:
    """Add the durations and the placement that a failure needs to its explanation."""
    shrunk = failure.shrunk
    if test.setup().assumptions is None:
        return
    try:
        if failure.timeline is not None:
            text = failure.timeline.to_json(failure.found.run.model)
            outcome = TimelineOutcome(text, failure.found)
            client = MachineClient(failure.machine, wanted)
            lines = failure_thresholds(client, outcome, confirms=test.options.margins)
            add_section(shrunk.error, "Margin", lines)
    finally:  # the assumptions belong to the failure, even if the margins are interrupted
        add_assumed(test, shrunk)


def add_assumed(test: MachineTest, failure: MachineFailure) -> None:
    """Add the durations and the placement of a failure's run to its explanation."""
    part = test.cluster.slice_of(failure)
    with test.cluster.setups.reduced(part):
        if (space := test.setup().assumptions) is None:
            return
        assumptions = failure.start if isinstance(failure.start, Assumptions) else LUCKIEST
        lines = list(_describe_assumptions(space, assumptions, failure, test))
    if part is not None:
        where = describe_slice(test.cluster.setups.slices.plan(part))
        lines.append(
            joined("this run is on ", where, "; reduce = False searches the whole cluster")
        )
    add_section(failure.error, ASSUMED_TITLE, lines)


def _describe_assumptions(
    space: AssumptionSpace, assumptions: Assumptions, failure: MachineFailure, test: MachineTest
) -> Iterator[str]:
    run = failure.run
    if assumptions.longest or assumptions.chosen or _may_depend_on_probe_phase(run):
        yield joined(space.describe_durations(assumptions), "; the durations option changes these")
    if assumptions.closes_ports:
        yield describe_closed_ports(run.state, space)
    # The usual leaders are worth a line only if they are not the first host.
    topology = control_plane_of(run.state).config.control_plane
    leaders = {role: host for role, host in space.leaders.usual.items() if getattr(topology, role)}
    leaders.update(assumptions.leaders)
    if leaders:
        options = ", ".join(f'{role}="{host}"' for role, host in leaders.items())
        yield f"{describe_leaders(FrozenMap(leaders))}; ControlPlaneConfig({options}) starts so"
    if placement := space.placement_under(assumptions):
        yield from placement.explain(_state_before_last_disturbance(run, test)).splitlines()


def _state_before_last_disturbance(run: Run[Any], test: MachineTest) -> Any:
    """Return the state in which the pods are still where the disturbance found them."""
    indexes = (index for index, each in enumerate(run.actions) if is_disturbance(run.model, each))
    before = Run(run.model, run.config, test.setup().unchecked)
    before.follow(run.actions[: max(indexes, default=0)])
    return before.state


def _may_depend_on_probe_phase(run: Run[Any]) -> bool:
    """Return whether a container with a known start-up is being restarted, or has been."""
    containers = (
        container
        for machine in control_plane_of(run.state).machines.values()
        for sandbox in machine.pods.values()
        for container in sandbox.containers
    )
    return any(
        each.behaviour and each.behaviour.opens_after and (each.stopped_for or each.restarts)
        for each in containers
    )


def add_pass_margins(test: MachineTest, wanted: settings) -> None:
    """Add the timelines' worst availability, and the lag and load they bear, to the summary."""
    setup = test.setup()
    totals = test.totals
    if totals.timelines is None or setup.assumptions is None:
        text = "not measured, because no timelines were played"
        totals.add_margins([with_brief(text, "not measured, because all runs were random")])
        return
    client = MachineClient(test.new_template(), wanted)
    totals.add_margins((*test.availability.describe_stops(), *test.availability.describe()))
    totals.add_margins(_tolerances(client, totals.passed_slice))


def _tolerances(client: MachineClient, part: Reduction | None) -> tuple[str, ...]:
    """Return the lines on the lag and the load that a slice or the whole cluster bears."""
    has_pods = not definitions_of(client.test.machine).claims_only_control_plane
    with suppress(OutsideSlice), client.setups.reduced(part):
        lag = _tolerated_lag(client, client.setups.space) if has_pods else ()
        return (*lag, *describe_load_margins(client))
    return _tolerances(client, None)  # a run has read something outside the slice


def _tolerated_lag(client: MachineClient, space: AssumptionSpace) -> Iterator[str]:
    """Yield a line on the slowest propagation of endpoints with which the timelines pass."""
    if space.ranges.endpoints is None:
        return
    tried = space.alternatives() or [LUCKIEST]

    def passes(lag: int) -> bool:
        lagging = partial(with_seconds, duration=ENDPOINTS, seconds=lag)
        if any(failing_timeline_under(client, lagging(each)) for each in tried):
            return False
        return failing_timeline_in_corners(client, lagging) is None

    passed = max(space.assumed_seconds(tried[0])[ENDPOINTS].values())
    longest = max(passed, MAX_TOLERATED_LAG)
    if passes(longest):
        yield f"holds even if endpoint changes take {longest} s to propagate"
    else:
        lag = passes_up_to(passes, passed, MAX_TOLERATED_LAG)
        yield f"holds if endpoint changes propagate within {lag} s, and fails at {lag + 1} s"
