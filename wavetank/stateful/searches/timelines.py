"""Has the engine play a machine's timelines, and adds what they covered to its summary.

A timeline can reveal a *use* (``stateful/uses.py``) that the set-up has left out. The set-up is
then widened, and the search starts again.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, Any

from hypothesis import settings

from wavetank.core.restarts import Restart
from wavetank.core.runs.step_cache import StepCache
from wavetank.engine.client import TimelineOutcome
from wavetank.engine.search import search
from wavetank.engine.turns import Engine
from wavetank.invariants.invariant import Kind
from wavetank.search.timelines.coverage import TimelineCoverage
from wavetank.search.timelines.playback import play_timeline
from wavetank.search.timelines.timeline import Timeline
from wavetank.search.timelines.visits import SearchStage
from wavetank.stateful.context.case_failures import CaseFailure, SearchFailure
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.options.assumptions import runs_like_timelines, searches_model_too
from wavetank.stateful.pass_warnings import warn_if_test_passes
from wavetank.stateful.searches.timeline_client import MachineClient, has_timelines
from wavetank.stateful.searches.timeline_instances import play_on_new_instance
from wavetank.stateful.searches.timeline_target import judges_every_end

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def failure_in_timelines(
    test: MachineTest, wanted: settings, engine: Engine
) -> SearchFailure | None:
    """Play each disturbance alone and in pairs, under all assumptions. Raises ``Restart``.

    If they pass, plan the remaining random runs.
    """
    if not has_timelines(test):
        return None
    failure = _failure_of(test, _search(test.new_template(), wanted, engine))
    is_flaky = failure is not None and any(each.timeline is None for each in failure.runs)
    if is_flaky and not test.uses.has_wrong_start:  # no other set-up would repeat it either
        return failure
    # Keep a failure that the wider set-up has too, since its search might not get that far.
    while test.cluster.widen():
        test.reset_totals()
        if failure is None or (failure := repeat_timeline(test, failure.case)) is None:
            raise Restart(test.uses.allowed)
    if failure is None:
        checks_alike = runs_like_timelines(test.definitions, test.options, test.setup())
        test.random_runs.follow_timelines(test.totals, checks_alike=checks_alike)
    return failure


def repeat_timeline(test: MachineTest, case: Any) -> SearchFailure | None:
    """Play one timeline on a new instance."""
    timeline = Timeline.from_json(test.setup().start.model, json.dumps(case))
    if timeline is None or not has_timelines(test):
        return None
    machine = test.new_template()
    play = partial(play_timeline, timeline=timeline)
    found = play_on_new_instance(machine, StepCache(), play, False, timeline.assumptions)
    if found is None:
        return None
    return SearchFailure.of_run(CaseFailure(machine, found, timeline), case)


def _failure_of(
    test: MachineTest, outcome: TimelineOutcome[MachineFailure]
) -> SearchFailure | None:
    """Play a search's failing timeline once more, without the shortcuts of the search."""
    if outcome.failing_timeline is None:
        return None
    case = json.loads(outcome.failing_timeline)
    if outcome.failure is None:
        assert outcome.bad_input is not None
        return SearchFailure(outcome.bad_input, case)
    if repeated := repeat_timeline(test, case):
        return repeated
    # The user's code is flaky.
    return SearchFailure.of_run(CaseFailure(test.new_template(), outcome.failure), case)


def _search(
    machine: ModelMachine[Any], wanted: settings, engine: Engine
) -> TimelineOutcome[MachineFailure]:
    client = MachineClient(machine, wanted, engine)
    totals = client.totals
    outcome = search(client, totals)
    if totals.timelines is not None:
        totals.end_timelines()
        totals.add_notes(_describe_unjudged(machine._wavetank, totals.timelines))
    if totals.failed_only_on_slice:
        warn_if_test_passes(machine, totals.failed_only_on_slice)
    return outcome


def _describe_unjudged(execution: Execution[Any], coverage: TimelineCoverage) -> Iterator[str]:
    """Yield a line if a stage that the summary calls complete had no recovery phases."""
    stages = (SearchStage.VARIATIONS, SearchStage.PAIRS)
    is_complete = any(coverage.played[each] and not coverage.left[each] for each in stages)
    setup = execution.setup
    has_liveness = searches_model_too(setup) or setup.start.checker.of_kind(Kind.EVENTUALLY)
    is_judged = judges_every_end(execution.run, execution.definitions, execution.options)
    if is_complete and has_liveness and not is_judged:
        yield "not tried: the built-in liveness invariants after pairs and other timings"
