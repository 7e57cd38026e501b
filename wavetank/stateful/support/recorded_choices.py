"""Runs a strategy apart from Hypothesis's test case, and records the choices that it makes.

Hypothesis builds every value from choices: integers, booleans, floats, strings and bytes. The same
choices make a strategy build the value anew, or return the same object if it would share that.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from random import Random
from typing import Any, NoReturn

from hypothesis import strategies as st
from hypothesis.control import current_build_context
from hypothesis.errors import UnsatisfiedAssumption
from hypothesis.internal.conjecture.data import ConjectureData
from hypothesis.internal.conjecture.providers import PrimitiveProvider
from hypothesis.stateful import Bundle, RuleBasedStateMachine
from hypothesis.strategies._internal.lazy import unwrap_strategies
from hypothesis.strategies._internal.shared import SharedStrategy

from wavetank.stateful.support.draws import Draw, describe_argument, record_of


class _SeparateData(ConjectureData):
    """Data that no test case owns, so it cannot end one."""

    def conclude_test(self, *_args: Any, **_kwargs: Any) -> NoReturn:
        raise UnsatisfiedAssumption("the strategy has no such value")


def source_of(choices: Sequence[Any]) -> ConjectureData:
    """Return data that gives these choices, and then the same arbitrary ones in each run."""
    return _SeparateData(random=Random(0), prefix=tuple(choices))


class _RecordingProvider(PrimitiveProvider):
    """Takes each choice from ``source``, and appends it to ``choices``."""

    def __init__(self, data: ConjectureData, /, source: ConjectureData, choices: list[Any]) -> None:
        super().__init__(data)
        self._source = source
        self._choices = choices

    def _recorded(self, choice: Any) -> Any:
        self._choices.append(choice)
        return choice

    def draw_boolean(self, *args: Any, **constraints: Any) -> Any:
        return self._recorded(self._source.draw_boolean(*args, **constraints))

    def draw_integer(self, *args: Any, **constraints: Any) -> Any:
        return self._recorded(self._source.draw_integer(*args, **constraints))

    def draw_float(self, *args: Any, **constraints: Any) -> Any:
        return self._recorded(self._source.draw_float(*args, **constraints))

    def draw_string(self, *args: Any, **constraints: Any) -> Any:
        return self._recorded(self._source.draw_string(*args, **constraints))

    def draw_bytes(self, *args: Any, **constraints: Any) -> Any:
        return self._recorded(self._source.draw_bytes(*args, **constraints))


class RecordingData(_SeparateData):
    """The data of one draw for a ``machine``, whose ``recorded`` choices come from ``source``.

    ``take`` gives the value of each Bundle, however deep in the strategy. ``shared`` has the run's
    values of ``st.shared``. ``depends_on_run`` says that the strategy has used either, or the
    machine.
    """

    def __init__(
        self,
        machine: RuleBasedStateMachine,
        source: ConjectureData,
        take: Callable[[Bundle[Any]], Any],
        shared: dict[Any, Any],
    ) -> None:
        self.recorded: list[Any] = []
        options = {"source": source, "choices": self.recorded}
        super().__init__(random=None, provider=_RecordingProvider, provider_kw=options)
        self.hypothesis_runner = machine
        self.depends_on_run = False
        self._shared_strategy_draws = shared
        self._take = take

    def draw(self, strategy: st.SearchStrategy[Any], *args: Any, **kwargs: Any) -> Any:
        unwrapped = unwrap_strategies(strategy)
        if isinstance(unwrapped, Bundle):
            self.depends_on_run = True
            return self._take(unwrapped)
        context = current_build_context()
        outer = context.data
        context.data = self  # st.builds and others draw from this, whatever they are given
        try:
            value = super().draw(strategy, *args, **kwargs)
        finally:
            context.data = outer
        is_shared = isinstance(unwrapped, SharedStrategy)
        self.depends_on_run |= is_shared or value is self.hypothesis_runner
        return value


def record_in_test_case(value: Any) -> Any:
    """Return the record of a value that is all that the present test case has drawn."""
    data = current_build_context().data
    choices = [each.value for each in data.nodes if not each.was_forced]  # as a provider has them
    if data._shared_strategy_draws:  # a run may have its own value already
        return Draw(choices, text=describe_argument(value))
    return record_of(value, choices)
