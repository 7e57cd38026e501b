"""Gives the rules of one run their arguments, and records them.

Every run draws its own values from the rule's strategies, as under Hypothesis. A random run takes
the choices from Hypothesis, and any other run takes them from a record, which
``hypothesis_api/draws.py`` defines.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from copy import deepcopy
from typing import Any

from attrs import evolve, frozen
from hypothesis import strategies as st
from hypothesis.errors import InvalidArgument, UnsatisfiedAssumption
from hypothesis.reporting import verbose_report
from hypothesis.stateful import Bundle, RuleBasedStateMachine

from wavetank.core.secrets.secret_texts import original_among
from wavetank.model.api.meta import ApiObject, key_of
from wavetank.stateful.calls.failure_kinds import CallNotEnabled, InvalidScript
from wavetank.stateful.execution.bundles import Bundles
from wavetank.stateful.execution.scripts import RuleInvocation
from wavetank.stateful.hypothesis_api.draws import (
    NO_VALUE,
    Draw,
    DrawnValues,
    ResultId,
    describe_argument,
    is_constant,
    plain_copy,
)
from wavetank.stateful.hypothesis_api.recorded_choices import (
    ChoiceSource,
    RecordingData,
    data_class,
    source_of,
)
from wavetank.stateful.hypothesis_api.strategy_values import sampled_from_values

Strategy = st.SearchStrategy[Any]


@frozen(eq=False)
class Argument:
    """A ``value`` for a rule, and its ``record``.

    ``depends_on_run`` says that another run may need another value, even for a constant.
    """

    value: Any
    record: Any
    depends_on_run: bool = False

    def _repr_pretty_(self, printer: Any, cycle: bool) -> None:
        # Hypothesis prints the value in its list of steps.
        printer.pretty(self.value)


class _DataArgument(st.DataObject):
    """Stands in for Hypothesis's ``data`` object, and keeps the ``records`` of its draws."""

    def __init__(self, draw: Callable[[Strategy, object], Argument]) -> None:
        self._draw = draw
        self._strategies: list[Strategy] = []
        self.records = DrawnValues()
        self.records.strategies = self._strategies

    def draw(self, strategy: Strategy, label: object = None) -> Any:
        drawn = self._draw(strategy, label)
        self.records.append(drawn.record)
        self._strategies.append(strategy)
        return drawn.value

    __call__ = draw


def data_argument(draw: Callable[[Strategy, object], Argument]) -> Argument:
    """Return an argument for ``st.data()``, which passes each strategy and label to ``draw``."""
    data = _DataArgument(draw)
    return Argument(data, data.records)


class RecordedStrategy(st.SearchStrategy[Argument]):
    """In a random run, draws what ``strategy`` does, together with its record."""

    def __init__(self, strategy: Strategy) -> None:
        super().__init__()
        self._strategy = strategy

    def __repr__(self) -> str:
        return repr(self._strategy)

    def do_validate(self) -> None:
        if not isinstance(self._strategy, st.SearchStrategy):
            raise InvalidArgument(f"expected a strategy, but got {self._strategy!r}")
        self._strategy.validate()

    def calc_label(self) -> int:
        return self._strategy.label

    def do_draw(self, data: ChoiceSource) -> Argument:
        if type(self._strategy) is type(st.data()):
            draw = data.draw(self._strategy).draw
            return data_argument(lambda each, label: draw(RecordedStrategy(each), label=label))
        arguments: RunArguments = data.hypothesis_runner._wavetank.arguments
        return arguments.draw(self._strategy, data)


