"""Plays timelines on a machine: each on a new instance, before Hypothesis's random runs.

The search runs inside a test's first generated case. A failing timeline is written into the draws
of the next case, which plays it again. The example database and ``@reproduce_failure`` therefore
hold the timeline itself, and repeat it without the search.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from math import prod
from types import NoneType
from typing import TYPE_CHECKING, Any

from hypothesis import reject, settings
from hypothesis import strategies as st
from hypothesis.errors import InvalidDefinition, UnsatisfiedAssumption
from hypothesis.stateful import Bundle

from wavetank.core.runs.run import Run
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.support.errors import BadInput
from wavetank.core.support.round_robin import interleave
from wavetank.model.interface import Action
from wavetank.search.timelines.disturbances import disturbance_rules
from wavetank.search.timelines.playback import play_timeline
from wavetank.search.timelines.search import (
    MAX_CALLS_PER_RULE,
    MAX_INITIALIZER_COMBINATIONS,
    TimelineSearch,
)
from wavetank.search.timelines.target import ArgumentIndexes, TimelineTarget
from wavetank.search.timelines.timeline import RuleChoice, Timeline
from wavetank.stateful.execution.script_replay import call_without_hypothesis, new_replay_machine
from wavetank.stateful.execution.scripts import (
    InvalidScript,
    MachineFailure,
    MachineScript,
    RuleInvocation,
    copy_containers,
    is_test_failure,
)
from wavetank.stateful.statistics import count_timeline, totals_of
from wavetank.stateful.support.overhead import exclude_from_deadline, reset_hypothesis_targets
from wavetank.stateful.support.stored_draws import DrawFunction, read_text_draws, write_text_draws
from wavetank.stateful.support.strategy_values import MAX_EXAMPLES, choose_example

if TYPE_CHECKING:
    from wavetank.stateful.machines import ClusterMachine

STEPS_PER_RULE = 70
"""The search's step limit, for each rule that the test's settings allow in all its runs."""

SHARE_WITHOUT_USER_CODE = 0.125
"""The share of that limit for a machine that checks only the built-in invariants of the model."""

FAILING_TIMELINE_ATTEMPTS = 3
"""Number of cases that are given a failing timeline, because Hypothesis may abandon one."""

_KEY_BYTES = 8
_ABANDON_SENTINEL = object()


class _ArgumentPicker(st.DataObject):
    """Chooses a call's arguments, and stands in for its ``st.data()``, by the indexes ``picks``."""

    def __init__(self, picks: ArgumentIndexes) -> None:
        self._picks = picks
        self._widths: list[int] = []

    def __repr__(self) -> str:
        return "data(...)"

    def draw(self, strategy: st.SearchStrategy[Any], label: Any = None) -> Any:
        return copy_containers(choose_example(strategy, self.choose))

    def choose(self, values: Sequence[Any]) -> Any:
        """Return the next pick among the values."""
        position = len(self._widths)
        self._widths.append(len(values))
        index = self._picks[position] if position < len(self._picks) else 0
        if index >= len(values):
            raise InvalidScript("there is no such value")
        return values[index]

    def is_sample(self, limit: int) -> bool:
        """Return whether ``limit`` calls leave out some of the values or their combinations."""
        return prod(self._widths) > limit or max(self._widths, default=0) >= MAX_EXAMPLES

    def others(self) -> list[ArgumentIndexes]:
        """Return the picks that differ from these in one of the choices that they left open."""

        def vary(position: int) -> Iterator[ArgumentIndexes]:
            first = (*self._picks, *(0,) * (position - len(self._picks)))
            return ((*first, index) for index in range(1, self._widths[position]))

        return list(interleave(map(vary, range(len(self._picks), len(self._widths)))))


class MachineTimelineTarget(TimelineTarget):
    """A new instance of a machine, with its own rules and invariants."""

    def __init__(self, machine: ClusterMachine[Any], known: StepCache) -> None:
        self._machine, self.schedule = machine, machine._fair_schedule
        self._bundles: dict[str, list[Any]] = {}
        self._claims, self.rules = machine._setup.claims, disturbance_rules(machine._setup.start)
        machine.known = known

    @property
    def run(self) -> Run[Any]:
        return self._machine.current_run

    def take(self, action: Action) -> None:
        self._machine._advance(action, as_is=True)

    def begin(self, picks: ArgumentIndexes) -> Sequence[ArgumentIndexes]:
        machine, picker = self._machine, _ArgumentPicker(picks)
        machine._begin_script()
        machine._check_own_invariants()
        try:
            for name in sorted(machine._definitions.initializers):
                self._call(name, picker)
        except (UnsatisfiedAssumption, InvalidScript):
            self.is_abandoned = True
        return picker.others()

    def rule_choices(self) -> Sequence[RuleChoice]:
        machine = self._machine
        return [
            RuleChoice(name)
            for name, rule in machine._definitions.rules.items()
            if name not in machine._definitions.initializers
            and all(self._bundles.get(s.name) for s in rule.arguments.values() if _is_bundle(s))
            and all(condition(machine) for condition in rule.preconditions)
        ]

    def call(self, choice: RuleChoice) -> Sequence[RuleChoice] | None:
        if RuleChoice(choice.rule) not in self.rule_choices():
            return None
        picker, before = _ArgumentPicker(choice.picks), self._snapshot()
        try:
            self._call(choice.rule, picker)
            self.is_abandoned = _is_same_snapshot(before, self._snapshot())
        except (UnsatisfiedAssumption, InvalidScript):
            self.is_abandoned = True
        return [RuleChoice(choice.rule, picks) for picks in picker.others()]

    def waits_until(self) -> int:
        return max(super().waits_until(), self._machine._own_invariants.last_deadline())

    def finish(self, is_single: bool) -> None:
        if is_single or self._machine._checks_the_end():
            with suppress(UnsatisfiedAssumption):  # longer timelines may satisfy it
                self._machine._end()

    def _snapshot(self) -> list[Any]:
        """Return what a rule can change: the run, the bundles and the user's attributes."""
        machine = self._machine
        own = {k: v for k, v in vars(machine).items() if k not in machine._built_in_attributes}
        return [
            len(machine.current_run.actions),
            copy_containers(self._bundles),
            copy_containers(own),
        ]

    def _call(self, name: str, picker: _ArgumentPicker) -> None:
        arguments = {}
        for argument, strategy in self._machine._definitions.rules[name].arguments.items():
            if _is_bundle(strategy):
                arguments[argument] = picker.choose(self._bundles.get(strategy.name, [])[::-1])
            else:
                is_data = type(strategy) is type(st.data())
                arguments[argument] = picker if is_data else picker.draw(strategy)
        machine = self._machine
        call_without_hypothesis(machine, *RuleInvocation.record(name, arguments), self._bundles)
        is_initializer = name in machine._definitions.initializers
        if picker.is_sample(MAX_INITIALIZER_COMBINATIONS if is_initializer else MAX_CALLS_PER_RULE):
            totals_of(type(machine), machine._setup).sampled.add(name)


