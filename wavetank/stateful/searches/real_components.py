"""Runs of a machine in which real programs take part, and their replay without the programs.

Such a run follows a timeline. Each step of the machine becomes a *turn*: the step and the programs'
reactions. A trace has the timeline and the length of each turn, so the same code can play it again.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from attrs import evolve
from hypothesis.errors import UnsatisfiedAssumption

from wavetank.core.runs.run import Run
from wavetank.core.traces.machines import placeholder_invariant
from wavetank.core.traces.replay import ReplayResult
from wavetank.core.traces.trace import Trace
from wavetank.invariants.applicability import can_check_real_components
from wavetank.invariants.checker import Checker
from wavetank.invariants.evaluation import Finding
from wavetank.model.cluster.process_actions import CatchUp
from wavetank.model.digest import make_caching_digest
from wavetank.model.interface import Action, Row
from wavetank.search.timelines.playback import apply_disturbance, settle_and_recover
from wavetank.search.timelines.timeline import Disturbance, Timeline
from wavetank.stateful.calls.failure_kinds import InvalidScript, is_test_failure
from wavetank.stateful.execution.recovery import converge_before_teardown, tear_down
from wavetank.stateful.execution.run_failures import failure_from
from wavetank.stateful.execution.script_replay import new_machine_of_class
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.execution.step_runners import UncachedStepRunner
from wavetank.stateful.options.machine_setup import MachineSetup, with_builtin_invariants
from wavetank.stateful.searches.timeline_target import MachineTimelineTarget
from wavetank.stateful.traces.machine_traces import failure_evidence

if TYPE_CHECKING:
    from wavetank.stateful.machines import ClusterMachine


class _RecordedStepRunner(UncachedStepRunner):
    def __init__(self, trace: Trace) -> None:
        super().__init__()
        self._trace = trace
        self._lengths = iter(turn_lengths(trace))

    def begin(self, setup: MachineSetup) -> Run[Any]:
        if manifests_digest(setup) != self._trace.made_by.get("objects"):
            raise InvalidScript("the manifests have changed")
        self.recover(run := Run(setup.start.model, self._trace.config, setup.unchecked))
        run.start_checking(checker_for_real_programs(setup))
        return run

    def take(self, run: Run[Any], row: Row[Any], action: Action) -> None:
        start = len(run.actions)
        self.recover(run)
        if not isinstance(action, CatchUp) and run.actions[start : start + 1] != [action]:
            raise InvalidScript(f"{action.sentence()}: the trace has another step here")

    def recover(self, run: Run[Any]) -> None:
        if (length := next(self._lengths, None)) is None:
            raise InvalidScript("the run goes on beyond the recorded requests")
        stop = len(run.actions) + length
        if not run.follow(self._trace.actions[len(run.actions) : stop]) and len(run.actions) < stop:
            raise InvalidScript("a recorded step is no longer possible")


def turn_lengths(trace: Trace) -> list[int]:
    """Return the lengths of a trace's turns, of which the first is the warm-up."""
    return [int(each) for each in trace.made_by.get("turns", "").split() if each.isdecimal()]


def manifests_digest(setup: MachineSetup) -> str:
    """Return a digest of the objects with which a machine begins."""
    return make_caching_digest()(setup.start.config.objects)


def checker_for_real_programs(setup: MachineSetup) -> Checker[Any]:
    """Return a checker of those of a machine's declared invariants that can judge a program."""
    start = with_builtin_invariants(setup).start
    return Checker.of(start.model, filter(can_check_real_components, start.checker.invariants))


def new_machine_instance(
    machine: type[ClusterMachine[Any]], turns: UncachedStepRunner
) -> ClusterMachine[Any]:
    """Return a new instance of a machine whose steps ``turns`` takes."""
    return new_machine_of_class(machine, turns)


def run_and_capture_failure(
    machine: ClusterMachine[Any], work: Callable[[], None]
) -> MachineFailure | None:
    """Do ``work`` on an instance and clean it up. Return the failure, if any."""
    execution = machine._wavetank
    try:
        with suppress(UnsatisfiedAssumption):
            work()
    except BaseException as error:
        if not is_test_failure(error):
            raise
        return evolve(
            failure_from(execution, error), run=Run.resume(execution.run), start=None, ends=False
        )
    finally:
        execution.clean_up()
    return None


def recover_and_tear_down(machine: ClusterMachine[Any], turns: UncachedStepRunner) -> None:
    """Run the recovery phase and ``teardown``."""
    execution = machine._wavetank
    turns.recover(execution.run)
    execution.check_external_steps()
    execution.end_recovery()
    if execution.definitions.has_teardown:
        converge_before_teardown(execution)
    tear_down(execution)


def play_plan(
    machine: ClusterMachine[Any],
    turns: UncachedStepRunner,
    plan: Callable[[MachineTimelineTarget], Iterable[Disturbance]],
) -> MachineFailure | None:
    """Play a plan to the end of ``teardown``. Entries that are not possible are skipped."""

    def play() -> None:
        target = MachineTimelineTarget(machine, turns)
        target.begin(())
        if target.is_abandoned:
            raise InvalidScript("an @initialize rule rejects its first arguments")
        for each in plan(target):
            apply_disturbance(target, each)
        settle_and_recover(target)
        recover_and_tear_down(machine, turns)

    return run_and_capture_failure(machine, play)


def replay_real_trace(machine: type[ClusterMachine[Any]], trace: Trace) -> ReplayResult:
    """Replay a trace of ``--tank-real`` on its class. It never says that the invariant holds."""
    turns = _RecordedStepRunner(trace)
    why = "it no longer fails"
    failure = None
    try:
        instance = new_machine_instance(machine, turns)
        timeline = Timeline.from_json(instance._wavetank.model, trace.made_by.get("timeline", ""))
        if timeline is None:
            raise InvalidScript("its timeline cannot be read")
        failure = play_plan(instance, turns, lambda _: (e for _, e in timeline.disturbances))
    except InvalidScript as error:
        why = str(error)
    if failure is None:
        advice = "real components would send other requests, so run `pytest --tank-real DIR` again"
        return ReplayResult("not_enabled", 0, f"{why}; {advice}")
    evidence = failure_evidence(failure)
    found = failure.run.findings or (Finding(placeholder_invariant(failure.name), evidence),)
    outcome = "same" if failure.name == trace.invariant else "other"
    return ReplayResult(outcome, len(failure.run.actions), "; ".join(evidence), found)
