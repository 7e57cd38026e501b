"""The arguments with which a rule is searched.

They are the listed values of each strategy, or the ends of its range, or else a few examples.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice, product
from math import isfinite, prod
from random import Random
from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import Bundle

from wavetank.stateful.execution.scripts import RuleInvocation
from wavetank.stateful.hypothesis_api.strategy_values import example_records, sampled_from_values
from wavetank.stateful.passes.schedule_summary import ArgumentValues

MAX_COMBINATIONS = 64

MAX_WHOLE_RANGE = 4
"""A range of up to this many integers counts as a list."""


def values_of_arguments(
    strategies: Mapping[str, st.SearchStrategy[Any]], drawn: Mapping[str, object]
) -> dict[str, ArgumentValues] | None:
    """Return the values to try. Return None if only a run can draw one, and none is ``drawn``."""
    found = {}
    for name, strategy in strategies.items():
        own = _values_of(strategy)
        if not own.values and name not in drawn:
            return None
        found[name] = own if own.values else ArgumentValues([drawn[name]], is_whole=False)
    return found


def calls_with(rule: str, arguments: Mapping[str, ArgumentValues]) -> list[RuleInvocation]:
    """Return a call for each combination, or a sample in which all values take turns."""
    lists = [each.values for each in arguments.values()]
    is_small = prod(map(len, lists)) <= MAX_COMBINATIONS
    rows = product(*lists) if is_small else islice(_mixed(lists), MAX_COMBINATIONS)
    return [RuleInvocation(rule, dict(zip(arguments, each, strict=True))) for each in rows]


def _mixed(lists: list[Sequence[object]]) -> Iterator[tuple[object, ...]]:
    random = Random(0)

    def in_turns(values: Sequence[object]) -> Iterator[object]:
        yield from (values[0], values[-1])
        while True:
            yield from random.sample(values, min(len(values), MAX_COMBINATIONS))

    return zip(*map(in_turns, lists), strict=False)


def _values_of(strategy: st.SearchStrategy[Any]) -> ArgumentValues:
    if isinstance(strategy, Bundle) or type(strategy) is type(st.data()):
        return ArgumentValues((), is_whole=False)
    if sampled_from_values(strategy) is not None:
        return ArgumentValues(example_records(strategy), is_whole=True)
    plain = getattr(strategy, "wrapped_strategy", strategy)
    low = getattr(plain, "start", getattr(plain, "min_value", None))
    high = getattr(plain, "end", getattr(plain, "max_value", None))
    if type(low) is int and type(high) is int and high - low < MAX_WHOLE_RANGE:
        return ArgumentValues(range(low, high + 1), is_whole=True)
    ends = [each for each in (low, high) if isinstance(each, int | float) and isfinite(each)]
    if len(ends) == 2:
        return ArgumentValues(ends, is_whole=False)
    examples = example_records(strategy)
    is_whole = {repr(each) for each in examples} == {"False", "True"}
    return ArgumentValues([*(each for each in ends if each not in examples), *examples], is_whole)