def _is_same_snapshot(before: Any, after: Any) -> bool:
    """Return whether two snapshots are certainly equal. Other objects may have changed in place."""
    if type(before) is not type(after):
        return False
    if type(before) is dict:
        before, after = list(before.items()), list(after.items())
    if type(before) in (list, tuple):
        return len(before) == len(after) and all(map(_is_same_snapshot, before, after))
    return type(before) in (int, str, bool, float, set, frozenset, NoneType) and before == after


def _is_bundle(strategy: object) -> bool:
    return isinstance(strategy, Bundle) and not getattr(strategy, "_transformations", ())


class MachineTimelineSearch:
    """The systematic search of one test."""

    def __init__(self) -> None:
        self._plans: dict[bytes, object] = {}
        self._failing: list[str] = []
        self._found: MachineFailure | None = None
        self._bad_input: Exception | None = None
        self._has_searched = False

    def failure_for_case(
        self, machine: ClusterMachine[Any], draw: DrawFunction
    ) -> MachineFailure | None:
        """Make a test case's first draws. Return the failure of the timeline that they hold.

        Hypothesis requires equal draws to have equal effects, so each key keeps its first plan.
        """
        key = draw(st.binary(min_size=_KEY_BYTES, max_size=_KEY_BYTES))
        if key not in self._plans:
            self._plans[key] = self._plan(machine, key)
        plan = self._plans[key]
        if plan is _ABANDON_SENTINEL:
            reject()
        if isinstance(plan, str):
            write_text_draws(draw, plan)
        text = plan if isinstance(plan, str) else read_text_draws(draw)
        timeline = None if text is None else Timeline.from_json(machine.current_run.model, text)
        if timeline is None:
            return None
        with exclude_from_deadline():
            failure = _run_on_new_instance(
                machine, StepCache(), lambda subject: play_timeline(subject, timeline)
            )
        if failure is None and text is plan and self._bad_input is not None:
            raise self._bad_input  # from a precondition, which only the search evaluates there
        return failure or (self._found if text is plan else None)  # the user's code may be flaky

    def _plan(self, machine: ClusterMachine[Any], key: bytes) -> object:
        """Search, unless this may be a stored case. Return the text of a failing timeline.

        The first generated case has the key zero. It cannot hold a timeline, because its replay in
        another process would search again before reading it.
        """
        if not self._has_searched and (self._plans or not any(key)):
            self._has_searched = True
            with exclude_from_deadline():
                self._search(machine)
        if self._failing and not any(key):
            return _ABANDON_SENTINEL
        return self._failing.pop() if self._failing else None

    def _search(self, machine: ClusterMachine[Any]) -> None:
        rules = settings().max_examples * settings().stateful_step_count
        share = 1.0 if machine._tests_own_code() else SHARE_WITHOUT_USER_CODE
        search = TimelineSearch(int(share * STEPS_PER_RULE * rules), machine.max_disturbances)
        for task in search:
            try:
                self._found = _run_on_new_instance(machine, search.known, task, is_counted=True)
                if self._found is None:
                    continue
            except (BadInput, InvalidDefinition) as error:
                self._bad_input = error  # the next case plays the timeline, and raises it again
            self._failing = [
                search.timeline.to_json(machine.current_run.model)
            ] * FAILING_TIMELINE_ATTEMPTS
            return
        totals = totals_of(type(machine), machine._setup)
        totals.timelines = search.coverage()
        totals.unplayed = [name for name, count in totals.calls.items() if not count]


def _run_on_new_instance(
    original: ClusterMachine[Any],
    known: StepCache,
    task: Callable[[TimelineTarget], None],
    is_counted: bool = False,
) -> MachineFailure | None:
    """Run a task on a new instance of the machine, and return its failure."""
    machine = new_replay_machine(original, MachineScript((), fair_time=original._fair_time))
    try:
        with suppress(UnsatisfiedAssumption, InvalidScript):
            task(MachineTimelineTarget(machine, known))
    except BaseException as error:
        if not is_test_failure(error):
            raise
        return machine._failure(error)
    finally:
        if not machine._has_torn_down:
            machine._clean_up()
        reset_hypothesis_targets()
        if is_counted:
            count_timeline(machine)
    return None
