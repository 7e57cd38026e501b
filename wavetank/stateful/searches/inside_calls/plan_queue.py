"""The order in which one part of the search offers its plans.

Plans of different *kinds*, such as two switches or a kill, share the work. Within a kind, each
*round* has one plan of each group. A group is usually a line of the user's code, so that a loop, or
a second client with the same code, does not crowd out the rest.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable
from heapq import heappop, heappush
from random import Random
from typing import NamedTuple

from attrs import evolve

from wavetank.core.traces.places import ABSENCE_EVENTS
from wavetank.search.timelines.inside_rules import kind_of
from wavetank.stateful.searches.inside_calls.plans import Part, Plan

LEAD_OF_SIMPLER_PLANS = 2_500
"""The work by which simpler plans lead, so that a failure has no needless interruption."""

LEVEL_SHARES = (1.0, 1.0, 0.55, 0.12)
"""The shares of the work for the plans with 0 to 3 interruptions."""

REORDERED_SHARE = 0.5
"""The share of the plans with turns, relative to those in the listed order."""

LISTING_SHARE = 0.15
"""The share of the plans that may repeat a timeline or a random run, to list their children."""


class _Kind(NamedTuple):
    rule: str
    interruptions: int
    has_turns: bool
    takes_time: bool
    events: tuple[str, ...]
    is_shuffled: bool
    only_lists: bool

    @classmethod
    def of(cls, plan: Plan) -> _Kind:
        lists_combinations = plan.part is Part.COMBINATIONS and not plan.is_rescheduled
        return cls(
            plan.call.rule,
            plan.interruptions,
            bool(plan.turns),
            any(each.event in ABSENCE_EVENTS for each in plan.injections),
            tuple(map(kind_of, plan.events)),
            bool(plan.shuffles),
            lists_combinations or (plan.part is Part.DRAWN_CALLS and not plan.injections),
        )

    @property
    def share(self) -> float:
        share = LISTING_SHARE if self.only_lists else LEVEL_SHARES[self.interruptions]
        return share * REORDERED_SHARE if self.has_turns else share


class PlanQueue:
    """The plans that have not been offered."""

    def __init__(self) -> None:
        self._heaps: defaultdict[_Kind, list[tuple[int, float, Plan]]] = defaultdict(list)
        self._rounds: Counter[Hashable] = Counter()
        self._due: dict[_Kind, float] = {}
        self._added = 0
        self._random = Random(0)

    def __bool__(self) -> bool:
        return bool(self._heaps)

    def add(self, plan: Plan) -> None:
        """Add a plan. Each further turn halves the rate at which its group's plans are played."""
        kind = _Kind.of(plan)
        is_simple = plan.interruptions + len(plan.events) <= 1
        if kind not in self._due:
            is_schedule = not kind.events and plan.part is not Part.DRAWN_CALLS
            rank = kind.interruptions + kind.takes_time if is_schedule else 0
            self._due[kind] = rank * LEAD_OF_SIMPLER_PLANS
        group = kind, plan.group, plan.lines, plan.turns, plan.is_shortened, plan.penalty
        self._rounds[group] += 1 if plan.shuffles else 2**plan.turns
        self._added += 1
        order = self._added if is_simple else self._random.random()
        heappush(self._heaps[kind], (self._rounds[group] + plan.penalty, order, plan))

    def pop(self) -> Plan:
        """Remove and return the most promising plan. Its next alternative replaces it."""
        kind = min(self._heaps, key=self._due.__getitem__)
        plan = heappop(self._heaps[kind])[-1]
        if not self._heaps[kind]:
            del self._heaps[kind]
        if plan.alternatives:
            following = plan.with_last(plan.alternatives[0])
            self.add(evolve(following, alternatives=plan.alternatives[1:]))
        return plan

    def charge(self, plan: Plan, work: float) -> None:
        """Record the work that a plan of this queue has done."""
        kind = _Kind.of(plan)
        self._due[kind] += work / kind.share