class RunArguments:
    """The arguments of one run of a ``machine``, and its ``bundles``."""

    def __init__(self, machine: RuleBasedStateMachine) -> None:
        self.bundles = Bundles(machine)
        self._machine = machine
        self._shared: dict[Any, Any] = {}
        self._calls: Counter[str] = Counter()
        self._numbers: dict[tuple[str, int], int] = {}  # a repeated call's number in this run

    def record_call(
        self, planned: RuleInvocation, arguments: Mapping[str, Argument]
    ) -> RuleInvocation:
        """Return the record of a call that this run makes now."""
        number = self._calls[planned.rule]
        self._calls[planned.rule] += 1
        self._numbers[planned.rule, planned.number] = number
        records = {name: _shortest_record(each) for name, each in arguments.items()}
        return evolve(planned, arguments=records, number=number)

    def draw(self, strategy: Strategy, source: ChoiceSource) -> Argument:
        """Draw a new value with the choices of ``source``."""

        def pick(bundle: Bundle[Any]) -> ResultId:
            if not (drawable := self.bundles.drawable(bundle)):
                source.mark_invalid(f"{bundle!r} has nothing to draw")
            position: int = source.draw_integer(0, len(drawable) - 1)
            return drawable[position]

        return self._draw(strategy, source, pick)

    def take(self, bundle: Bundle[Any], result: ResultId) -> Argument:
        """Take one result of this run from a Bundle."""
        value = self.bundles.take(bundle, result)
        return Argument(value, Draw(results=(result,), text=describe_argument(value)))

    def repeat_all(
        self, call: RuleInvocation, strategies: Mapping[str, Strategy]
    ) -> dict[str, Argument]:
        """Return this run's arguments for a recorded call. May raise ``CallNotEnabled``."""
        arguments = {}
        with self.bundles.unchanged_if_not_enabled():
            for name, record in call.arguments.items():
                strategy = strategies[name]
                if isinstance(record, DrawnValues):
                    arguments[name] = self._repeat_data(record, call)
                elif isinstance(strategy, Bundle) and not isinstance(record, Draw):
                    arguments[name] = self._take_equal(strategy, record)
                else:
                    arguments[name] = self.repeat(strategy, record)
        return arguments

    def repeat(self, strategy: Strategy, record: Any) -> Argument:
        """Return this run's value for a record."""
        if not isinstance(record, Draw):
            return Argument(_own_value(record, strategy), record)
        if record.is_saved:
            return self._repeat_saved(strategy, record)
        return self._redraw(strategy, _with_present_position(record, strategy))

    def _repeat_saved(self, strategy: Strategy, saved: Draw) -> Argument:
        """Repeat a trace's draw. If its choices now give something else, its value counts."""
        is_only_value = len(sampled_from_values(strategy) or ()) == 1  # rules may have changed it
        if saved.value is NO_VALUE or is_only_value:
            drawn = self._redraw(strategy, saved)
            choices = drawn.record.choices
            if repr(choices) != repr(list(saved.choices[: len(choices)])):
                raise InvalidScript(f"{strategy!r:.80} no longer gives the saved value")
            return drawn
        with suppress(UnsatisfiedAssumption, CallNotEnabled):
            drawn = self._redraw(strategy, saved)
            if drawn.record.text == saved.text:
                return drawn
        return self.repeat(strategy, saved.value)

    def _redraw(self, strategy: Strategy, record: Draw) -> Argument:
        results = iter(record.results)

        def pick(bundle: Bundle[Any]) -> ResultId:
            result = next(results, None)
            if result is None or (result.rule, result.call_number) not in self._numbers:
                raise CallNotEnabled(f"no call has put its value into the Bundle {bundle.name}")
            return result._replace(call_number=self._numbers[result.rule, result.call_number])

        return self._draw(strategy, source_of(record.choices), pick)

    def _draw(
        self, strategy: Strategy, source: ChoiceSource, pick: Callable[[Bundle[Any]], ResultId]
    ) -> Argument:
        results: list[ResultId] = []

        def take(bundle: Bundle[Any]) -> Any:
            results.append(pick(bundle))
            return self.bundles.take(bundle, results[-1])

        data: RecordingData = data_class(RecordingData)(self._machine, source, take, self._shared)
        value = data.draw(strategy)
        is_of_run = bool(results) or (data.depends_on_run and not is_constant(value))
        copy = NO_VALUE if is_of_run else plain_copy(value)
        record = Draw(data.recorded, results, copy, describe_argument(value))
        return Argument(value, record, data.depends_on_run)

    def _take_equal(self, bundle: Bundle[Any], saved: Any) -> Argument:
        """Take the oldest equal value. Traces up to format 15 have a Bundle's value itself."""
        offered = self.bundles.offered(bundle)
        wanted = _present_choice(saved, offered.values())
        for result, value in offered.items():
            if value == wanted:
                return self.take(bundle, result)
        raise CallNotEnabled(f"the Bundle {bundle.name} lacks its value")

    def _repeat_data(self, draws: DrawnValues, call: RuleInvocation) -> Argument:
        """Repeat the draws of ``st.data()``. A changed run may go on drawing, as in a retry."""
        records = enumerate(draws, 1)
        is_as_saved = draws.strategies is None and not call.inside
        further = source_of(())

        def draw(strategy: Strategy, label: object) -> Argument:
            if strategy.is_empty:
                raise InvalidScript("there is nothing to draw")
            number, record = next(records, (0, None))
            if not number:
                if is_as_saved:
                    raise InvalidScript("the test draws more values than were recorded")
                return self.draw(strategy, further)
            drawn = self.repeat(strategy, record)
            # A choice among present objects must not return one that shrinking has removed.
            listed = None if isinstance(drawn.record, Draw) else sampled_from_values(strategy)
            if listed is not None and drawn.value not in listed:
                raise InvalidScript("a recorded value is no longer among the choices")
            if label is not None:
                verbose_report(f"Draw {number} ({label}): {drawn.value!r}")
            return drawn

        return data_argument(draw)


def _shortest_record(argument: Argument) -> Any:
    """Return a constant as its own record, unless its strategy may vary, as in ``st.data()``."""
    record = argument.record
    if isinstance(record, Draw) and not argument.depends_on_run and is_constant(record.value):
        return record.value
    return record


def _with_present_position(record: Draw, strategy: Strategy) -> Draw:
    """Update a constant's position among the listed values, which depend on the earlier steps."""
    listed = sampled_from_values(strategy)
    if listed is None or not is_constant(record.value):
        return record
    wanted = _present_choice(record.value, listed)
    if wanted not in listed:
        return record
    position = listed.index(wanted)
    return Draw((position,)) if type(listed[position]) is type(wanted) else record  # 1 == True


def _own_value(saved: Any, strategy: Strategy) -> Any:
    """Return the listed value that a saved one stands for, or else a copy of it."""
    listed = sampled_from_values(strategy) or ()
    value = _present_choice(saved, listed)
    if is_constant(value):
        return value
    return listed[listed.index(value)] if value in listed else deepcopy(value)


def _present_choice(saved: Any, choices: Collection[Any]) -> Any:
    """Return the choice that a recorded value stands for, or else that value.

    An API object is known by its kind and name, since a fix or a new release may change its fields.
    """
    if issubclass(type(saved), ApiObject) and saved not in choices:
        objects = (each for each in choices if type(each) is type(saved))
        named = [each for each in objects if key_of(each) == key_of(saved)]
        if len(named) == 1:
            return named[0]
    return original_among(saved, choices)
