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

from wavetank.invariants.feasibility.deadline import (
    OutOfTime,
    TimeLeft,
    check_deadline,
    share_of_deadline,
    start_deadline,
)
from wavetank.invariants.feasibility.order_search import Move, OrderSearch
from wavetank.invariants.feasibility.placement_checker import PlacementChecker
from wavetank.invariants.feasibility.problem import PlacementProblem, PodGroup
from wavetank.invariants.feasibility.results import (
    TIMEOUT_REASON,
    FeasibilityResult,
    Feasible,
    Infeasible,
    PlacementStep,
    ScenarioResult,
    Undecided,
)
from wavetank.invariants.feasibility.solve import decide_feasibility
from wavetank.invariants.feasibility.transforms import (
    apply_steps,
    relax_dependent_constraints,
    removal_step,
)
from wavetank.invariants.plurals import format_count

PREEMPTION_RULE = (
    "a pod pushes out only pods of lower priority, on its own node, and no more than it must"
)


def check_with_preemption(
    problem: PlacementProblem, left: TimeLeft | None = None
) -> ScenarioResult:
    """Steps that place all pods, with their victims, or why there are none.

    Nobody is pushed out where all are found to fit as it is. ``left``: 20 seconds unless given.
    """
    try:
        answer = _decide_preemption(problem, left or start_deadline(20))
    except OutOfTime:
        answer = Undecided(TIMEOUT_REASON)
    return ScenarioResult(answer, "with preemption")


def possible_victims(problem: PlacementProblem, groups: Sequence[PodGroup]) -> list[PlacementStep]:
    """The running pods that one of these groups outranks."""
    rank = max(map(_preemption_threshold, groups), default=-inf)
    rooms = problem.nodes
    return [
        removal_step(p, r.name) for r in rooms for p in r.running if p.group.spec.priority < rank
    ]


def _preemption_threshold(group: PodGroup) -> float:
    """Pods of a priority below this may have to go for it."""
    return -inf if group.spec.rest.get("preemptionPolicy") == "Never" else group.spec.priority


def _decide_preemption(problem: PlacementProblem, left: TimeLeft) -> FeasibilityResult:
    victims = possible_victims(problem, problem.groups)
    plain = decide_feasibility(
        problem, left=share_of_deadline(left, 0.25) if victims else left, explain=not victims
    )
    if isinstance(plain, Feasible) or not victims:
        return plain
    helpers = list(dict.fromkeys(step.group for step in victims))
    emptied = apply_steps(
        problem, victims, (relax_dependent_constraints(group, helpers) for group in problem.groups)
    )
    most = decide_feasibility(emptied, left=share_of_deadline(left, 0.4))
    if isinstance(most, Infeasible):
        gone = f"even without the {format_count(len(victims), 'pod')} of lower priority"
        return evolve(most, summary=", ".join(filter(None, (most.summary, gone))))
    found: FeasibilityResult = Undecided(TIMEOUT_REASON)
    with suppress(OutOfTime):
        found = _place_by_priority(problem, share_of_deadline(left, 0.6))
    if isinstance(found, Feasible):
        return found
    with suppress(OutOfTime):
        course = _PreemptionSearch(problem, most.steps if isinstance(most, Feasible) else (), left)
        if (steps := course.search()) is not None:
            return Feasible(steps=steps, by="search")
        return course.dead_end(PREEMPTION_RULE, left) if isinstance(plain, Infeasible) else plain
    return found


def _place_by_priority(problem: PlacementProblem, left: TimeLeft) -> Feasible | Undecided:
    """Each priority by itself, with victims of as low a priority as will do."""
    steps: tuple[PlacementStep, ...] = ()
    for level in sorted({group.spec.priority for group in problem.groups}, reverse=True):
        now = apply_steps(problem, steps, (g for g in problem.groups if g.spec.priority == level))
        victims, more = possible_victims(now, now.groups), None
        for rank in (-inf, *sorted({step.group.spec.priority for step in victims})):
            check_deadline(left)
            gone = [step for step in victims if step.group.spec.priority <= rank]
            answer = decide_feasibility(
                apply_steps(now, gone, now.groups), left=share_of_deadline(left, 0.5), explain=False
            )
            if isinstance(answer, Feasible):
                more = _PreemptionSearch(now, answer.steps, left).search() if gone else answer.steps
                break
        if more is None:
            placed = sum(max(step.count, 0) for step in steps)
            why = answer.summary if isinstance(answer, Infeasible) else ""
            return Undecided(
                f"after {format_count(placed, 'pod')} of higher priority, "
                "no room was found for those "
                f"of priority {level}{f' ({why})' if why else ''}; not all other orders and "
                "victims were tried within the limit",
                placed,
            )
        steps += more
    return Feasible(steps=steps, by="search")


class _PreemptionSearch(OrderSearch):
    def __init__(
        self, problem: PlacementProblem, hints: Sequence[PlacementStep], left: TimeLeft
    ) -> None:
        super().__init__(PlacementChecker(problem, left), problem.groups, hints, left)
        self.gone: set[PlacementStep] = set()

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
                    yield (*victims, PlacementStep(group, name))
            yield from self.arrivals(group, ())

    def _victims(self, group: PodGroup, name: str) -> list[PlacementStep] | None:
        """Who has to leave the node for the pod; None where that does not help."""
        placing, rank = self.placing, _preemption_threshold(group)
        if placing.objection(group, name) is None:
            return []
        there = (removal_step(pod, name) for pod in placing.rooms[name].running)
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

    def note(self, step: PlacementStep, sign: int) -> None:
        super().note(step, sign)
        if step.count < 0:
            self.gone ^= {step}
