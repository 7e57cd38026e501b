"""Takes the steps of a user's machine in a run with real components."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from attrs import evolve

from wavetank.core.runs.run import Run
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Action, Row
from wavetank.programs.kubernetes.component import CannotJudge
from wavetank.programs.kubernetes.recovery import run_recovery_phase
from wavetank.programs.kubernetes.reenactment import ControlRunMode, RealComponentReplay
from wavetank.programs.kubernetes.replay_plan import RealReplayPlan
from wavetank.programs.kubernetes.turns import TurnBasedRealRun
from wavetank.stateful.calls.failure_kinds import InvalidScript
from wavetank.stateful.context.current_test import cluster_of_trace
from wavetank.stateful.execution.direct_calls import repeat_call_if_enabled
from wavetank.stateful.execution.scripts import RuleInvocation
from wavetank.stateful.execution.step_runners import UncachedStepRunner
from wavetank.stateful.hypothesis_api.contexts import run_in_hypothesis_test
from wavetank.stateful.options.machine_setup import MachineSetup
from wavetank.stateful.searches.real_components import (
    new_machine_instance,
    recover_and_tear_down,
    run_and_capture_failure,
    turn_lengths,
)
from wavetank.stateful.traces.machine_replay import script_from_trace
from wavetank.stateful.traces.machine_traces import (
    failure_evidence,
)


class RealComponentTurns(UncachedStepRunner):
    """Takes each step in ``real``, and copies the result to the machine's run, which may be forked.

    ``lengths`` are those of the turns so far. A ``control`` leaves out the steps that it names.
    """

    def __init__(self, real: TurnBasedRealRun, control: ControlRunMode | None = None) -> None:
        super().__init__()
        self._real = real
        self._control = control
        self.lengths = [len(real.actions)]

    def begin(self, setup: MachineSetup) -> Run[Any]:
        """Return a copy of the real run."""
        return Run.resume(self._real)

    def take(self, run: Run[Any], row: Row[Any], action: Action) -> None:
        """Take a step, and those with which the programs react."""
        control = self._control
        model = run.model
        if not control or not is_disturbance(model, action) or control.keeps(model, action):
            self._take_turn(run, lambda: self._real.take(row, action))

    def recover(self, run: Run[Any]) -> None:
        """Take the recovery phase as one turn."""
        self._take_turn(run, lambda: run_recovery_phase(self._real))

    def update(self, run: Run[Any]) -> None:
        """Bring the machine's run up to date."""
        real = self._real
        for action in real.actions[len(run.actions) :]:
            run.append(action, real.state, real.readings, real.observed)
        run.set_outcome(real.findings)

    def _take_turn(self, run: Run[Any], work: Callable[[], object]) -> None:
        real = self._real
        start = len(run.actions)
        if start != len(real.actions):
            raise CannotJudge("kubectl.apply of a new object changes what the programs have done")
        real.reconfigure(run.config, run.state)  # the machine may have raised a limit
        work()
        self.update(run)
        self.lengths.append(len(run.actions) - start)


def replay_on_machine(
    plan: RealReplayPlan,
    run: TurnBasedRealRun,
    actor: RealComponentReplay,
    control: ControlRunMode | None,
) -> tuple[str, ...]:
    """Re-enact a trace of a machine's own method, and return the evidence of its failure.

    The machine's rules are called again, and its invariants are checked after every other step.
    A control run without user operations calls only the initializers and the rule that failed.
    A test function makes its claims itself, so every run calls the function.
    """
    trace = plan.trace
    steps = plan.steps
    record = trace.machine
    machine_class: Any = plan.machine
    assert record is not None

    def enact() -> tuple[str, ...]:
        calls = [
            e
            for e in script_from_trace(trace, record, machine_class).entries
            if isinstance(e, RuleInvocation)
        ]
        if len(calls) < len(record.calls):
            raise InvalidScript("one of its rules is gone, or its arguments could not be saved")
        for step in steps[: sum(turn_lengths(trace)[:1])]:
            actor.take(step)
        machine = new_machine_instance(machine_class, turns := RealComponentTurns(run, control))
        execution = machine._wavetank
        needed = {trace.invariant, *execution.definitions.initializers}
        if trace.is_of_function:
            needed.update(call.rule for call in calls)

        def check(before: ControlPlane, action: Action) -> None:
            if not execution.is_in_user_call:
                turns.update(execution.run)
                execution.note_step(before, action)
                execution.check_external_steps()

        def work() -> None:
            execution.begin_script()
            execution.check_invariants()
            run.after_step = check
            position = record.start
            for call, span in zip(calls, record.calls, strict=True):
                for step in steps[position : span.start]:
                    actor.take(step)
                if control:
                    run.work()
                if span.stop > span.start + 1:  # the rule may wait for the programs
                    run.start_all_programs()
                turns.update(execution.run)
                if control is not ControlRunMode.OPERATIONS or call.rule in needed:
                    present = steps[span.start].before if span.start < len(steps) else plan.last
                    inside = tuple(actor.renamed_injection(each, present) for each in call.inside)
                    repeat_call_if_enabled(machine, evolve(call, inside=inside))
                position = span.stop
            for step in steps[position : record.stop]:
                actor.take(step)
            run.start_all_programs()
            run.work()
            if trace.invariant == "teardown":
                turns.update(execution.run)
                recover_and_tear_down(machine, turns)

        if (failure := run_and_capture_failure(machine, work)) is None:
            return ()
        if isinstance(failure.error, CannotJudge):
            raise failure.error
        if failure.name != trace.invariant:
            raise CannotJudge(f"{failure.name} fails first: {'; '.join(failure_evidence(failure))}")
        return failure_evidence(failure)

    try:
        with cluster_of_trace(machine_class, trace):
            return run_in_hypothesis_test(enact)
    except InvalidScript as error:
        raise CannotJudge(f"{record.name} cannot repeat the trace: {error}") from None
