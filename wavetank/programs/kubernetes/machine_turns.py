"""Takes the steps of a user's machine in a run with real components."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from wavetank.core.runs.run import Run
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.core.traces.replay import ReplayStep, machine_of
from wavetank.core.traces.trace import Trace
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Action, Row
from wavetank.programs.kubernetes.component import CannotJudge
from wavetank.programs.kubernetes.recovery import recover
from wavetank.programs.kubernetes.reenactment import Control, Reenactment
from wavetank.programs.kubernetes.turns import TurnRun
from wavetank.stateful.machine_traces import evidence_of, in_hypothesis_test, script_of
from wavetank.stateful.real_steps import Turns, failure_in, finish, instance_with, turns_of
from wavetank.stateful.script_replay import repeat_call
from wavetank.stateful.scripts import Call, InvalidScript
from wavetank.stateful.setup import Setup


class LiveTurns(Turns):
    """Takes each step in ``real``, and copies the result to the machine's run, which may be forked.

    ``lengths`` are those of the turns so far. A ``control`` leaves out the steps that it names.
    """

    def __init__(self, real: TurnRun, control: Control | None = None) -> None:
        super().__init__()
        self._real, self._control, self.lengths = real, control, [len(real.actions)]

    def begin(self, setup: Setup) -> Run[Any]:
        """Return a copy of the real run."""
        return Run.resume(self._real)

    def take(self, run: Run[Any], row: Row[Any], action: Action) -> None:
        """Take a step, and those with which the programs react."""
        control, model = self._control, run.layer
        if not control or not is_disturbance(model, action) or control.keeps(model, action):
            self._take_turn(run, lambda: self._real.take(row, action))

    def recover(self, run: Run[Any]) -> None:
        """Take the recovery phase as one turn."""
        self._take_turn(run, lambda: recover(self._real))

    def update(self, run: Run[Any]) -> None:
        """Bring the machine's run up to date."""
        real = self._real
        for action in real.actions[len(run.actions) :]:
            run.append(action, real.world, real.readings, real.observed)
        run.set_outcome(real.findings)

    def _take_turn(self, run: Run[Any], work: Callable[[], object]) -> None:
        real, start = self._real, len(run.actions)
        if start != len(real.actions):
            raise CannotJudge("kubectl.apply of a new object changes what the programs have done")
        real.reconfigure(run.config, run.world)  # the machine may have raised a limit
        work()
        self.update(run)
        self.lengths.append(len(run.actions) - start)


def enact_on_machine(
    trace: Trace,
    steps: Sequence[ReplayStep],
    run: TurnRun,
    actor: Reenactment,
    control: Control | None,
) -> tuple[str, ...]:
    """Re-enact a trace of a machine's own method, and return the evidence of its failure.

    The machine's rules are called again, and its invariants are checked after every other step.
    A control run without user operations calls only the initializers and the rule that failed.
    """
    record, machine_class = trace.machine, machine_of(trace)
    assert record is not None

    def enact() -> tuple[str, ...]:
        calls = [e for e in script_of(trace, record, machine_class).entries if isinstance(e, Call)]
        if len(calls) < len(record.calls):
            raise InvalidScript("one of its rules is gone, or its arguments could not be saved")
        for step in steps[: sum(turns_of(trace)[:1])]:
            actor.take(step)
        machine = instance_with(machine_class, turns := LiveTurns(run, control))
        needed = {trace.invariant, *machine._definitions.initializers}

        def check(before: ControlPlane, action: Action) -> None:
            if not machine._in_call and not machine._has_torn_down:
                turns.update(machine.tank)
                machine._note_step(before, action)
                machine._is_checked = False
                machine._check_own_invariants()

        def work() -> None:
            machine._begin_script()
            machine._check_own_invariants()
            run.after_step, position, bundles = check, record.start, dict[str, list[Any]]()
            for call, span in zip(calls, record.calls, strict=True):
                for step in steps[position : span.start]:
                    actor.take(step)
                if control:
                    run.work()
                if span.stop > span.start + 1:  # the rule may wait for the programs
                    _start_all(run)
                turns.update(machine.tank)
                if control is not Control.OPERATIONS or call.rule in needed:
                    repeat_call(machine, call, bundles)
                position = span.stop
            for step in steps[position : record.stop]:
                actor.take(step)
            _start_all(run)
            run.work()
            if trace.invariant == "teardown":
                turns.update(machine.tank)
                finish(machine, turns)

        if (failure := failure_in(machine, work)) is None:
            return ()
        if isinstance(failure.error, CannotJudge):
            raise failure.error
        if failure.name != trace.invariant:
            raise CannotJudge(f"{failure.name} fails first: {'; '.join(evidence_of(failure))}")
        return evidence_of(failure)

    try:
        return in_hypothesis_test(enact)
    except InvalidScript as error:
        raise CannotJudge(f"{record.name} cannot repeat the trace: {error}") from None


def _start_all(run: TurnRun) -> None:
    run.not_started.clear()
    run.start_programs()
