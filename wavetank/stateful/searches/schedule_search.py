"""Searches the schedules of one procedure that calls ``concurrently``, fewest interruptions first.

A *schedule* is a call of the procedure with a plan of interruptions and turns. Each run lists the
switch points and the choices after its last one, and so the schedules with one more. A pause or a
cut-off gets the lengths of ``traces/interruptions.py``.

A *level* has the schedules with one number of interruptions, in every order of the clients. Those
with only switches go first. The orders can be countless, so the schedules with turns have a budget
of their own, and never crowd out those in the listed order.

Where a level has too many schedules, the lines of the user's code alternate, so that a loop or a
second client with the same code does not crowd out the rest. Nothing is drawn from Hypothesis.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import partial
from heapq import heappop, heappush
from itertools import islice
from random import Random
from typing import TYPE_CHECKING, Any

from attrs import define, evolve, frozen

from wavetank.core.algorithms.round_robin import interleave
from wavetank.core.runs.step_failures import small_steps_checked
from wavetank.core.settings.model_checks import check_model_given
from wavetank.core.traces.places import (
    ABSENCE_EVENTS,
    Injection,
    Interruption,
    When,
)
from wavetank.engine.inside_summary import Progress
from wavetank.engine.progress import show_progress
from wavetank.model.grouping import group_by
from wavetank.search.timelines.target import user_invariant_checker
from wavetank.stateful.calls.concurrency.client_log import Choice, ClientLog
from wavetank.stateful.calls.rule_log import RuleLog
from wavetank.stateful.calls.rule_places import event_name
from wavetank.stateful.execution.script_replay import rerun_script
from wavetank.stateful.execution.scripts import MachineFailure, MachineScript
from wavetank.stateful.execution.shared_steps import SharedSteps
from wavetank.stateful.options.other_configs import has_users_invariants
from wavetank.stateful.passes.schedule_summary import ScheduleCounts
from wavetank.stateful.passes.statistics import count_timeline
from wavetank.stateful.traces.interruptions import (
    interruptions_at,
    shorter_lengths,
    with_length,
    with_quick_failures,
)

if TYPE_CHECKING:
    from wavetank.stateful.base import ModelMachine

MAX_INTERRUPTIONS = 3

LEVEL_SHARES = (1.0, 1.0, 0.55, 0.12)
"""The most work for the schedules with 0 to 3 interruptions, as shares of a search's budget."""

REORDERED_BUDGET = 0.5
REORDERED_LEVEL_SHARES = (0.4, 0.7, 0.4, 0.24)
"""The further budget for the schedules with turns, and the shares of that."""

SWITCH_SHARE = 0.5
"""The part of a level's work after which the schedules with only switches wait for the others."""

FAULT_SHARE = 0.3
"""That share for the schedules with a fault, a kill or a lost reply."""

MIN_LEVEL_SHARE = 0.1
"""What a level gets even if the earlier ones have used up the budget."""

RUN_COST = 15
CALL_COST = 2
"""The work of a run, and of each call in it, as a number of etcd's small steps."""

CLUSTER_STEP_COST = 8

SHARED_PAUSE_HEAD_START = 6

MAX_RANDOM_TURNS = 50

CHILDREN_WITH_FAULT = 3
"""The schedules with a fault that are sampled from those that one run lists."""


@frozen
class Schedule:
    """The last call of a ``script``, with the injections of a ``plan``.

    - ``lines``: where each interruption is in the user's code, whichever client is there.
    - ``penalty``: the rounds that it misses, since it probably repeats another schedule.
    - ``is_shortened``: its last interruption ends before its full length.
    """

    script: MachineScript
    plan: tuple[Injection, ...] = ()
    lines: tuple[Hashable, ...] = ()
    penalty: int = 0
    is_shortened: bool = False

    @property
    def turns(self) -> int:
        """The number of times that it departs from the order of the queue."""
        return len(self.plan) - len(self.lines)

    @property
    def takes_time(self) -> bool:
        """Whether it has an interruption other than a switch."""
        return any(each.place.pause for each in self.plan)

    def then(self, injection: Injection, line: Hashable, penalty: int = 0) -> Schedule:
        """Return the schedule with one more interruption or fault."""
        plan = (*self.plan, injection)
        return Schedule(self.script, plan, (*self.lines, line), self.penalty + penalty)

    def with_turn(self, turn: Injection) -> Schedule:
        """Return the schedule with one more turn."""
        return evolve(self, plan=(*self.plan, turn))

    def with_length(self, position: int, seconds: float) -> Schedule:
        """Return the schedule in which a pause or a cut-off has another length. 0 is a switch."""
        old = self.plan[position]
        changed = with_length(old, seconds)
        if not seconds:
            changed = Injection(old.place.without_numbers(), Interruption.SWITCH)
        plan = (*self.plan[:position], changed, *self.plan[position + 1 :])
        return evolve(self, plan=plan, is_shortened=True)

    def with_last(self, injection: Injection) -> Schedule:
        """Return the schedule with another form of its last injection."""
        return evolve(self, plan=(*self.plan[:-1], injection))

    def as_script(self) -> MachineScript:
        """Return the script that plays it."""
        return self.script.with_injections(len(self.script.entries) - 1, self.plan)


