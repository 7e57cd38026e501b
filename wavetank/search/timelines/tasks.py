"""The tasks of a search of timelines, and the order in which it visits them."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator
from enum import IntEnum, auto
from heapq import heappop, heappush
from math import inf
from random import Random
from typing import NamedTuple

from attrs import define, field

from wavetank.search.timelines.injection_points import InjectionPriority
from wavetank.search.timelines.inside_rules import InjectionGroup
from wavetank.search.timelines.timeline import Disturbance, RuleChoice, Timeline
from wavetank.search.timelines.visits import SearchStage, Slot, Visit

type Priority = tuple[float, ...]
"""The order within a part. The lowest is first."""


class Part(IntEnum):
    """The tasks of a stage that are alike. A hunt plays them in this order, and a test in turns.

    The injections of ``LINES`` and ``ROLES`` cover each line and each role of a target. Timings and
    pairs are divided by the ``InjectionPriority`` of their last place.
    """

    SINGLES = auto()
    RETRIES = auto()
    LINES = auto()
    ROLES = auto()
    OTHER_INJECTIONS = auto()
    DELAYS = auto()
    LATE_WRITES = auto()
    REPAIRS_AFTER_ERRORS = auto()
    OTHER_REPAIRS = auto()
    TIMINGS_AT_TIMERS = auto()
    BUSY_TIMINGS = auto()
    MAIN_PAIRS = auto()
    PAIRS_AT_TIMERS = auto()
    BUSY_PAIRS = auto()
    INSIDE_PAIRS = auto()


PARTS_OF_STAGES = {
    SearchStage.SINGLES: (Part.SINGLES,),
    SearchStage.RETRIES: (Part.RETRIES,),
    SearchStage.INSIDE: (Part.LINES, Part.ROLES, Part.OTHER_INJECTIONS),
    SearchStage.DELAYS: (Part.DELAYS,),
    SearchStage.REPAIRS: (Part.LATE_WRITES, Part.REPAIRS_AFTER_ERRORS, Part.OTHER_REPAIRS),
    SearchStage.VARIATIONS: (Part.TIMINGS_AT_TIMERS, Part.BUSY_TIMINGS),
    SearchStage.PAIRS: (Part.MAIN_PAIRS, Part.PAIRS_AT_TIMERS, Part.BUSY_PAIRS),
    SearchStage.INSIDE_PAIRS: (Part.INSIDE_PAIRS,),
}
STAGE_OF_PART = {part: stage for stage, parts in PARTS_OF_STAGES.items() for part in parts}


@define(eq=False)
class Task:
    """A ``timeline`` to play, or one of its slots with the ``choices`` of disturbance there.

    - ``cached_steps``: the most small steps of its prefix that count as cached.
    - ``choices``: None until a visit has listed them.
    - ``group``: if given, the only choice is a call, which gets each of these injections.
    - ``rarity``: how many times more seldom than others its slot is visited.
    - ``calls``: by rule, the further combinations of arguments that its visits have revealed.
    - ``number``: identifies it within its search, and seeds its shuffles. The queue sets it.
    """

    part: Part
    timeline: Timeline
    slot: Slot | None = None
    cached_steps: float = inf
    choices: list[Disturbance] | None = None
    group: InjectionGroup | None = None
    rarity: int = 1
    calls: Counter[str] = field(factory=Counter)
    visits: int = 0
    number: int = 0

    @property
    def stage(self) -> SearchStage:
        """The stage of its part."""
        return STAGE_OF_PART[self.part]

    @property
    def left(self) -> int:
        """The number of listed disturbances that have not been tried."""
        listed = self.group.events if self.group else self.choices
        return len(listed or ()) - self.visits

    @property
    def ordered_group(self) -> InjectionGroup | None:
        """The task's group if it has a rule's first injections. Others are sampled at random."""
        return self.group if self.slot and self.slot.rank is InjectionPriority.MAIN else None

    @property
    def shape(self) -> Hashable:
        """What slots with a similar number of disturbances have in common."""
        assert self.slot is not None
        slot = self.slot
        return self.stage, slot.actor is None, slot.point.small_steps is None, slot.job is None

    def visit(self, search: int, ahead: int = 0) -> Visit:
        """Return the task's next visit in the numbered ``search``, or one that far ``ahead``."""
        index = self.visits + ahead
        disturbance: Disturbance | None = None
        if self.choices and self.group:
            call = self.choices[0]
            assert isinstance(call, RuleChoice)
            disturbance = call.with_injection(self.group.injection(index))
        elif self.choices:
            disturbance = self.choices[index]
        key = self.number, index, search
        return Visit(key, self.stage, self.timeline, self.slot, disturbance)


class QueueEntry(NamedTuple):
    """A ``task`` in the queue. Of two with one ``priority``, the lower ``serial`` is first."""

    priority: Priority
    serial: int
    task: Task


class TaskQueue:
    """The tasks that are ``waiting``, in a heap for each part.

    Without ``random``, each task has its own random numbers.
    """

    def __init__(self, random: Random | None) -> None:
        self.waiting: defaultdict[Part, list[QueueEntry]] = defaultdict(list)
        self._random = random
        self._serial = 0

    def pop(self, part: Part) -> Task:
        """Remove the next task of a part, and return it."""
        return heappop(self.waiting[part]).task

    def add_timeline(self, task: Task, rank: InjectionPriority, order: int) -> None:
        """Add a task without a slot. It is played where a slot gets its visit number ``order``."""
        task.number = self._serial
        self._push((rank, order), task)

    def add_slot(self, task: Task) -> None:
        """Add a task with a slot."""
        task.number = self._serial
        self.put_back(task)

    def put_back(self, task: Task) -> None:
        """Let a slot wait for its next visit."""
        self._push(self._priority(task, task.visits), task)

    def upcoming(self, part: Part) -> Iterator[tuple[Task, int]]:
        """Yield a part's tasks in the likely order of their visits, with those that come before.

        This walks the heap from its root, without changing it.
        """
        waiting = self.waiting[part]
        frontier = [(each, 0, 0) for each in waiting[:1]]
        while frontier:
            entry, index, ahead = heappop(frontier)
            task = entry.task
            yield task, ahead
            if not ahead:
                for child in (2 * index + 1, 2 * index + 2):
                    if child < len(waiting):
                        heappush(frontier, (waiting[child], child, 0))
            if ahead + 1 < task.left:
                priority = self._priority(task, task.visits + ahead + 1)
                again = QueueEntry(priority, entry.serial + self._serial, task)
                heappush(frontier, (again, index, ahead + 1))

    def _push(self, priority: Priority, task: Task) -> None:
        self._serial += 1
        heappush(self.waiting[task.part], QueueEntry(priority, self._serial, task))

    def _priority(self, task: Task, visits: int) -> Priority:
        """Within a rank, the least visited slots come first."""
        slot = task.slot
        assert slot is not None
        if group := task.ordered_group:
            return slot.rank, *group.priority(visits)
        turn: float = visits
        if task.stage is not SearchStage.SINGLES:  # slots with equal visits are shuffled
            random = self._random or Random(task.number << 32 | visits)
            turn += random.random()
        if slot.due or slot.is_failover:  # it is one visit ahead of the others
            turn -= 1
        return slot.rank, turn * task.rarity
