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
from wavetank.stateful.overhead import forget_targets
from wavetank.stateful.scripts import Call, Failure, InvalidScript, Script, is_failure

if TYPE_CHECKING:
    from wavetank.stateful.machine_shrinking import ShrinkSession
    from wavetank.stateful.scripted_machine import ScriptedMachine

M = TypeVar("M", bound="ScriptedMachine[Any]")

REPLAYED: ContextVar[Script | None] = ContextVar("replayed", default=None)
"""The script for which a machine is being constructed, or None if Hypothesis will drive it."""


@contextmanager
def replaying(script: Script) -> Iterator[None]:
    """Make the machines that the block constructs begin at the start of a script."""
    token = REPLAYED.set(script)
    try:
        yield
    finally:
        REPLAYED.reset(token)


def another_instance(machine: M, script: Script) -> M:
    """Return a new instance that Hypothesis does not drive, at the start of a script."""
    forget_targets()
    with replaying(script):
        return machine._construct()


def rerun(
    machine: ScriptedMachine[Any], script: Script, session: ShrinkSession | None = None
) -> Failure | None:
    """Return the failure of a script on another instance; None if it passes or is invalid."""
    machine = another_instance(machine, script)
    if session is not None:
        session.attach(machine)
    try:
        return follow(machine, script)[0]
    except InvalidScript:
        return None
    finally:
        forget_targets()


def follow(
    machine: ScriptedMachine[Any], script: Script, *, is_regression_test: bool = False
) -> tuple[Failure | None, list[Action | Call]]:
    """Run a script on a new instance. Return its failure, and the entries that were skipped."""
    skipped: list[Action | Call] = []
    bundles: dict[str, list[Any]] = {}
    try:
        machine._begin_script()
        machine._check_own_invariants()
        for entry in (*_missing_initializers(machine, script), *script.entries):
            if isinstance(entry, Call):
                done = repeat_call(machine, entry, bundles)
            elif done := why_not_enabled(machine.tank.layer, machine.tank.world, entry) is None:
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
        if not is_failure(error):
            raise
        return failure, skipped
    if not script.ends:
        machine._clean_up()
        return None, skipped
    try:
        machine._end()
    except BaseException as error:
        if not is_failure(error):
            raise
        return machine._failure(error), skipped
    return None, skipped


def initialize_directly(machine: ScriptedMachine[Any]) -> None:
    """Prepare an instance that plain code drives: check it, and call its initializers."""
    machine._begin_script()
    machine._check_own_invariants()
    try:
        for call in _missing_initializers(machine, Script(())):
            call_directly(machine, call, {}, {})
    except InvalidScript as error:
        raise BadInput(f"{type(machine).__name__}: {error}") from None


def _missing_initializers(machine: ScriptedMachine[Any], script: Script) -> Iterator[Call]:
    """Yield calls of the initializers that the script lacks; every run needs them all."""
    called = {entry.rule for entry in script.entries if isinstance(entry, Call)}
    for name in sorted(machine._definitions.initializers - called):
        if machine._definitions.rules[name].arguments:
            raise InvalidScript(f"the arguments of @initialize {name} are unknown")
        yield Call(name, {})


def repeat_call(machine: ScriptedMachine[Any], call: Call, bundles: dict[str, list[Any]]) -> bool:
    """Repeat a call if Hypothesis could make it now. Return whether it was made."""
    rule = machine._definitions.rules[call.rule]
    if set(call.arguments) != set(rule.arguments):
        raise InvalidScript(f"rule {call.rule} now takes other arguments")
    sources = {name: s for name, s in rule.arguments.items() if isinstance(s, Bundle)}
    if not all(call.arguments[n] in bundles.get(s.name, ()) for n, s in sources.items()):
        return False
    if not all(condition(machine) for condition in rule.preconditions):
        return False
    call_directly(machine, call, call.replayed_arguments(), bundles)
    return True


def call_directly(
    machine: ScriptedMachine[Any],
    call: Call,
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