@frozen
class FailedSchedule:
    """A ``schedule`` and its ``failure``."""

    schedule: Schedule
    failure: MachineFailure


class _Queue:
    """Schedules of one kind that have not been played."""

    def __init__(self) -> None:
        self._heap: list[tuple[int, float, Schedule]] = []
        self._rounds: Counter[Hashable] = Counter()
        self._added = 0
        self._random = Random(0)

    def __len__(self) -> int:
        return len(self._heap)

    def add(self, schedule: Schedule) -> None:
        """Add one. Each combination of arguments has its own rounds with the first interruption.

        Each further turn halves the rate at which schedules are played.
        """
        is_first = len(schedule.lines) <= 1
        arguments = id(schedule.script) if is_first else None
        group = arguments, schedule.lines, schedule.turns, schedule.is_shortened, schedule.penalty
        self._rounds[group] += 2**schedule.turns
        self._added += 1
        order = self._added if is_first else self._random.random()
        heappush(self._heap, (self._rounds[group] + schedule.penalty, order, schedule))

    def pop(self) -> Schedule:
        """Remove and return the most promising one."""
        return heappop(self._heap)[-1]


class _Level:
    """The schedules with one number of interruptions.

    ``queues`` has those that are left, by whether they have turns and whether they take time.
    """

    def __init__(self) -> None:
        self.queues: defaultdict[tuple[bool, bool], _Queue] = defaultdict(_Queue)
        self.progress = Progress()

    def add(self, schedule: Schedule) -> None:
        self.queues[bool(schedule.turns), schedule.takes_time].add(schedule)


@define
class _Budget:
    """The ``total`` work for some schedules, its ``shares`` by level, and the work ``spent``."""

    total: float
    shares: tuple[float, ...]
    spent: float = 0

    def limit_for(self, level: int, part: float) -> float:
        """Return what may have been spent after a part of the level that begins now."""
        left = max(self.total - self.spent, MIN_LEVEL_SHARE * self.total)
        return self.spent + part * min(self.shares[level] * self.total, left)


class _Failed(Exception):
    """Ends the search."""

    def __init__(self, failed: FailedSchedule) -> None:
        self.failed = failed


