"""Plays one timeline on a new instance of a machine, in the test's process or in a worker."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from hypothesis.errors import UnsatisfiedAssumption

from wavetank.core.runs.step_cache import StepCache
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.invariants.invariant import is_user_declared
from wavetank.search.assumptions.assumptions import LUCKIEST, Assumptions
from wavetank.search.reduction.reads import OutsideSlice
from wavetank.search.timelines.explored import ExploredStates
from wavetank.search.timelines.target import TimelineTarget
from wavetank.search.timelines.visits import Visit, VisitPlayer
from wavetank.stateful.calls.failure_kinds import InvalidScript, is_test_failure
from wavetank.stateful.execution.availability import WorstAvailability
from wavetank.stateful.execution.run_failures import end_timeline
from wavetank.stateful.execution.script_replay import new_replay_machine
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript
from wavetank.stateful.hypothesis_api.overhead import reset_hypothesis_targets
from wavetank.stateful.passes.statistics import count_timeline
from wavetank.stateful.searches.timeline_target import MachineTimelineTarget
from wavetank.stateful.user_code.side_effects import SharedState, capture_output
from wavetank.stateful.uses import Use
from wavetank.stateful.workers.reports import PassReport

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def play_on_new_instance(
    original: ModelMachine[Any],
    step_cache: StepCache,
    play: Callable[[TimelineTarget], None],
    is_counted: bool = False,
    assumptions: Assumptions = LUCKIEST,
    on_start: Callable[[ModelMachine[Any]], None] = lambda machine: None,
    *,
    checks_model: bool = False,
) -> MachineFailure | None:
    """Play one timeline on a new instance of the machine, and return its failure."""
    fair_time = original._wavetank.script.fair_time
    script = MachineScript((), fair_time=fair_time, checks_model=checks_model, is_search=True)
    if assumptions != LUCKIEST:  # durations mean nothing if time can pass while work is pending
        is_varied = assumptions.without_slice() != LUCKIEST
        script = MachineScript(
            (), start=assumptions, fair_time=fair_time or is_varied, is_search=not is_varied
        )
    machine = new_replay_machine(original, script)
    on_start(machine)
    if is_counted and original._wavetank_test.options.margins:
        _attach_meters(machine, original._wavetank_test.availability)
    target = MachineTimelineTarget(machine, step_cache)
    try:
        with suppress(UnsatisfiedAssumption, InvalidScript):
            play(target)
    except BaseException as error:
        if isinstance(error, OutsideSlice) and assumptions.slice:
            return None  # a search would begin with a wider slice
        if not is_test_failure(error):
            raise
        return end_timeline(machine._wavetank, error)
    finally:
        machine._wavetank.clean_up()
        reset_hypothesis_targets()
        if is_counted:
            count_timeline(machine, target.skipped_actions)
    return end_timeline(machine._wavetank, None)


def _attach_meters(machine: ModelMachine[Any], worst: WorstAvailability) -> None:
    execution = machine._wavetank
    plane = control_plane_of(execution.read_state())
    has_claims = Use.CONTROL_PLANE in execution.claimed
    execution.watchers.measure(worst, plane, has_control_plane_claims=has_claims)


def shared_state_of(machine: ModelMachine[Any]) -> SharedState:
    """Return what the user's code in a machine, its invariants and its cluster can change."""
    start = machine._wavetank.setup.start
    own = [each for each in start.checker.invariants if is_user_declared(each)]
    return SharedState(type(machine), (machine._wavetank_factory, start.config, start.model, own))


def start_worker(
    machine: ModelMachine[Any],
    caches: dict[Assumptions, StepCache],
    shared: SharedState,
    is_counted: bool,
) -> Callable[[Visit], PassReport | None]:
    """Make this process a worker. Return a function that plays a visit, and reports a plain pass.

    It returns None if the visit fails, raises anything, or has a side effect or a new use.
    """
    test = machine._wavetank_test
    has_output = capture_output()
    explored: defaultdict[Assumptions, ExploredStates] = defaultdict(ExploredStates)

    def play(visit: Visit) -> PassReport | None:
        assumptions = visit.timeline.assumptions
        known = caches.setdefault(assumptions, StepCache())
        player = VisitPlayer(visit, known, None, explored[assumptions])
        test.restart_in_worker()
        try:
            failure = play_on_new_instance(machine, known, player.play, is_counted, assumptions)
        except BaseException:  # the test's process will raise it again
            return None
        if failure is not None or has_output() or shared.has_changed() or test.uses.new:
            return None
        return PassReport(player.result, test.totals, test.availability)

    return play
