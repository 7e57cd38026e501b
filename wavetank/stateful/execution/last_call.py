"""Runs a script to learn what happens in the call with which it ends."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from attrs import evolve

from wavetank.search.reduction.reads import OutsideSlice
from wavetank.stateful.calls.failure_kinds import InvalidScript
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.execution.script_replay import new_replay_machine, run_script_on_new_machine
from wavetank.stateful.execution.scripts import MachineScript
from wavetank.stateful.hypothesis_api.overhead import reset_hypothesis_targets

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def log_of_last_call(machine: ModelMachine[Any], script: MachineScript) -> RuleLog | None:
    """Run a script, and return the log of its last call, which lists the injection points."""
    unended = evolve(script, ends=False)
    instance = new_replay_machine(machine, unended)
    execution = instance._wavetank
    execution.calls.watch()
    with suppress(InvalidScript, OutsideSlice):
        run_script_on_new_machine(instance, unended)
    reset_hypothesis_targets()
    return execution.script.log_of(script.entries[-1])


def why_last_call_is_not_made(machine: ModelMachine[Any], script: MachineScript) -> str:
    """Run a script. Return why the call with which it ends is not made in full, or ""."""
    instance = new_replay_machine(machine, script)
    execution = instance._wavetank
    try:
        failure, _ = run_script_on_new_machine(instance, evolve(script, ends=False))
    except InvalidScript as error:
        return str(error)
    finally:
        reset_hypothesis_targets()
    if any(entry == script.entries[-1] for entry in execution.script.entries):
        return ""
    return f"{failure.name} fails" if failure else execution.calls.first_skipped
