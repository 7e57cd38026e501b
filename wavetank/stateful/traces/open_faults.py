"""Decides whether a failure needs a fault, where shrinking does not show that.

A fault that is still in place when a procedure fails may only have set off the failure, or have no
part in it. So the run is repeated with that fault healed at once.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from traceback import walk_tb

from wavetank.core.errors import InternalError
from wavetank.core.runs.fair_loops import is_fault
from wavetank.model.interface import Action
from wavetank.stateful.calls.failure_kinds import InvalidScript
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.claims.own_invariants import original_error
from wavetank.stateful.execution.script_replay import new_machine_from, run_script_on_new_machine
from wavetank.stateful.execution.scripts import MachineFailure, RuleInvocation
from wavetank.stateful.options.definitions import definitions_of
from wavetank.stateful.pass_warnings import is_plain_test


def fixed_faults(failure: MachineFailure) -> Iterator[Action]:
    """Yield the user's own faults in initializers and in the rule that fails. No run lacks them."""
    rules = definitions_of(failure.machine).rule_options  # of those that are no initializers
    for span in failure.spans:
        call = span.entry
        if not isinstance(call, RuleInvocation):
            continue
        if call.rule not in rules or call.rule == failure.name:
            injected = [each.event for each in call.inside]
            for action in failure.run.actions[span.start : span.stop]:
                if is_fault(failure.run.model, action) and action not in injected:
                    yield action


def lasting_faults(failure: MachineFailure, log: RuleLog) -> list[Action]:
    """Return the faults whose repair avoids the failure. A plain test cannot be repeated."""
    if is_plain_test(failure.machine):
        return []
    return [each for each in log.faults_left if not _fails_despite_repair(failure, each)]


def _fails_despite_repair(failure: MachineFailure, fault: Action) -> bool:
    with suppress(Exception, InternalError, InvalidScript):
        machine = new_machine_from(failure.factory or failure.machine, failure.script)
        machine._wavetank.calls.heal_at_once(fault)
        again, _ = run_script_on_new_machine(machine, failure.script, is_regression_test=True)
        return again is not None and again.is_like(failure) and _origin(again) == _origin(failure)
    return False


def _origin(failure: MachineFailure) -> list[int]:
    """Return the lines of the procedure through which its error has passed."""
    frames = walk_tb(original_error(failure.error).__traceback__)
    return [line for frame, line in frames if frame.f_code.co_name == failure.name]