class ScheduleSearch:
    """Plays schedules on new instances like ``machine``, and adds them to ``counts``.

    ``budget`` is the work that it may do, in small steps of etcd. The built-in invariants are left
    to the random runs unless they are what the machine tests, which halves the time. The user's
    invariants also see what a cluster's controllers do after the call, as in a timeline.
    """

    def __init__(self, machine: ModelMachine[Any], budget: float) -> None:
        execution = machine._wavetank
        options = execution.options
        checker = execution.setup.start.checker
        checks_model = check_model_given(options.check_model)
        is_about_model = bool(options.defect or checks_model or options.only_invariants)
        claims = user_invariant_checker(checker, True, checks_the_model=is_about_model)
        is_cluster = execution.time.raft_schedule is None
        omits_built_ins = claims is not None and not execution.setup.defers_built_ins
        self.counts = ScheduleCounts(omits_built_ins=omits_built_ins)
        self._session = SharedSteps(claims or checker)
        self._step_cost = CLUSTER_STEP_COST if is_cluster else 1
        settles = execution.definitions.has_teardown  # the cluster converges before that
        plays_out = is_cluster and has_users_invariants(machine) and not settles
        self._rerun = partial(rerun_script, machine, plays_out=plays_out)
        self._budget = budget
        self._budgets = {
            False: _Budget(budget, LEVEL_SHARES),
            True: _Budget(REORDERED_BUDGET * budget, REORDERED_LEVEL_SHARES),
        }
        self._work = 0
        self._may_lag = False
        self._with_held_write: list[Schedule] = []
        self._random = Random(0)
        self._outcomes: set[int] = set()
        self._passed: defaultdict[int, list[Schedule]] = defaultdict(list)

    def search(
        self, scripts: Sequence[MachineScript], most: int = MAX_INTERRUPTIONS
    ) -> FailedSchedule | None:
        """Return a failure of the call with which the scripts end, with ``most`` interruptions."""
        level = _Level()
        for each in scripts:
            level.add(Schedule(each))
        try:
            for count in range(most + 1):
                level = self._play_level(level, count)
        except _Failed as found:
            return found.failed
        return None

    def try_random_order(
        self, script: MachineScript, choices: Sequence[Choice], seed: int
    ) -> FailedSchedule | None:
        """Play a script with random turns, in place of the ``choices`` that a run of it has made.

        The turns go round the tasks. One is left out if its task cannot run then.
        """
        random = Random(seed)
        tasks = sorted({name for each in choices for name in (each.chosen, *each.others)})
        order = (name for _ in choices for name in random.sample(tasks, len(tasks)))
        plan = tuple(map(Choice.turn_of, choices[:MAX_RANDOM_TURNS], order))
        try:
            self._play(Schedule(script, plan))
        except _Failed as found:
            return found.failed
        return None

    def search_with_faults(self, *, has_faults: bool) -> FailedSchedule | None:
        """Sample the schedules that have one fault, and one interruption before or after it.

        Even without faults, a follower can lag, and the write of a cut-off client can be late.
        """
        limit = self._work + FAULT_SHARE * self._budget
        plain = self._passed[0]
        interrupted = self._passed[1]
        self._random.shuffle(interrupted)
        faulty = interleave(map(self._with_fault, plain))
        fault_first = (child for each in faulty for child in self._interrupted(each))
        fault_last = (
            child
            for each in interrupted
            for child in islice(self._with_fault(each), CHILDREN_WITH_FAULT)
        )
        sources = [interleave(map(self._arrivals, self._with_held_write))]
        if has_faults or self._may_lag:
            sources.append(self._with_late_writes(interleave((fault_first, fault_last))))
        try:
            for schedule in interleave(sources):
                if self._work > limit:
                    break
                if self._play(schedule) is not None:
                    self.counts.note_fault(schedule.plan)
        except _Failed as found:
            return found.failed
        return None

    def repeat(self, schedule: Schedule) -> MachineFailure | None:
        """Play one schedule with all invariants, and return its failure."""
        return self._rerun(schedule.as_script())

    def _with_fault(self, parent: Schedule) -> Iterator[Schedule]:
        """Yield the schedule with each fault after its plan. The kinds of fault take turns."""
        log = self._play(parent, lists_places=True)
        places = log.place_list.injections() if log and log.place_list else []
        found = [each for place in places for each in place]
        self._random.shuffle(found)
        kinds = group_by(found, lambda each: event_name(each.event)).values()
        yield from (parent.then(each, ()) for each in interleave(map(iter, kinds)))

    def _with_late_writes(self, schedules: Iterable[Schedule]) -> Iterator[Schedule]:
        """Yield the schedules. After one that loses a write, yield some in which that arrives."""
        for parent in schedules:
            yield parent
            if any(e.event is Interruption.LOST_REQUEST and e.place.second for e in parent.plan):
                yield from islice(self._arrivals(parent), CHILDREN_WITH_FAULT)

    def _arrivals(self, parent: Schedule) -> Iterator[Schedule]:
        """Yield the schedule with each arrival of a write that has timed out, in a random order."""
        log = self._play(parent, lists_places=True)
        arrivals = log.place_list.late_writes() if log and log.place_list else []
        self._random.shuffle(arrivals)
        yield from (parent.then(each, ()) for each in arrivals)

    def _interrupted(self, parent: Schedule) -> list[Schedule]:
        log = self._play(parent)
        if log is None or log.clients is None:
            return []
        children = [*_with_interruption(parent, log.clients), *_with_turn(parent, log.clients)]
        return self._random.sample(children, min(len(children), CHILDREN_WITH_FAULT))

    def _play_level(self, level: _Level, count: int) -> _Level:
        """Play the schedules with ``count`` interruptions for as long as the budgets last.

        Return the next level.
        """
        following = _Level()
        stages = [
            (level.queues[has_turns, takes_time], budget, budget.limit_for(count, part))
            for takes_time, part in ((False, SWITCH_SHARE), (True, 1), (False, 1))
            for has_turns, budget in self._budgets.items()
        ]
        for queue, budget, limit in stages:
            while queue and budget.spent <= limit:
                work = self._work
                self._explore(queue.pop(), level, following)
                budget.spent += self._work - work
        level.progress.left += sum(map(len, level.queues.values()))
        self.counts.add_level(level.progress)
        return following

    def _explore(self, schedule: Schedule, level: _Level, following: _Level) -> None:
        """Play a schedule, and add those that continue it to its level and the following one."""
        log = self._play(schedule)
        if log is None or log.clients is None:
            level.progress.left += bool(schedule.plan)  # its run has not repeated itself
            return
        level.progress.played += 1
        self._passed[len(schedule.plan)].append(schedule)
        self.counts.note_run(log.clients, schedule.plan)
        if log.has_held_write and len(schedule.lines) == 1:
            self._with_held_write.append(schedule)
        if _ends_with_full_absence(schedule):
            absence = log.clients.absences[-1]
            if (quick := with_quick_failures(schedule.plan[-1], absence)) is not None:
                level.add(schedule.with_last(quick))
            for seconds in shorter_lengths(absence):
                level.add(schedule.with_length(len(schedule.plan) - 1, seconds))
        parent = evolve(schedule, penalty=schedule.penalty + self._is_repetition(schedule, log))
        for child in _with_turn(parent, log.clients):
            level.add(child)
        if len(schedule.lines) < MAX_INTERRUPTIONS:
            for child in _with_interruption(parent, log.clients):
                following.add(child)

    def _is_repetition(self, schedule: Schedule, log: RuleLog) -> bool:
        """Return whether an earlier run has had the same calls and results."""
        calls = (each for each in log.records if not each.is_interruption)
        outcome = hash((id(schedule.script), *((e.client, e.stack, e.result) for e in calls)))
        is_known = outcome in self._outcomes
        self._outcomes.add(outcome)
        return is_known

    def _play(self, schedule: Schedule, *, lists_places: bool = False) -> RuleLog | None:
        """Return the log of the call, or None if it has missed a part of its plan."""
        failure, log = self._run(schedule, lists_places=lists_places)
        if failure is not None:
            shortest = schedule
            for event in ABSENCE_EVENTS:
                shortest = self._with_shortest(event, shortest, failure, log)
            raise _Failed(FailedSchedule(shortest, self.repeat(shortest) or failure))
        self._may_lag |= log is not None and log.may_lag
        has_ended = log is not None and log.seconds is not None
        return log if log and has_ended and len(log.injected) == len(schedule.plan) else None

    def _run(
        self, schedule: Schedule, *, lists_places: bool = False
    ) -> tuple[MachineFailure | None, RuleLog | None]:
        instances: list[ModelMachine[Any]] = []

        def watch(instance: ModelMachine[Any]) -> None:
            instances.append(instance)
            if lists_places:
                instance._wavetank.calls.watch()

        show_progress(lambda: f"schedules: {self.counts.played:,}")
        script = schedule.as_script()
        steps = small_steps_checked()
        failure = self._rerun(script, self._session, on_start=watch)
        count_timeline(instances[0])
        spans = instances[0]._wavetank.spans
        log = next((each.log for each in spans if each.entry == script.entries[-1]), None)
        self._work += RUN_COST + self._step_cost * (small_steps_checked() - steps)
        self._work += CALL_COST * len(log.records) + log.library_work if log else 0
        return failure, log

    def _with_shortest(
        self, event: Interruption, schedule: Schedule, failure: MachineFailure, log: RuleLog | None
    ) -> Schedule:
        """Return the schedule with the shortest pause or cut-off that fails alike, or a switch."""
        absences = log.clients.absences_by(event) if log and log.clients else []
        positions = [n for n, each in enumerate(schedule.plan) if each.event is event]
        if not absences:
            return schedule
        first = absences[0]
        for seconds in (0, *shorter_lengths(first), first.length):
            shorter = schedule
            for position, absence in zip(positions, absences, strict=False):  # they end together
                shorter = shorter.with_length(
                    position, max(seconds - (absence.start - first.start), 0)
                )
            if shorter.plan == schedule.plan:
                break
            again, _ = self._run(shorter)
            if again is not None and again.is_like(failure):
                return shorter
        return schedule


