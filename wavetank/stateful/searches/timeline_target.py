"""A machine instance as the target of a timeline: it takes the steps, and calls the own rules."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import suppress
from math import prod
from typing import TYPE_CHECKING, Any

from hypothesis import strategies as st
from hypothesis.errors import UnsatisfiedAssumption
from hypothesis.stateful import Bundle

from wavetank.core.algorithms.round_robin import interleave
from wavetank.core.runs.fair_schedule import StepOrder
from wavetank.core.runs.run import Run
from wavetank.core.runs.step_cache import StepCache
from wavetank.core.traces.places import Injection
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Action
from wavetank.model.semantic_types import ObjectKey
from wavetank.search.timelines.disturbances import disturbance_rules
from wavetank.search.timelines.inside_rules import CallPlaces
from wavetank.search.timelines.search import MAX_CALLS_PER_RULE, MAX_INITIALIZER_COMBINATIONS
from wavetank.search.timelines.target import ArgumentIndexes, TimelineTarget, has_liveness_claims
from wavetank.search.timelines.timeline import RuleChoice
from wavetank.stateful.calls.failure_kinds import InvalidScript
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.calls.rule_places import singles_after_function
from wavetank.stateful.calls.shown_calls import shown_calls
from wavetank.stateful.claims.claims import instance_claims
from wavetank.stateful.claims.request_claims import services_of_claims
from wavetank.stateful.conditions import holds
from wavetank.stateful.execution.claim_state import ClaimState
from wavetank.stateful.execution.direct_calls import call_without_hypothesis
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.execution.recovery import end_run
from wavetank.stateful.execution.run_arguments import Argument, data_argument
from wavetank.stateful.execution.scripts import RuleInvocation
from wavetank.stateful.hypothesis_api.strategy_values import MAX_EXAMPLES, example_records
from wavetank.stateful.options.assumptions import searches_model_too
from wavetank.stateful.options.definitions import MachineDefinitions
from wavetank.stateful.options.machine_options import MachineOptions
from wavetank.stateful.passes.statistics import totals_of_run
from wavetank.stateful.user_code.machine_attributes import users_attributes
from wavetank.stateful.user_code.snapshots import copy_containers, is_same_snapshot

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine


class _ArgumentPicker:
    """Chooses a call's arguments, and the values that it draws from ``st.data()``.

    ``picks`` has an index for each choice in turn. With ``(2,)``, the first argument gets its third
    example, and every later choice is left open, and gets its first.
    """

    def __init__(self, picks: ArgumentIndexes) -> None:
        self._picks = picks
        self._widths: list[int] = []  # the number of values at each choice so far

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
            zeros = (0,) * (position - len(self._picks))
            return ((*self._picks, *zeros, index) for index in range(1, self._widths[position]))

        return list(interleave(map(vary, range(len(self._picks), len(self._widths)))))


def judges_every_end(run: Run[Any], own: MachineDefinitions, options: MachineOptions) -> bool:
    """Return whether each timeline has a recovery phase, which then tests the user's code."""
    has_checks = has_liveness_claims(run.checker) or own.has_teardown
    return has_checks or options.defect is not None


def checks_only_procedures(execution: Execution[Any]) -> bool:
    """Return whether the user's rules are procedures, and nothing else of the user's can fail."""
    own = execution.definitions
    setup = execution.setup
    if not own.rule_options or not all(each.is_procedure for each in own.rule_options.values()):
        return False
    if setup.claims is None or setup.claims.invariants:  # None: the built-in ones are the test
        return False
    has_claims = (own.invariants and not own.is_function) or any(instance_claims(execution.machine))
    if has_claims or searches_model_too(setup):
        return False
    return not judges_every_end(execution.run, own, execution.options)


