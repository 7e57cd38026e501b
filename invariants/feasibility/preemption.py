"""Is there a placement when pods may push out pods of lower priority?

Source: Kubernetes documentation (Pod Priority and Preemption). Pods come by priority, the highest
first. One that a node does not let in may have victims there: all pods of lower priority are taken
off, and as many as can be are put back, the most important first. Victims are not placed again.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from math import inf

from attrs import evolve

from wavetank.invariants.counted import counted
from wavetank.invariants.feasibility.answers import (
    NO_TIME,
    Answer,
    Feasible,
    Infeasible,
    Outcome,
    Step,
    Undecided,
)
from wavetank.invariants.feasibility.changes import after, leaves, unaided
from wavetank.invariants.feasibility.check import Placing
from wavetank.invariants.feasibility.course import Course, Move
from wavetank.invariants.feasibility.deadline import Left, OutOfTime, go_on, share, within
from wavetank.invariants.feasibility.problem import PodGroup, Problem
from wavetank.invariants.feasibility.solve import feasible

RULE = "a pod pushes out only pods of lower priority, on its own node, and no more than it must"


def with_preemption(problem: Problem, left: Left | None = None) -> Outcome:
    """Steps that place all pods, with their victims, or why there are none.

    Nobody is pushed out where all are found to fit as it is. ``left``: 20 seconds unless given.
    """
    try:
        answer = _decide(problem, left or within(20))
    except OutOfTime:
        answer = Undecided(NO_TIME)
    return Outcome(answer, "with preemption")


def possible_victims(problem: Problem, groups: Sequence[PodGroup]) -> list[Step]:
    """The running pods that one of these groups outranks."""
    rank = max(map(_rank, groups), default=-inf)
    rooms = problem.nodes
    return [leaves(p, r.name) for r in rooms for p in r.running if p.group.spec.priority < rank]


def _rank(group: PodGroup) -> float:
    """Pods of a priority below this may have to go for it."""
    return -inf if group.spec.rest.get("preemptionPolicy") == "Never" else group.spec.priority


def _decide(problem: Problem, left: Left) -> Answer:
    victims = possible_victims(problem, problem.groups)
    plain = feasible(problem, left=share(left, 0.25) if victims else left, explain=not victims)
    if isinstance(plain, Feasible) or not victims:
        return plain
    helpers = list(dict.fromkeys(step.group for step in victims))
    emptied = after(problem, victims, (unaided(group, helpers) for group in problem.groups))
    most = feasible(emptied, left=share(left, 0.4))
    if isinstance(most, Infeasible):
        gone = f"even without the {counted(len(victims), 'pod')} of lower priority"
        return evolve(most, summary=", ".join(filter(None, (most.summary, gone))))
    found: Answer = Undecided(NO_TIME)
    with suppress(OutOfTime):
        found = _by_priority(problem, share(left, 0.6))
    if isinstance(found, Feasible):
        return found
    with suppress(OutOfTime):
        course = _Preempting(problem, most.steps if isinstance(most, Feasible) else (), left)
        if (steps := course.search()) is not None:
            return Feasible(steps=steps, by="search")
        return course.dead_end(RULE, left) if isinstance(plain, Infeasible) else plain
    return found


def _by_priority(problem: Problem, left: Left) -> Feasible | Undecided:
    """Each priority by itself, with victims of as low a priority as will do."""
    steps: tuple[Step, ...] = ()
    for level in sorted({group.spec.priority for group in problem.groups}, reverse=True):
        now = after(problem, steps, (g for g in problem.groups if g.spec.priority == level))
        victims, more = possible_victims(now, now.groups), None
        for rank in (-inf, *sorted({step.group.spec.priority for step in victims})):
            go_on(left)
            gone = [step for step in victims if step.group.spec.priority <= rank]
            answer = feasible(after(now, gone, now.groups), left=share(left, 0.5), explain=False)
            if isinstance(answer, Feasible):
                more = _Preempting(now, answer.steps, left).search() if gone else answer.steps
                break
        if more is None:
            placed = sum(max(step.count, 0) for step in steps)
            why = answer.summary if isinstance(answer, Infeasible) else ""
            return Undecided(
                f"after {counted(placed, 'pod')} of higher priority, no room was found for those "
                f"of priority {level}{f' ({why})' if why else ''}; not all other orders and "
                "victims were tried within the limit",
                placed,
            )
        steps += more
    return Feasible(steps=steps, by="search")


class _Preempting(Course):
    def __init__(self, problem: Problem, hints: Sequence[Step], left: Left) -> None:
        super().__init__(Placing(problem, left), problem.groups, hints, left)
        self.gone: set[Step] = set()

    def moves(self) -> Iterator[Move]:
        """The highest priority that can come at all; who finds no node lets others go first."""
        level = None
        for group in sorted(self.waiting, key=lambda group: -group.spec.priority):
            if level is not None and group.spec.priority < level:
                return
            for name in self.nodes_for(group):
                victims = self._victims(group, name)
                if victims is not None:
                    level = group.spec.priority
                    yield (*victims, Step(group, name))
            yield from self.arrivals(group, ())

    def _victims(self, group: PodGroup, name: str) -> list[Step] | None:
        """Who has to leave the node for the pod; None where that does not help."""
        placing, rank = self.placing, _rank(group)
        if placing.objection(group, name) is None:
            return []
        there = (leaves(pod, name) for pod in placing.rooms[name].running)
        lower = [
            step for step in there if step.group.spec.priority < rank and step not in self.gone
        ]
        placing.take(lower)
        if placing.objection(group, name) is not None:
            placing.undo(lower)
            return None
        victims = []
        for step in sorted(lower, key=lambda step: -step.group.spec.priority):
            placing.undo((step,))
            if placing.objection(group, name) is not None:
                placing.take((step,))
                victims.append(step)
        placing.undo(victims)
        return victims

    def note(self, step: Step, sign: int) -> None:
        super().note(step, sign)
        if step.count < 0:
            self.gone ^= {step}
