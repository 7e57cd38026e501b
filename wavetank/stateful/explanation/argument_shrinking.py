"""Shrinks the arguments of a script's calls, one at a time, with Hypothesis's own shrinker."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from attrs import evolve
from hypothesis.errors import InvalidArgument
from hypothesis.strategies import SearchStrategy

from wavetank.model.interface import Action
from wavetank.stateful.execution.scripts import RuleInvocation, ScriptEntries
from wavetank.stateful.explanation.entry_shrinking import ShrinkAttempt
from wavetank.stateful.hypothesis_api.draws import DrawnValues
from wavetank.stateful.hypothesis_api.strategy_values import simplest_record

MAX_SHRINK_PASSES = 3
"""Most passes over all arguments. A simpler value can make an earlier argument simpler too."""


def shrink_arguments(
    entries: ScriptEntries,
    rules: Mapping[str, Any],
    attempt: ShrinkAttempt,
    has_budget: Callable[[], bool],
) -> ScriptEntries:
    """Return the entries with the simplest arguments and draws with which they still fail.

    A call that takes a value from a Bundle follows that value as it shrinks. Run the result once,
    so that its records show the new values.
    """
    for _ in range(MAX_SHRINK_PASSES):
        before = repr(entries)
        count = 0
        for position in range(len(entries)):
            for name, index, strategy in _shrinkable_arguments(entries[position], rules):
                count += 1
                entries = _shrink_one_argument(
                    entries, position, name, index, strategy, attempt, has_budget
                )
        if count < 2 or repr(entries) == before:
            break
    return entries


def _with_argument(
    entries: ScriptEntries, position: int, name: str, value: object
) -> ScriptEntries:
    call = entries[position]
    assert isinstance(call, RuleInvocation)
    changed = evolve(call, arguments={**call.arguments, name: value})
    return (*entries[:position], changed, *entries[position + 1 :])


def _shrinkable_arguments(
    entry: Action | RuleInvocation, rules: Mapping[str, Any]
) -> Iterator[tuple[str, int | None, Any]]:
    """Yield the name of each argument, the index of each of its draws or None, and the strategy."""
    if isinstance(entry, RuleInvocation):
        for name, strategy in rules[entry.rule].arguments.items():
            value = entry.arguments[name]
            if isinstance(value, DrawnValues):
                yield from (
                    (name, index, each) for index, each in enumerate(value.strategies or ())
                )
            else:
                yield name, None, strategy


def _shrink_one_argument(
    entries: ScriptEntries,
    position: int,
    name: str,
    index: int | None,
    strategy: SearchStrategy[object],
    attempt: ShrinkAttempt,
    has_budget: Callable[[], bool],
) -> ScriptEntries:
    call = entries[position]
    assert isinstance(call, RuleInvocation)
    known: dict[str, bool] = {}

    def replaced(value: object) -> ScriptEntries:
        if index is not None:
            draws = call.arguments[name]
            value = DrawnValues((*draws[:index], value, *draws[index + 1 :]))
            value.strategies = draws.strategies
        return _with_argument(entries, position, name, value)

    def fails(value: object) -> bool:
        if (key := repr(value)) not in known:
            is_cut_short = not has_budget()
            known[key] = not is_cut_short and attempt(replaced(value)) is not None
        return known[key]

    found = []
    if has_budget():
        with suppress(InvalidArgument):  # the value comes from a Bundle, or from the machine
            found = simplest_record(strategy, fails)
    # A search that was cut short may have stopped at a value that is less simple.
    return replaced(found[0]) if found and has_budget() else entries
