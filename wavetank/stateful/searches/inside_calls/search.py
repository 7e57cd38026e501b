"""Offers the plans inside a test's calls to the engine, in several parts that take turns.

The *core* has the undisturbed calls, each single interruption in the listed order, the injections
for each line and role, their late writes, and the delays. While they are cheap, it also has the
other orders and single injections. All other plans are samples, which go on until the engine's
budget ends. Nothing is drawn from Hypothesis.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any

from attrs import define, evolve, field
from hypothesis import settings

from wavetank.engine.turns import HEAD_START, Engine, Offer, Played, Search
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.calls.shown_calls import shown_calls
from wavetank.stateful.context.case_failures import CaseFailure, SearchFailure
from wavetank.stateful.context.current_test import running
from wavetank.stateful.context.machine_test import MachineTest
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript
from wavetank.stateful.searches.inside_calls.children import (
    children,
    needs_places,
    next_random_order,
)
from wavetank.stateful.searches.inside_calls.counting import count_listed, count_passed
from wavetank.stateful.searches.inside_calls.plan_queue import PlanQueue
from wavetank.stateful.searches.inside_calls.plans import Call, Injections, Part, Plan
from wavetank.stateful.searches.inside_calls.player import Player, replay
from wavetank.stateful.searches.inside_calls.starts import Batches, Starts, key_of_script
from wavetank.stateful.searches.inside_calls.stored_plans import case_of

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

CORE_WORK = 40_000
"""The work for one rule in each part of the core, after which its other plans become samples.

A higher ``max_examples`` raises it.
"""

OPTIONAL_SHARE = 0.2
"""The part of that after which other orders, and other targets and moments, become samples."""

CORE_SHARE = 3
"""The core has to finish anyway, and its failures have the fewest injections."""

BUDGET_OF_CASE = 1_000
BUDGET_OF_FIRST_CASE = 30_000
"""Without the runner, the work for the samples of a test case, and of one with new clients."""

_BEYOND_CORE = {
    Part.FEWEST_INTERRUPTIONS: Part.FURTHER_SCHEDULES,
    Part.KEY_INJECTIONS: Part.OTHER_INJECTIONS,
}

Offers = Iterator[Offer[SearchFailure] | None]


class _InsideSearch:
    """The plans of one test. ``scale`` is its ``max_examples``, relative to the default."""

    def __init__(self, test: MachineTest, scale: float) -> None:
        self._test = test
        self._core_work = scale * CORE_WORK
        self._starts = Starts(test)
        self._player = Player()
        self._random = Random(0)
        self._waiting: deque[Batches] = deque()
        self._drawn: list[Batches] = []
        self._queues: defaultdict[Part, PlanQueue] = defaultdict(PlanQueue)
        self._spent: Counter[tuple[Part, str]] = Counter()
        self._offered: set[Hashable] = set()
        self._outcomes: set[int] = set()
        self._made_rules: set[str] = set()
        self._postponed: SearchFailure | None = None

    def add_initial_state(self) -> None:
        """Search the calls that are possible there."""
        self._waiting.append(self._starts.in_initial_state())

    def add_random_run(self, machine: ModelMachine[Any]) -> None:
        """Search the new calls of a run that has passed, after the core of the earlier ones."""
        self._starts.require_repeatable(machine, self._made_rules)
        self._drawn.append(self._starts.of_random_run(machine))

    def drop_plans(self) -> None:
        """Leave the listed plans unplayed."""
        self._queues.clear()

    def searches(self) -> list[Search[SearchFailure]]:
        """Return one for each part. None of them ends, since a random run can add plans.

        The core comes first, because it hands plans on to the others when it is asked for an offer.
        """
        return [
            Search(part.value, self._offers(part), CORE_SHARE)
            if part in _BEYOND_CORE
            else Search(part.value, self._offers(part), begins_after=HEAD_START)
            for part in Part
        ]

    # The offers.

    def _offers(self, part: Part) -> Offers:
        queue = self._queues[part]
        while True:
            if part is Part.FEWEST_INTERRUPTIONS and not queue:
                yield from self._begin_next_calls()
            elif not queue:
                yield None
            elif offer := self._offer(queue.pop()):
                yield offer

    def _begin_next_calls(self) -> Offers:
        has_ended_timelines = self._test.random_runs.is_released
        if self._postponed and has_ended_timelines:
            yield Offer(partial(Played, self._postponed), is_core=True)
        if self._drawn and has_ended_timelines:  # they decide which calls are left to this search
            self._waiting += self._drawn
            self._drawn.clear()
        if not self._waiting:
            yield None
        elif (calls := next(self._waiting[0], None)) is None:
            self._waiting.popleft()
        else:
            self._begin(calls)

    def _offer(self, plan: Plan) -> Offer[SearchFailure] | None:
        if plan.part in _BEYOND_CORE and not self._is_within_core(plan):
            beyond = _BEYOND_CORE[plan.part]
            self._queues[beyond].add(evolve(plan, part=beyond, alternatives=()))
            return None
        schedules = plan.call.schedules
        has_all_orders = schedules is not None and not schedules.counts.levels[0].left
        if plan.key in self._offered or (plan.shuffles and has_all_orders):
            return None
        self._offered.add(plan.key)
        # The small budget of a test case would often end with the run that lists its places.
        only_lists = plan.part is Part.DRAWN_CALLS and not plan.injections
        is_core = plan.part in _BEYOND_CORE or (only_lists and not self._test.has_runner)
        return Offer(partial(self._play, plan), is_core, plan.key)

    def _is_within_core(self, plan: Plan) -> bool:
        rule = plan.call.rule
        lacks_clients = rule in self._made_rules and rule not in self._test.totals.calls.schedules
        if lacks_clients and plan.call.injections is Injections.NONE and plan.call.drawn is None:
            return False  # its other arguments will probably only repeat timelines
        limit = self._core_work * (OPTIONAL_SHARE if plan.is_optional else 1)
        return self._spent[plan.part, rule] < limit

    def _begin(self, calls: Iterable[Call]) -> None:
        for call in calls:
            is_core = call.schedules is not None or call.injections is Injections.CORE
            self._add(Plan(call, Part.FEWEST_INTERRUPTIONS if is_core else Part.DRAWN_CALLS))

    def _add(self, plan: Plan) -> None:
        count_listed(self._test.totals.calls, plan)
        self._queues[plan.part].add(plan)

    # Their runs.

    def _play(self, plan: Plan) -> Played[SearchFailure]:
        with running(self._counting_test(plan.call)):
            failure, log, work = self._player.play(plan, lists_places=needs_places(plan))
        self._queues[plan.part].charge(plan, work)
        if plan.part in _BEYOND_CORE:
            self._spent[plan.part, plan.call.rule] += round(work)
        if failure is not None:
            return Played(self._failure_of(plan, failure, log), work)

        # Faults in two seconds of a lease show the same calls, although only one may be harmful.
        tries_moment = plan.covers is not None and plan.call.injections is Injections.CORE
        shown = None if tries_moment else shown_calls(log or RuleLog())
        if log is not None and (log.seconds is None or len(log.injected) < len(plan.injections)):
            log = None
        count_passed(self._test.totals.calls, plan, log)
        if plan.shuffles:
            self._add(next_random_order(plan, self._random))
        elif log is not None:
            self._made_rules.add(plan.call.rule)
            is_repetition = self._is_repetition(plan, log)
            for child in children(plan, log, self._random, is_repetition=is_repetition):
                self._add(child)
        elif not plan.injections:
            self._begin(self._starts.as_drawn(plan.call))
        return Played(None, work, shown)

    def _counting_test(self, call: Call) -> MachineTest:
        """What depends on the seed is counted apart, until the repeatable totals are copied."""
        is_copied = self._test.totals.repeatable is not None
        return self._test if is_copied else call.machine._wavetank_test

    def _is_repetition(self, plan: Plan, log: RuleLog) -> bool:
        calls = (each for each in log.records if not each.is_interruption)
        outcome = hash((plan.call.key, *((e.client, e.stack, e.result) for e in calls)))
        is_known = outcome in self._outcomes
        self._outcomes.add(outcome)
        return is_known

    def _failure_of(
        self, plan: Plan, failure: MachineFailure, log: RuleLog | None
    ) -> SearchFailure | None:
        """Return it, unless a timeline may have it too. That one's report has margins."""
        shortest = plan if log is None else self._player.with_shortest_absences(plan, failure, log)
        run = CaseFailure(plan.call.machine, replay(shortest) or failure)
        found = SearchFailure.of_run(run, case_of(shortest))
        has_clients = log is not None and log.clients is not None
        if has_clients or plan.call.injections is not Injections.NONE:
            return found
        self._postponed = self._postponed or found
        return None