def _ends_with_full_absence(schedule: Schedule) -> bool:
    """A second pause has the end of the first."""
    events = [each.event for each in schedule.plan]
    if not events or schedule.is_shortened:
        return False
    return events[-1] in ABSENCE_EVENTS and events.count(events[-1]) == 1


def _with_turn(parent: Schedule, clients: ClientLog) -> Iterator[Schedule]:
    """Yield the schedules with one more turn, after the plan of a run."""
    for choice in clients.choices:
        for task in choice.others:
            yield parent.with_turn(choice.turn_of(task))


def _with_interruption(parent: Schedule, clients: ClientLog) -> Iterator[Schedule]:
    """Yield the schedules with one more interruption, after the plan of a run.

    The point after a call differs from that before the next one only by the code between them. A
    pause costs more than a switch, but one that another client shares is rare.
    """
    for point in clients.points:
        is_after = point.place.when is When.AFTER
        for injection in interruptions_at(point, clients):
            if injection.event is Interruption.SWITCH:
                penalty = int(is_after)
            elif injection.event is Interruption.PAUSE and clients.pauses:
                penalty = -parent.penalty - SHARED_PAUSE_HEAD_START
            else:
                penalty = 1 + is_after
            yield parent.then(injection, (point.stack, is_after, injection.event), penalty)
