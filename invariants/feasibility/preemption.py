"""Feasibility with preemption: pending pods may evict pods of lower priority.

Source: Kubernetes documentation (Pod Priority and Preemption). Pods are placed in descending order
of priority. To choose victims on a node that rejects a pod, all lower-priority pods are removed,
and as many as possible are reprieved, highest priority first. Victims are not rescheduled.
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
from wavetank.invariants.feasibility.order_search import OrderSearch, SearchMove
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

PREEMPTION_RULE_MESSAGE = (
    "a pod preempts only lower-priority pods on its own node, and no more than necessary"
)


def check_with_preemption(
    problem: PlacementProblem, left: TimeLeft | None = None
) -> ScenarioResult:
    """Return steps that place all pods and remove their victims, or the reasons why there are none.

    No pod is preempted if a placement is found without preemption. The deadline ``left`` defaults
    to 20 seconds.
    """
    try:
        answer = _decide_preemption(problem, left or start_deadline(20))
    except OutOfTime:
        answer = Undecided(TIMEOUT_REASON)
    return ScenarioResult(answer, "with preemption")


def possible_victims(problem: PlacementProblem, groups: Sequence[PodGroup]) -> list[PlacementStep]:
    """Return removal steps for the running pods that any of these groups can preempt."""
    rank = max(map(preemption_threshold, groups), default=-inf)
    rooms = problem.nodes
    return [
        removal_step(p, r.name) for r in rooms for p in r.running if p.group.spec.priority < rank
    ]


def preemption_threshold(group: PodGroup) -> float:
    """Return the priority below which the group can preempt pods."""
    return -inf if group.spec.rest.get("preemptionPolicy") == "Never" else group.spec.priority


def _decide_preemption(problem: PlacementProblem, left: TimeLeft) -> FeasibilityResult:
    victims = possible_victims(problem, problem.groups)
    unpreempted = decide_feasibility(
        problem, left=share_of_deadline(left, 0.25) if victims else left, explain=not victims
    )
    if isinstance(unpreempted, Feasible) or not victims:
        return unpreempted
    helpers = list(dict.fromkeys(step.group for step in victims))
    emptied = apply_steps(
        problem, victims, (relax_dependent_constraints(group, helpers) for group in problem.groups)
    )
    relaxed = decide_feasibility(emptied, left=share_of_deadline(left, 0.4))
    if isinstance(relaxed, Infeasible):
        gone = f"even without the {format_count(len(victims), 'lower-priority pod')}"
        return evolve(relaxed, summary=", ".join(filter(None, (relaxed.summary, gone))))
    found: FeasibilityResult = Undecided(TIMEOUT_REASON)
    with suppress(OutOfTime):
        found = _place_by_priority(problem, share_of_deadline(left, 0.6))
    if isinstance(found, Feasible):
        return found
    with suppress(OutOfTime):
        course = _PreemptionSearch(
            problem, relaxed.steps if isinstance(relaxed, Feasible) else (), left
        )
        if (steps := course.search()) is not None:
            return Feasible(steps=steps, by="search")
        return (
            course.dead_end(PREEMPTION_RULE_MESSAGE, left)
            if isinstance(unpreempted, Infeasible)
            else unpreempted
        )
    return found


def _place_by_priority(problem: PlacementProblem, left: TimeLeft) -> Feasible | Undecided:
    """Place one priority level at a time, with victims of the lowest priority that suffices."""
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
                f"after placing {format_count(placed, 'higher-priority pod')}, no placement was "
                f"found for the pods of priority {level}{f' ({why})' if why else ''}; the search "
                "limit was reached before all other orders and victims were tried",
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

    def moves(self) -> Iterator[SearchMove]:
        """Yield moves for the highest priority that can be placed, skipping pods that fit
        nowhere.
        """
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
        """Return the victims that make room for the pod on the node, or None if none would help."""
        placing, rank = self.placing, preemption_threshold(group)
        if placing.objection(group, name) is None:
            return []
        removals = (removal_step(pod, name) for pod in placing.rooms[name].running)
        lower = [
            step for step in removals if step.group.spec.priority < rank and step not in self.gone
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
