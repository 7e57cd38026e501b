"""Calls a machine's rules and initializers as Hypothesis would, in a run that it does not drive."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from hypothesis import strategies as st

from wavetank.stateful.calls.failure_kinds import CallNotEnabled, InvalidScript
from wavetank.stateful.conditions import holds
from wavetank.stateful.execution.rule_entries import call_rule
from wavetank.stateful.execution.run_arguments import Argument
from wavetank.stateful.execution.scripts import MachineScript, RuleInvocation
from wavetank.stateful.hypothesis_api.strategy_values import example_records

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


def repeat_call_if_enabled(machine: ModelMachine[Any], call: RuleInvocation) -> bool:
    """Repeat a call if Hypothesis could make it now. Return whether it was made."""
    try:
        arguments = _arguments_for(machine, call)
    except CallNotEnabled as reason:
        machine._wavetank.calls.note_skipped(str(reason))
        return False
    call_without_hypothesis(machine, call, arguments)
    return True


def _arguments_for(machine: ModelMachine[Any], call: RuleInvocation) -> dict[str, Argument]:
    """Return this run's arguments for a call, or raise ``CallNotEnabled``."""
    run_arguments = machine._wavetank.arguments
    rule = machine._wavetank_definitions.rules[call.rule]
    if set(call.arguments) != set(rule.arguments):
        raise InvalidScript(f"rule {call.rule} now takes other arguments")
    for each in rule.bundles:  # a precondition may rely on these
        if not run_arguments.bundles.contents(each.name):
            raise CallNotEnabled(f"the Bundle {each.name} is empty")
    if not all(holds(machine, each, machine) for each in rule.preconditions):
        raise CallNotEnabled(f"the precondition of {call.rule} is false")
    return run_arguments.repeat_all(call, rule.arguments)


def call_without_hypothesis(
    machine: ModelMachine[Any], planned: RuleInvocation, arguments: Mapping[str, Argument]
) -> None:
    """Make a call, add its result to the Bundles that it targets, and check the invariants."""
    execution = machine._wavetank
    run_arguments = execution.arguments
    rule = execution.definitions.rules[planned.rule]
    call = run_arguments.record_call(planned, arguments)
    values = {name: each.value for name, each in arguments.items()}
    result = call_rule(machine, call, rule.function, values)
    run_arguments.bundles.add_result(call, rule.targets, result)
    execution.check_invariants()


def simplest_initializers(machine: ModelMachine[Any]) -> Iterator[RuleInvocation]:
    """Yield a call of each initializer with its simplest arguments, or raise ``InvalidScript``."""
    definitions = machine._wavetank.definitions
    for name in sorted(definitions.initializers):
        strategies = definitions.rules[name].arguments
        if type(st.data()) in map(type, strategies.values()):
            raise InvalidScript(f"@initialize {name} takes st.data()")
        examples = {key: example_records(each) for key, each in strategies.items()}
        if not all(examples.values()):
            raise InvalidScript("an argument of @initialize needs a running test")
        yield RuleInvocation(name, {key: each[0] for key, each in examples.items()})


def missing_initializers(
    machine: ModelMachine[Any], script: MachineScript
) -> Iterator[RuleInvocation]:
    """Yield calls of the initializers that the script lacks; every run needs them all."""
    definitions = machine._wavetank.definitions
    called = {entry.rule for entry in script.entries if isinstance(entry, RuleInvocation)}
    for name in sorted(definitions.initializers - called):
        if definitions.rules[name].arguments:
            raise InvalidScript(f"the arguments of @initialize {name} are unknown")
        yield RuleInvocation(name, {})