class MachineTimelineTarget(TimelineTarget):
    """A new instance of a machine, with its own rules and invariants.

    ``skipped_actions`` is the length of the timeline after the explored state in which it ended.
    """

    def __init__(self, machine: ModelMachine[Any], known: StepCache) -> None:
        self._machine = machine
        self._execution = execution = machine._wavetank
        self._definitions = execution.definitions
        self._arguments = execution.arguments
        self._setup = execution.setup
        self._script = execution.script
        self._calls = execution.calls
        self._time = execution.time
        self._own_invariants = execution.own_invariants
        self._last_choice: RuleChoice | None = None
        self._spans_before_last_call = 0
        self.skipped_actions = 0
        self._claims = self._setup.claims
        is_function = self._definitions.is_function  # its one call is the whole run
        self.rules = () if is_function else disturbance_rules(self._setup.start)
        self.schedule = self._time.schedule
        execution.share_steps(known)
        self.checks_only_calls = checks_only_procedures(execution)

    @property
    def run(self) -> Run[Any]:
        return self._execution.run

    @property
    def library_work(self) -> int:
        return sum(log.library_work for log in self._script.logs)

    def shown_in_calls(self) -> frozenset[Hashable]:
        return frozenset().union(*map(shown_calls, self._script.logs))

    def plan_order(self, order: StepOrder) -> None:
        self._time.plan_order(order)

    def is_decided(self) -> bool:
        return self.checks_only_calls and self._definitions.rule_options.keys() <= self._calls.rules

    def take(self, action: Action) -> None:
        self._execution.advance(action, as_is=True)

    def begin(self, picks: ArgumentIndexes) -> Sequence[ArgumentIndexes]:
        picker = _ArgumentPicker(picks)
        self._execution.begin_script()
        self._execution.check_invariants()
        try:
            for name in sorted(self._definitions.initializers):
                self._call(name, picker)
        except UnsatisfiedAssumption, InvalidScript:
            self.is_abandoned = True
        return picker.others()

    def rule_choices(self) -> Sequence[RuleChoice]:
        return [RuleChoice(name) for name in self._definitions.rules if self._may_call(name)]

    def _may_call(self, name: str) -> bool:
        """Return whether a rule's bundles have values, and its preconditions hold."""
        if name in self._definitions.initializers:
            return False
        rule = self._definitions.rules[name]
        if not all(self._arguments.bundles.drawable(each) for each in rule.bundles):
            return False
        return all(holds(self._machine, each, self._machine) for each in rule.preconditions)

    def call(self, choice: RuleChoice) -> Sequence[RuleChoice] | None:
        if RuleChoice(choice.rule) not in self.rule_choices():
            return None
        picker = _ArgumentPicker(choice.picks)
        before = self._snapshot()
        self._last_choice = choice
        self._spans_before_last_call = len(self._script.spans)
        try:
            with self._calls.last_watched_call():
                self._call(choice.rule, picker, choice.inside)
            self.is_abandoned = is_same_snapshot(before, self._snapshot())
        except UnsatisfiedAssumption, InvalidScript:
            self.is_abandoned = True
        if not choice.inside:
            others = [RuleChoice(choice.rule, picks) for picks in picker.others()]
            return [*others, *map(choice.with_injection, self._singles_after_function(choice))]
        if log := self._log_of_last_call():
            self.has_missed_injection |= len(log.injected) < len(choice.inside)
        return []

    def _singles_after_function(self, choice: RuleChoice) -> list[Injection]:
        options = self._definitions.rule_options[choice.rule]
        log = self._log_of_last_call()
        return [] if log is None else singles_after_function(self._execution, options, log)

    def watch_next_call(self, on_last_injection: Callable[[], None]) -> None:
        self._calls.watch(on_last_injection)

    def _log_of_last_call(self) -> RuleLog | None:
        # The call has no span if an argument had no value. The steps of invariants add others.
        spans = self._script.spans[self._spans_before_last_call :]
        return spans[0].log if spans else None

    def places_of_last_call(self) -> CallPlaces | None:
        return self._list_places(only_repairs=False)

    def repairs_of_last_call(self) -> CallPlaces | None:
        return self._list_places(only_repairs=True)

    def _list_places(self, *, only_repairs: bool) -> CallPlaces | None:
        choice = self._last_choice
        assert choice is not None
        log = self._log_of_last_call()
        if log is None or log.place_list is None:
            return None
        groups = [] if only_repairs else log.place_list.groups(choice.rule)
        groups = [each for each in groups if not log.place_list.is_single(each.place)]
        return CallPlaces(
            tuple(log.calls),
            groups,
            log.place_list.repairs(),
            self._definitions.rule_options[choice.rule].is_procedure,
            log.has_failed_call,
            choice,
            log.place_list.delays(),
            log.place_list.late_writes(),
        )

    def select(self, actions: list[Action]) -> list[Action]:
        select = self._setup.select
        return actions if select is None else select(actions)

    def claimed_services(self) -> set[ObjectKey]:
        checks = self._machine._wavetank_test.checks
        return services_of_claims(checks.values(), control_plane_of(self.run.state))

    @property
    def _claim_state(self) -> ClaimState:
        return self._execution.test.state_of(ClaimState, self._machine)

    def view_of_claims(self) -> Hashable | None:
        return self._claim_state.view(self._execution)

    def has_symmetric_claims(self) -> bool:
        remembers_nothing = self.view_of_claims() == frozenset()
        if not remembers_nothing or type(self.run.state) is not ControlPlane:
            return False
        return self._claim_state.is_symmetric

    def count_skipped(self, actions: int) -> None:
        self.skipped_actions = actions

    def may_be_disturbed(self) -> bool:
        state = self.run.state
        may_operate = control_plane_of(state).user_operations_left > 0
        rows = (row for row in self.rules if row.fault or may_operate)
        return bool(self._definitions.rules) or any(row.allowed(state) for row in rows)

    def waits_until(self) -> int:
        return max(super().waits_until(), self._own_invariants.last_deadline())

    def open_deadlines(self) -> dict[str, int]:
        return super().open_deadlines() | self._own_invariants.open_deadlines()

    def finish(self, is_single: bool) -> None:
        # A check of the end must see the same recovery as when its script is replayed.
        checks_the_end = judges_every_end(self.run, self._definitions, self._execution.options)
        if checks_the_end or is_single:
            with suppress(UnsatisfiedAssumption):  # longer timelines may satisfy it
                end_run(self._execution, has_played_out=not checks_the_end)

    def _snapshot(self) -> list[Any]:
        """Return what a rule can change: the run, the bundles and the user's attributes."""
        own = users_attributes(self._machine)
        bundles = self._arguments.bundles.snapshot()
        return [len(self.run.actions), bundles, copy_containers(own)]

    def _call(self, name: str, picker: _ArgumentPicker, inside: tuple[Injection, ...] = ()) -> None:
        strategies = self._definitions.rules[name].arguments
        arguments = {key: self._pick(picker, each) for key, each in strategies.items()}
        call_without_hypothesis(self._machine, RuleInvocation(name, {}, inside), arguments)
        is_initializer = name in self._definitions.initializers
        if picker.is_sample(MAX_INITIALIZER_COMBINATIONS if is_initializer else MAX_CALLS_PER_RULE):
            totals_of_run(self._execution).user_code.add_sampled(name)

    def _pick(self, picker: _ArgumentPicker, strategy: st.SearchStrategy[Any]) -> Argument:
        arguments = self._arguments
        if isinstance(strategy, Bundle):
            return arguments.take(strategy, picker.choose(arguments.bundles.drawable(strategy)))
        if type(strategy) is type(st.data()):
            return data_argument(lambda drawn, label: self._pick(picker, drawn))
        return arguments.repeat(strategy, picker.choose(example_records(strategy)))
