"""The tasks of a search of timelines, and the order in which it visits them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator
from heapq import heappop, heappush
from math import inf
from random import Random
from typing import NamedTuple, TypeAlias

from attrs import define, field

from wavetank.search.timelines.injection_points import InjectionPriority
from wavetank.search.timelines.inside_rules import InjectionGroup, Tier
from wavetank.search.timelines.timeline import Disturbance, RuleChoice, Timeline
from wavetank.search.timelines.visits import SearchStage, Slot, Visit

KEY_INJECTIONS = SearchStage.INSIDE - 0.5
"""The position among the stages of the injections that cover each line and each role."""

_DELAYS_POSITION = SearchStage.INSIDE + 0.5

MAIN_PAIRS = SearchStage.VARIATIONS - 0.5
"""The position among the stages of the pairs at the main places, if they are played early."""

Priority: TypeAlias = tuple[float, ...]
"""A position among the stages, and then the order within that position. The lowest is first."""


@define(eq=False)
class Task:
    """A ``timeline`` to play, or one of its slots with the ``choices`` of disturbance there.

    - ``cached_steps``: the most small steps of its prefix that count as cached.
    - ``choices``: None until a visit has listed them.
    - ``group``: if given, the only choice is a call, which gets each of these injections.
    - ``calls``: by rule, the further combinations of arguments that its visits have revealed.
    - ``number``: identifies it within its search, and seeds its shuffles. The queue sets it.
    """

    stage: SearchStage
    timeline: Timeline
    slot: Slot | None = None
    cached_steps: float = inf
    choices: list[Disturbance] | None = None
    group: InjectionGroup | None = None
    calls: Counter[str] = field(factory=Counter)
    visits: int = 0
    number: int = 0

    @property
    def left(self) -> int:
        """The number of listed disturbances that have not been tried."""
        listed = self.group.events if self.group else self.choices
        return len(listed or ()) - self.visits

    @property
    def ordered_group(self) -> InjectionGroup | None:
        """Its group, if that has the first injections of a rule. Others are sampled at random."""
        return self.group if self.slot and self.slot.rank is InjectionPriority.MAIN else None

    @property
    def shape(self) -> Hashable:
        """What slots with a similar number of disturbances have in common."""
        assert self.slot is not None
        slot = self.slot
        return self.stage, slot.actor is None, slot.point.small_steps is None, slot.job is None

    def visit(self, ahead: int = 0) -> Visit:
        """Return its next visit, or the one that many after it."""
        index = self.visits + ahead
        disturbance: Disturbance | None = None
        if self.choices and self.group:
            call = self.choices[0]
            assert isinstance(call, RuleChoice)
            disturbance = call.with_injection(self.group.injection(index))
        elif self.choices:
            disturbance = self.choices[index]
        return Visit((self.number, index), self.stage, self.timeline, self.slot, disturbance)


class QueueEntry(NamedTuple):
    """A ``task`` in the queue. Of two with one ``priority``, the lower ``serial`` is first."""

    priority: Priority
    serial: int
    task: Task

    @property
    def position(self) -> float:
        """Its stage, or a position between two stages such as ``MAIN_PAIRS``."""
        return self.priority[0]


class TaskQueue:
    """The heap of ``waiting`` tasks, and those that were ``skipped`` at their stage's limit.

    Without ``random``, each task has its own random numbers.
    """

    def __init__(self, random: Random | None, *, has_early_pairs: bool) -> None:
        self.waiting: list[QueueEntry] = []
        self.skipped: list[QueueEntry] = []
        self._random = random
        self._has_early_pairs = has_early_pairs
        self._serial = 0
        self._delayed = 0

    def first(self) -> QueueEntry | None:
        """Return the next entry, and leave it in the queue."""
        return self.waiting[0] if self.waiting else None

    def pop(self) -> Task:
        """Remove the next task, and return it."""
        return heappop(self.waiting).task

    def skip_first(self) -> None:
        """Set the next task aside, until :meth:`restore_skipped`."""
        self.skipped.append(heappop(self.waiting))

    def restore_skipped(self) -> None:
        """Let the skipped tasks wait again."""
        while self.skipped:
            heappush(self.waiting, self.skipped.pop())

    def add_timeline(self, task: Task, rank: InjectionPriority, order: int) -> None:
        """Add a task without a slot. It is played where a slot gets its visit number ``order``."""
        task.number = self._serial
        self._push((task.stage, rank, order), task)

    def add_slot(self, task: Task) -> None:
        """Add a task with a slot."""
        task.number = self._serial
        self._push(self._priority(task, 0), task)

    def add_delayed(self, timeline: Timeline) -> None:
        """Add a timeline with delays. Its number is negative, so other samples stay the same."""
        self._delayed += 1
        task = Task(SearchStage.DELAYS, timeline, cached_steps=0, number=-self._delayed)
        heappush(self.waiting, QueueEntry((_DELAYS_POSITION, self._delayed), task.number, task))

    def put_back(self, task: Task) -> None:
        """Let a slot wait for its next visit."""
        priority = self._priority(task, task.visits)
        if task.stage is SearchStage.PAIRS:
            # It takes no new serial, so the early pairs do not change the samples of later tasks.
            heappush(self.waiting, QueueEntry(priority, task.number, task))
        else:
            self._push(priority, task)

    def upcoming(self) -> Iterator[tuple[QueueEntry, int]]:
        """Yield the visits in their likely order, each with the number of its task's earlier ones.

        This walks the heap from its root, without changing it.
        """
        frontier = [(self.waiting[0], 0, 0)]
        while frontier:
            entry, index, ahead = heappop(frontier)
            yield entry, ahead
            if not ahead:
                for child in (2 * index + 1, 2 * index + 2):
                    if child < len(self.waiting):
                        heappush(frontier, (self.waiting[child], child, 0))
            task = entry.task
            if ahead + 1 < task.left:
                priority = self._priority(task, task.visits + ahead + 1)
                again = QueueEntry(priority, entry.serial + self._serial, task)
                heappush(frontier, (again, index, ahead + 1))

    def _push(self, priority: Priority, task: Task) -> None:
        self._serial += 1
        heappush(self.waiting, QueueEntry(priority, self._serial, task))

    def _priority(self, task: Task, visits: int) -> Priority:
        """Within a stage and rank, the least visited slots come first."""
        slot = task.slot
        assert slot is not None
        if group := task.ordered_group:
            is_key = task.stage is SearchStage.INSIDE and group.tier is not Tier.SAMPLE
            return KEY_INJECTIONS if is_key else task.stage, slot.rank, *group.priority(visits)
        turn: float = visits
        if task.stage is not SearchStage.SINGLES:  # slots with equal visits are shuffled
            random = self._random or Random(task.number << 32 | visits)
            turn += random.random()
        if slot.due or slot.is_failover:  # it is one visit ahead of the others
            turn -= 1
        is_main_pair = task.stage is SearchStage.PAIRS and slot.rank is InjectionPriority.MAIN
        position = MAIN_PAIRS if is_main_pair and self._has_early_pairs else task.stage
        return position, slot.rank, turn
