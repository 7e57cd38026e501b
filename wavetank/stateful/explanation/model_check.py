"""Checks the built-in invariants on a counterexample whose run has not checked them."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.core.errors import InternalError
from wavetank.core.runs.run import Run
from wavetank.core.settings.model_checks import check_model_given
from wavetank.invariants.checker import Checker
from wavetank.stateful.execution.scripts import MachineFailure
from wavetank.stateful.options.machine_setup import MachineSetup
from wavetank.stateful.traces.machine_traces import add_section

MODEL_TITLE = "Warning"


def add_model_violation(setup: MachineSetup, failure: MachineFailure) -> None:
    """Add a warning to a failure that has its trace, if its run violates a built-in invariant."""
    if setup.selected is None or not hasattr(failure.error, "wavetank_trace"):
        return
    if check_model_given(failure.options.check_model) is False:
        return
    try:
        lines = list(_describe_violation(setup.selected.safety, failure.run))
    except (Exception, InternalError) as error:  # it must not hide the user's failure
        lines = [f"the built-in invariants could not be checked on this run: {error}"]
    if lines:
        add_section(failure.error, MODEL_TITLE, lines)


def _describe_violation(checker: Checker[object], failed: Run[object]) -> Iterator[str]:
    if set(checker.invariants) <= set(failed.checker.invariants):
        return
    run = Run(failed.model, failed.config, checker).play(failed.actions, recovers=False)
    if not run.findings:
        return
    invariant = run.findings[0].invariant
    evidence = run.findings[0].evidence
    if invariant in checker.invariants:  # a step that raises is the failure itself
        moment = f"step {len(run.actions)}" if run.actions else "the initial state"
        yield "this failure may be a fault of wavetank's model, and not of your application"
        yield f"{moment} violates the built-in invariant {invariant.name}: {evidence[0]}"
        yield "`check_model = True` tests the model on your cluster; please report the trace"
