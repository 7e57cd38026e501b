"""Replays and shrinks the script of a saved trace, on a new instance of its machine."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

from wavetank.core.runs.run import Run
from wavetank.model.interface import Action
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.stateful.context.current_test import current_test, running
from wavetank.stateful.context.stored_uses import replay_widening
from wavetank.stateful.execution.script_replay import (
    run_script_on_new_machine,
    script_replay_context,
)
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript, RuleInvocation
from wavetank.stateful.explanation.report import attach_counterexample
from wavetank.stateful.explanation.shrinking import shrink_failure

if TYPE_CHECKING:
    from wavetank.stateful.base import MachineClass


def replay_saved_script(
    machine_class: MachineClass, script: MachineScript
) -> tuple[MachineFailure | None, Run[Any], list[Action | RuleInvocation]]:
    """Return a script's failure, its run and the entries that were skipped."""
    test = current_test(machine_class)
    if not test.uses.is_chosen:
        saved = script.start if isinstance(script.start, Assumptions) else Assumptions()
        with running(test):  # the replays have chosen uses
            replay = partial(replay_saved_script, machine_class, script)
            return replay_widening(test, saved, replay, lambda result: bool(result[0]))
    with script_replay_context(script):
        machine = machine_class()
    failure, skipped = run_script_on_new_machine(machine, script, is_regression_test=True)
    return failure, machine._wavetank.run if failure is None else failure.run, skipped


def shrink_saved_script(
    machine_class: MachineClass, script: MachineScript
) -> MachineFailure | None:
    """Return a script's shrunk failure, with its trace, or None if it passes."""
    with script_replay_context(script):
        machine = machine_class()
    found, _ = run_script_on_new_machine(machine, script)
    if found is None:
        return None
    shrunk = shrink_failure(machine, found)
    attach_counterexample(machine, shrunk)
    return shrunk
