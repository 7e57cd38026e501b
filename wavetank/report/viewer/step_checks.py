"""Checks each step of a run that the user steers, with the invariants that a replay would check."""

from __future__ import annotations

from typing import Any

from attrs import evolve, frozen

from wavetank.core.runs.run import Run
from wavetank.core.traces.drift import SkippedStep
from wavetank.core.traces.replay import invariants_to_check
from wavetank.core.traces.trace import Trace
from wavetank.invariants.checker import Checker
from wavetank.invariants.evaluation import Finding
from wavetank.invariants.invariant import Kind
from wavetank.report.timeline import Timeline


@frozen
class CheckedStep:
    """The ``run`` up to a step. It must not be modified.

    A loaded trace may violate other invariants before its own. ``violating`` has the run up to each
    such step so far. Their invariants are not checked in later steps.
    """

    run: Run[Any]
    violating: tuple[Run[Any], ...]

    @property
    def violations(self) -> list[tuple[int, Finding]]:
        """The findings of ``violating``, each with the number of its step."""
        return [(len(run.actions), each) for run in self.violating for each in run.findings]


class StepChecks:
    """The checks of a timeline that began as ``trace``. A step is checked when it is needed."""

    def __init__(self, trace: Trace, timeline: Timeline) -> None:
        self._config = trace.config
        self._timeline = timeline
        self._steps: list[CheckedStep] = []
        model = timeline.model
        plain = evolve(trace, machine=None)
        own = () if trace.is_own_check else invariants_to_check(plain, model, only=True)
        by_name = {e.name: e for e in (*invariants_to_check(plain, model, only=False), *own)}
        self.invariants = [each for each in by_name.values() if each.kind is not Kind.SOMETIMES]

    def at(self, number: int) -> CheckedStep:
        """Return the checks up to a step."""
        while len(self._steps) <= number:
            self._steps.append(self._check_next_step())
        return self._steps[number]

    def truncate(self, last: int) -> None:
        """Forget the steps after step ``last``, and the violations in them."""
        del self._steps[last + 1 :]

    def _check_next_step(self) -> CheckedStep:
        """A violation cuts a step short, so the step is repeated without that invariant."""
        is_last = self._timeline.steps[len(self._steps)].violated
        violating = self._steps[-1].violating if self._steps else ()
        while True:
            violated = {each.invariant.name for run in violating for each in run.findings}
            run = self._take_next_step(violated)
            if is_last or violated.issuperset(each.invariant.name for each in run.findings):
                return CheckedStep(run, violating)
            violating += (run,)

    def _take_next_step(self, violated: set[str]) -> Run[Any]:
        model = self._timeline.model
        action = self._timeline.steps[len(self._steps)].action
        remaining = tuple(each for each in self.invariants if each.name not in violated)
        if action is None:
            return Run(model, self._config, Checker.of(model, remaining))
        run = Run.resume(self._steps[-1].run)
        if len(remaining) < len(run.checker.invariants):
            run.narrow(Checker.of(model, remaining))
        if isinstance(action, SkippedStep):
            run.append(action, run.state, run.readings, ())
        else:
            run.step(action)
        return run

    def by_status(self, number: int) -> dict[str, dict[str, str]]:
        """Return the invariants after a step by status, each with its evidence or definition."""
        checked = self.at(number)
        run = checked.run
        final = self._timeline.findings if self._timeline.steps[number].violated else ()
        violated = {e.invariant.name: "; ".join(e.evidence) for e in (*run.findings, *final)}
        for step, each in checked.violations:
            violated[each.invariant.name] = f"in step {step}: {'; '.join(each.evidence)}"
        missing = {
            e.invariant.name: e.missing for e in run.checker.reached(run.state, run.readings)
        }
        evaluated = {each.name for each in run.checker.evaluated_in(run.state, run.readings)}
        unconverged = {}
        holding: dict[str, str] = {}
        idle: dict[str, str] = {}
        for invariant in self.invariants:
            name = invariant.name
            if name in violated:
                continue
            if missing.get(name):
                unconverged[name] = "; ".join(missing[name])
            else:
                group = holding if name in evaluated else idle
                group[name] = invariant.doc.partition(". ")[0]
        return {
            "Violated": violated,
            "Not converged yet": unconverged,
            "Holding": holding,
            "Not applicable in this state": idle,
        }
