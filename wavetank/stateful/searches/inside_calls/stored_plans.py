"""Writes a failing plan as JSON data for the example database, and plays that again."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from wavetank.core.traces.codec import from_json_data, to_json_data
from wavetank.model.interface import Action, Model
from wavetank.search.assumptions.assumptions import Assumptions
from wavetank.search.timelines.timeline import RuleChoice, decode_call, encode_call
from wavetank.search.walks.corpus import decode_actions, encode_actions
from wavetank.stateful.context.case_failures import CaseFailure, SearchFailure
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.scripts import MachineScript, RuleInvocation
from wavetank.stateful.execution.step_runners import UncachedStepRunner
from wavetank.stateful.hypothesis_api.strategy_values import example_records, sampled_from_values
from wavetank.stateful.searches.inside_calls.plans import Call, Injections, Part, Plan
from wavetank.stateful.searches.inside_calls.player import replay
from wavetank.stateful.traces.rule_arguments import (
    UnusableArguments,
    dump_arguments,
    load_arguments,
)


def case_of(plan: Plan) -> Any:
    """Return a plan as JSON data, or None if an argument has no literal."""
    machine = plan.call.machine
    model = machine._wavetank.model
    script = plan.as_script()
    if isinstance(script.start, UncachedStepRunner):  # real components take its steps
        return None
    entries = [_encode(machine._wavetank_test, model, each) for each in script.entries]
    if None in entries:
        return None
    return {
        "entries": entries,
        "start": _encode_start(plan.call),
        "fair_time": script.fair_time,
        "injections": plan.call.injections.name,
    }


def repeat_inside_call(test: MachineTest, case: Any) -> SearchFailure | None:
    """Play the plan of :func:`case_of`."""
    machine = test.new_template()
    model = test.setup().start.model
    with suppress(UnusableArguments, LookupError):  # the machine has changed since
        entries = tuple(_decode(test, model, each) for each in case["entries"])
        start = _decode_start(model, case["start"])
        script = MachineScript(entries, start=start, fair_time=case["fair_time"])
        call = Call(machine, script, None, Injections[case["injections"]])
        plan = Plan(call, Part.DRAWN_CALLS, call.invocation.inside)
        if failure := replay(plan):
            return SearchFailure.of_run(CaseFailure(machine, failure), case)
    return None


def _encode_start(call: Call) -> dict[str, Any]:
    start = call.script.start
    if start is None:
        return {}
    if isinstance(start, Assumptions):
        return {"assumptions": start.words()}
    return {"config": to_json_data(call.machine._wavetank.setup.start.config, terse=True)}


def _decode_start(model: Model[Any], data: dict[str, Any]) -> Any:
    if "config" in data:
        return from_json_data(model.config, data["config"], "the example database", "$")
    return Assumptions.from_words(data["assumptions"]) if data else None


def _encode(test: MachineTest, model: Model[Any], entry: Action | RuleInvocation) -> Any:
    if isinstance(entry, Action):
        return {"action": encode_actions(model, (entry,))}
    positions = dict(_listed_positions(test.definitions.rules[entry.rule].arguments, entry))
    unlisted = {name: each for name, each in entry.arguments.items() if name not in positions}
    arguments = dump_arguments(unlisted, test.machine.__module__)
    if arguments is None:
        return None
    call = encode_call(model, RuleChoice(entry.rule, inside=entry.inside))
    return {"call": call, "arguments": arguments, "positions": positions, "number": entry.number}


def _listed_positions(
    strategies: Mapping[str, Any], call: RuleInvocation
) -> Iterator[tuple[str, int]]:
    """Yield the index of each string that a ``sampled_from`` lists, since it may be a password."""
    for name, record in call.arguments.items():
        if type(record) in (str, bytes):
            for index, value in enumerate(sampled_from_values(strategies.get(name)) or ()):
                if type(value) is type(record) and value == record:
                    yield name, index
                    break


def _decode(test: MachineTest, model: Model[Any], data: Any) -> Action | RuleInvocation:
    if "action" in data:
        return decode_actions(model, data["action"])[0]
    call = decode_call(model, data["call"])
    if call.rule not in test.definitions.rules:
        raise LookupError(call.rule)
    arguments = load_arguments(data["arguments"], test.machine.__module__)
    strategies = test.definitions.rules[call.rule].arguments
    for name, index in data["positions"].items():
        if sampled_from_values(strategies[name]) is None:
            raise LookupError(name)
        arguments[name] = example_records(strategies[name])[index]
    in_order = {name: arguments[name] for name in strategies if name in arguments}
    return RuleInvocation(call.rule, in_order, call.inside, data["number"])
