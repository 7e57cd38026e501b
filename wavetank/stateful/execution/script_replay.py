"""Runs a script on a new instance of a machine, without Hypothesis.

Shrinking, saved traces, timelines and the ``tank_simulation`` fixture call rules in this way.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, TypeVar

from hypothesis.errors import UnsatisfiedAssumption
from hypothesis.stateful import Bundle

from wavetank.core.runs.run import why_not_enabled
from wavetank.core.support.errors import BadInput
from wavetank.model.interface import Action
from wavetank.stateful.execution.scripts import (
    InvalidScript,
    MachineFailure,
    MachineScript,
    RuleInvocation,
    is_test_failure,
)
from wavetank.stateful.support.overhead import reset_hypothesis_targets

if TYPE_CHECKING:
    from wavetank.stateful.execution.execution import ScriptedMachine
    from wavetank.stateful.phases.shrinking import ShrinkSession

M = TypeVar("M", bound="ScriptedMachine[Any]")

SCRIPT_BEING_REPLAYED: ContextVar[MachineScript | None] = ContextVar("replayed", default=None)
"""The script for which a machine is being constructed, or None if Hypothesis will drive it."""


@contextmanager
def script_replay_context(script: MachineScript) -> Iterator[None]:
    """Make the machines that the block constructs begin at the start of a script."""
    token = SCRIPT_BEING_REPLAYED.set(script)
    try:
        yield
    finally:
        SCRIPT_BEING_REPLAYED.reset(token)


def new_replay_machine(machine: M, script: MachineScript) -> M:
    """Return a new instance that Hypothesis does not drive, at the start of a script."""
    reset_hypothesis_targets()
    with script_replay_context(script):
        return machine._construct()


def rerun_script(
    machine: ScriptedMachine[Any], script: MachineScript, session: ShrinkSession | None = None
) -> MachineFailure | None:
    """Return the failure of a script on another instance; None if it passes or is invalid."""
    machine = new_replay_machine(machine, script)
    if session is not None:
        session.attach(machine)
    try:
        return run_script_on_new_machine(machine, script)[0]
    except InvalidScript:
        return None
    finally:
        reset_hypothesis_targets()


def run_script_on_new_machine(
    machine: ScriptedMachine[Any], script: MachineScript, *, is_regression_test: bool = False
) -> tuple[MachineFailure | None, list[Action | RuleInvocation]]:
    """Run a script on a new instance. Return its failure, and the entries that were skipped."""
    skipped: list[Action | RuleInvocation] = []
    bundles: dict[str, list[Any]] = {}
    try:
        machine._begin_script()
        machine._check_own_invariants()
        for entry in (*_missing_initializers(machine, script), *script.entries):
            if isinstance(entry, RuleInvocation):
                done = repeat_call_if_enabled(machine, entry, bundles)
            elif (
                done := why_not_enabled(machine.current_run.model, machine.current_run.state, entry)
                is None
            ):
                machine._advance(entry)
            if not done:
                skipped.append(entry)
        if is_regression_test and not script.ends:
            machine._end_replay(bool(skipped))
    except BaseException as error:
        failure = machine._failure(error)
        machine._clean_up()
        if isinstance(error, UnsatisfiedAssumption):
            raise InvalidScript("an assume() does not hold") from None
        if not is_test_failure(error):
            raise
        return failure, skipped
    if not script.ends:
        machine._clean_up()
        return None, skipped
    try:
        machine._end()
    except BaseException as error:
        if not is_test_failure(error):
            raise
        return machine._failure(error), skipped
    return None, skipped


def initialize_without_hypothesis(machine: ScriptedMachine[Any]) -> None:
    """Prepare an instance that plain code drives: check it, and call its initializers."""
    machine._begin_script()
    machine._check_own_invariants()
    try:
        for call in _missing_initializers(machine, MachineScript(())):
            call_without_hypothesis(machine, call, {}, {})
    except InvalidScript as error:
        raise BadInput(f"{type(machine).__name__}: {error}") from None


def _missing_initializers(
    machine: ScriptedMachine[Any], script: MachineScript
) -> Iterator[RuleInvocation]:
    """Yield calls of the initializers that the script lacks; every run needs them all."""
    called = {entry.rule for entry in script.entries if isinstance(entry, RuleInvocation)}
    for name in sorted(machine._definitions.initializers - called):
        if machine._definitions.rules[name].arguments:
            raise InvalidScript(f"the arguments of @initialize {name} are unknown")
        yield RuleInvocation(name, {})


def repeat_call_if_enabled(
    machine: ScriptedMachine[Any], call: RuleInvocation, bundles: dict[str, list[Any]]
) -> bool:
    """Repeat a call if Hypothesis could make it now. Return whether it was made."""
    rule = machine._definitions.rules[call.rule]
    if set(call.arguments) != set(rule.arguments):
        raise InvalidScript(f"rule {call.rule} now takes other arguments")
    sources = {name: s for name, s in rule.arguments.items() if isinstance(s, Bundle)}
    if not all(call.arguments[n] in bundles.get(s.name, ()) for n, s in sources.items()):
        return False
    if not all(condition(machine) for condition in rule.preconditions):
        return False
    call_without_hypothesis(machine, call, call.replayed_arguments(), bundles)
    return True


def call_without_hypothesis(
    machine: ScriptedMachine[Any],
    call: RuleInvocation,
    arguments: dict[str, Any],
    bundles: dict[str, list[Any]],
) -> None:
    """Make a call without Hypothesis, and add its result to the ``bundles`` that it targets."""
    rule = machine._definitions.rules[call.rule]
    for name, source in rule.arguments.items():
        # Older releases of Hypothesis have a subclass of Bundle instead of the attribute.
        consumes = getattr(source, "consume", type(source).__name__ == "BundleConsumer")
        if isinstance(source, Bundle) and consumes:
            bundles[source.name].remove(call.arguments[name])
    result = machine._call(call, rule.function, arguments)
    is_multiple = type(result).__name__ == "MultipleResults"
    for target in rule.targets:
        bundles.setdefault(target, []).extend(result if is_multiple else (result,))
    machine._check_own_invariants()
