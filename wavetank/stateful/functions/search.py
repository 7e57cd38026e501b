"""Searches a test function."""

from __future__ import annotations

from hypothesis import strategies as st

from wavetank.stateful.functions.function import SearchedFunction
from wavetank.stateful.functions.machine import machine_of
from wavetank.stateful.hypothesis_api.given_tests import apply_decorators, explicit_examples


def search(test: SearchedFunction) -> None:
    """Search each ``@example``, and then the rest. Raises what ``Machine.TestCase`` would."""
    __tracebackhide__ = True
    examples = explicit_examples(test.function)
    fixed = ({name: st.just(value) for name, value in each.items()} for each in examples)
    for strategies in (*fixed, None):
        machine = machine_of(test, strategies)
        apply_decorators(test.function, machine)
        machine.TestCase().runTest()