@define
class _SearchOfTest:
    """The present ``search``, and without the runner the ``failures`` after each test case."""

    search: _InsideSearch | None = None
    failures: dict[Hashable, MachineFailure] = field(factory=dict)


def inside_call_searches(test: MachineTest, wanted: settings) -> Sequence[Search[SearchFailure]]:
    """Begin a test's search, which later also gets the calls of its random runs."""
    search = _InsideSearch(test, max(wanted.max_examples / test.options.default_examples, 1))
    search.add_initial_state()
    test.state_of(_SearchOfTest).search = search
    return search.searches()


def failure_after_run(machine: ModelMachine[Any]) -> MachineFailure | None:
    """Queue the calls of a random run that has passed. Without the runner, search them now.

    A failure then recurs when Hypothesis repeats its test case.
    """
    execution = machine._wavetank
    test = machine._wavetank_test
    own = test.state_of(_SearchOfTest)
    if not any(span.log is not None and span.log.records for span in execution.spans):
        return None
    if test.has_runner:
        if own.search is not None:
            own.search.add_random_run(machine)
        return None

    entries = tuple(span.entry for span in execution.spans)
    key = key_of_script(MachineScript(entries))
    if key not in own.failures:
        own.search = own.search or _InsideSearch(test, 1)
        own.search.drop_plans()
        test.random_runs.release()
        own.search.add_random_run(machine)
        searched = test.totals.calls.schedules
        procedures = execution.calls.procedures
        has_new_clients = any(log.clients and rule not in searched for rule, log in procedures)
        engine = Engine(BUDGET_OF_FIRST_CASE if has_new_clients else BUDGET_OF_CASE)
        if failure := engine.play(own.search.searches()):
            own.failures[key] = failure.runs[0].found
    return own.failures.get(key)
