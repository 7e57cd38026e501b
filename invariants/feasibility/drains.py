"""Drain feasibility: searches for an eviction order in which every state has a placement.

All nodes are cordoned first, as ``kubectl drain`` does. A replacement pod is created after its pod
is evicted, and is placed alongside the pods not yet evicted. A PodDisruptionBudget limits how many
replacements may be pending at once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Sequence

from attrs import evolve, frozen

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
from wavetank.invariants.feasibility.changes import after, cordoned, drained, leaves
from wavetank.invariants.feasibility.check import Placing
from wavetank.invariants.feasibility.course import Course, Move
from wavetank.invariants.feasibility.deadline import Left, OutOfTime, go_on, share, within
from wavetank.invariants.feasibility.problem import PodGroup, Problem
from wavetank.invariants.feasibility.solve import feasible
from wavetank.invariants.feasibility.words import some
from wavetank.invariants.selection import selects
from wavetank.model.api.selectors import LabelSelector

NOT_READY = "wavetank.example/not-ready"
"""A label that distinguishes unready pods from the other pods of their workload."""


@frozen
class Budget:
    """A PodDisruptionBudget: at most ``allowed`` of the pods that it selects may be without a node.

    - ``free``: the names of unready pods, which can be evicted regardless of ``allowed``.
    - ``unstarted``: the pods in ``free`` for which the eviction API checks no budget at all.
    - ``why``: an explanation of why it allows no more disruptions.
    """

    name: str
    namespace: str
    selector: LabelSelector | None
    allowed: int
    free: frozenset[str] = frozenset()
    unstarted: frozenset[str] = frozenset()
    why: str = ""

    def guards(self, group: PodGroup) -> bool:
        """Return whether the budget selects the group's pods."""
        return group.namespace == self.namespace and selects(self.selector, group.labels)

    def sentence(self) -> str:
        """Format the budget as a reason for infeasibility."""
        why = self.why and f" ({self.why})"
        return f"{self.name} lets {counted(max(self.allowed, 0), 'pod')} go at a time{why}"


def during_drain(
    problem: Problem,
    names: Collection[str],
    budgets: Sequence[Budget] = (),
    left: Left | None = None,
) -> Outcome:
    """Return evictions and placements that empty the nodes, or the reasons why there are none.

    The final state must also be feasible on its own: no pod may depend on affinity to a pod that is
    about to be evicted. The deadline ``left`` defaults to 20 seconds.
    """
    try:
        answer = _drain(cordoned(problem, names), set(names), budgets, left or within(20))
    except OutOfTime:
        answer = Undecided(NO_TIME)
    states = len(answer.steps) if isinstance(answer, Feasible) else 0
    return Outcome(
        answer, f"while draining {some(list(names), 'more nodes')}", tuple(names), states
    )


def _drain(problem: Problem, names: set[str], budgets: Sequence[Budget], left: Left) -> Answer:
    rooms = [room for room in problem.nodes if room.name in names]
    removals = [
        leaves(pod, room.name) for room in rooms for pod in room.running if not pod.group.tied
    ]
    evictions = [step for step in removals if not step.group.stopping]
    guards: dict[PodGroup, list[Budget]] = {}
    for group in dict.fromkeys((*problem.groups, *(step.group for step in evictions))):
        go_on(left)
        guards[group] = [budget for budget in budgets if budget.guards(group)]
    free = [step for step in evictions if any(step.pod in b.free for b in guards[step.group])]
    for step in evictions:
        own, must = guards[step.group], f"pod {step.pod} must leave {step.node}"
        if len(own) > 1 and step.pod not in own[0].unstarted:
            both = f"{own[0].name} and {own[1].name} both select it, and so it cannot be evicted"
            return Infeasible((must, both), minimal=True, by="counting")
        if own and own[0].allowed <= 0 and step not in free:
            return Infeasible((must, own[0].sentence()), minimal=True, by="counting")
    end = feasible(drained(problem, names), left=share(left, 0.8))
    if not isinstance(end, Feasible):
        return end
    budget_reasons = dict.fromkeys(
        each.sentence() for step in evictions for each in guards[step.group]
    )
    if not budget_reasons:
        return Feasible(steps=(*removals, *end.steps), by=end.by)
    stopped = [*(step for step in removals if step.group.stopping), *free]
    unready = _successors(free)
    guards.update({group: [] for group in unready})
    drain = _Drain(Placing(after(problem, stopped), left), problem.groups, end.steps, left)
    drain.begin([step for step in evictions if step not in free], guards)
    for group, pods in unready.items():
        drain.wait(group, pods)
    steps = drain.search()
    if steps is None:
        return drain.dead_end(some(list(budget_reasons)), left)
    return Feasible(steps=(*stopped, *steps), by="search")


def _successors(free: Sequence[Step]) -> Counter[PodGroup]:
    """Return the replacements of unready pods. They need a node but stay unready for every
    budget.
    """
    return Counter(evolve(step.group, labels=step.group.labels.set(NOT_READY, "")) for step in free)


class _Drain(Course):
    def begin(self, evictions: list[Step], guards: dict[PodGroup, list[Budget]]) -> None:
        self.evictions, self.guards = evictions, guards
        self.evicted: set[Step] = set()
        self.down: Counter[str] = Counter()
        for group, pods in self.waiting.items():
            self.down.update({budget.name: pods for budget in guards[group]})

    def moves(self) -> Iterator[Move]:
        yield from super().moves()
        first = len(self.evicted)
        for at in range(first - len(self.evictions), first):
            step = self.evictions[at]
            has_room = all(self.down[each.name] < each.allowed for each in self.guards[step.group])
            if has_room and step not in self.evicted:
                yield (step,)

    def note(self, step: Step, sign: int) -> None:
        self.wait(step.group, -sign * step.count)
        for budget in self.guards[step.group]:
            self.down[budget.name] -= sign * step.count
        if step.count < 0:
            self.evicted ^= {step}

    def is_done(self) -> bool:
        return not self.waiting and len(self.evicted) == len(self.evictions)
