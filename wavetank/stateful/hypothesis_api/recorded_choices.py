"""Runs a strategy apart from Hypothesis's test case, and records the choices that it makes.

Hypothesis builds every value from choices: integers, booleans, floats, strings and bytes. The same
choices make a strategy build the value again, or return the same object if it would share that.

Strategies draw from a ``ConjectureData``. Hypothesis does not export that class, so the classes
here are mixed into the class of the running test's data.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache, partialmethod
from random import Random
from typing import Any, NoReturn

from hypothesis import strategies as st
from hypothesis.control import current_build_context
from hypothesis.errors import UnsatisfiedAssumption
from hypothesis.stateful import Bundle, RuleBasedStateMachine

from wavetank.stateful.hypothesis_api.draws import Draw, describe_argument, record_of

ChoiceSource = Any
"""A ``ConjectureData``."""


class _SeparateData:
    """Data that no test case owns, so it cannot end one."""

    def conclude_test(self, *_args: Any, **_kwargs: Any) -> NoReturn:
        raise UnsatisfiedAssumption("the strategy has no such value")


class RecordingData(_SeparateData):
    """The data of one draw for a ``machine``, whose ``recorded`` choices come from ``source``.

    ``take`` gives the value of each Bundle, however deep in the strategy. ``shared`` has the run's
    values of ``st.shared``. ``depends_on_run`` says that the strategy has used either, or the
    machine. Construct it with :func:`data_class`.
    """

    def __init__(
        self,
        machine: RuleBasedStateMachine,
        source: ChoiceSource,
        take: Callable[[Bundle[Any]], Any],
        shared: dict[Any, Any],
    ) -> None:
        super().__init__(random=None)  # type: ignore[call-arg]
        self.recorded: list[Any] = []
        self.depends_on_run = False
        self.hypothesis_runner = machine
        self._shared_strategy_draws = shared
        self._source = source
        self._take = take

    def draw(self, strategy: st.SearchStrategy[Any], *args: Any, **kwargs: Any) -> Any:
        """Return a value of the strategy."""
        while hasattr(strategy, "wrapped_strategy"):
            strategy = strategy.wrapped_strategy
        if isinstance(strategy, Bundle):
            self.depends_on_run = True
            return self._take(strategy)
        context: Any = current_build_context()
        outer = context.data
        context.data = self  # st.builds and others draw from this, whatever they are given
        try:
            value = super().draw(strategy, *args, **kwargs)  # type: ignore[misc]
        finally:
            context.data = outer
        is_shared = type(strategy).__name__ == "SharedStrategy"
        self.depends_on_run |= is_shared or value is self.hypothesis_runner
        return value

    def _choose(self, method: str, /, *args: Any, **constraints: Any) -> Any:
        choice = getattr(self._source, method)(*args, **constraints)
        self.recorded.append(choice)
        return choice

    draw_boolean = partialmethod(_choose, "draw_boolean")
    draw_integer = partialmethod(_choose, "draw_integer")
    draw_float = partialmethod(_choose, "draw_float")
    draw_string = partialmethod(_choose, "draw_string")
    draw_bytes = partialmethod(_choose, "draw_bytes")


def data_class(mixin: type) -> Any:
    """Return the subclass of ``ConjectureData`` that has the methods of ``mixin``."""
    classes = type(current_build_context().data).__mro__
    base: type = next(each for each in classes if not issubclass(each, _SeparateData))
    return _mixed(mixin, base)


@cache
def _mixed(mixin: type, base: type) -> type:
    return type(mixin.__name__, (mixin, base), {})


def source_of(choices: Sequence[Any]) -> ChoiceSource:
    """Return data that gives these choices, and then the same arbitrary ones in each run."""
    return data_class(_SeparateData)(random=Random(0), prefix=tuple(choices))


def record_in_test_case(value: Any) -> Any:
    """Return the record of a value that is all that the present test case has drawn."""
    data = current_build_context().data
    if data._shared_strategy_draws:  # a run may have its own value already
        return Draw(data.choices, text=describe_argument(value))
    return record_of(value, data.choices)
