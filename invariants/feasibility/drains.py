"""Drain feasibility: searches for an eviction order in which every state has a placement.

All nodes are cordoned first, as ``kubectl drain`` does. A replacement pod is created after its pod
is evicted, and is placed alongside the pods not yet evicted. A PodDisruptionBudget limits how many
replacements may be pending at once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Sequence

from attrs import evolve

from wavetank.invariants.feasibility.deadline import (
    OutOfTime,
    TimeLeft,
    check_deadline,
    share_of_deadline,
    start_deadline,
)
from wavetank.invariants.feasibility.messages import format_names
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
    cordon_nodes,
    drain_nodes,
    removal_step,
)
from wavetank.invariants.plurals import format_count
from wavetank.invariants.selection import selector_matches
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.values import frozen

NOT_READY_LABEL = "wavetank.example/not-ready"
"""A label that distinguishes unready pods from the other pods of their workload."""


@frozen
class DisruptionBudget:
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
        return group.namespace == self.namespace and selector_matches(self.selector, group.labels)

    def sentence(self) -> str:
        """Format the budget as a reason for infeasibility."""
        why = self.why and f" ({self.why})"
        return (
            f"{self.name} allows {format_count(max(self.allowed, 0), 'disruption')} at a time{why}"
        )


def check_drain(
    problem: PlacementProblem,
    names: Collection[str],
    budgets: Sequence[DisruptionBudget] = (),
    left: TimeLeft | None = None,
) -> ScenarioResult:
    """Return evictions and placements that empty the nodes, or the reasons why there are none.

    The final state must also be feasible on its own: no pod may depend on affinity to a pod that is
    about to be evicted. The deadline ``left`` defaults to 20 seconds.
    """
    try:
        answer = _decide_drain(
            cordon_nodes(problem, names), set(names), budgets, left or start_deadline(20)
        )
    except OutOfTime:
        answer = Undecided(TIMEOUT_REASON)
    states = len(answer.steps) if isinstance(answer, Feasible) else 0
    return ScenarioResult(
        answer, f"while draining {format_names(list(names), 'more nodes')}", tuple(names), states
    )


def _decide_drain(
    problem: PlacementProblem, names: set[str], budgets: Sequence[DisruptionBudget], left: TimeLeft
) -> FeasibilityResult:
    rooms = [room for room in problem.nodes if room.name in names]
    removals = [
        removal_step(pod, room.name) for room in rooms for pod in room.running if not pod.group.tied
    ]
    evictions = [step for step in removals if not step.group.stopping]
    guards: dict[PodGroup, list[DisruptionBudget]] = {}
    for group in dict.fromkeys((*problem.groups, *(step.group for step in evictions))):
        check_deadline(left)
        guards[group] = [budget for budget in budgets if budget.guards(group)]
    free = [step for step in evictions if any(step.pod in b.free for b in guards[step.group])]
    for step in evictions:
        own, must = guards[step.group], f"pod {step.pod} must be evicted from {step.node}"
        if len(own) > 1 and step.pod not in own[0].unstarted:
            both = f"{own[0].name} and {own[1].name} both select the pod, so it cannot be evicted"
            return Infeasible((must, both), minimal=True, by="counting")
        if own and own[0].allowed <= 0 and step not in free:
            return Infeasible((must, own[0].sentence()), minimal=True, by="counting")
    end = decide_feasibility(drain_nodes(problem, names), left=share_of_deadline(left, 0.8))
    if not isinstance(end, Feasible):
        return end
    budget_reasons = dict.fromkeys(
        each.sentence() for step in evictions for each in guards[step.group]
    )
    if not budget_reasons:
        return Feasible(steps=(*removals, *end.steps), by=end.by)
    stopped = [*(step for step in removals if step.group.stopping), *free]
    unready = _unready_replacements(free)
    guards.update({group: [] for group in unready})
    drain = _DrainSearch(
        PlacementChecker(apply_steps(problem, stopped), left), problem.groups, end.steps, left
    )
    drain.begin([step for step in evictions if step not in free], guards)
    for group, pods in unready.items():
        drain.wait(group, pods)
    steps = drain.search()
    if steps is None:
        return drain.dead_end(format_names(list(budget_reasons)), left)
    return Feasible(steps=(*stopped, *steps), by="search")


def _unready_replacements(free: Sequence[PlacementStep]) -> Counter[PodGroup]:
    """Return the replacements of unready pods. They need a node but stay unready for every
    budget.
    """
    return Counter(
        evolve(step.group, labels=step.group.labels.set(NOT_READY_LABEL, "")) for step in free
    )


class _DrainSearch(OrderSearch):
    def begin(
        self, evictions: list[PlacementStep], guards: dict[PodGroup, list[DisruptionBudget]]
    ) -> None:
        self.evictions, self.guards = evictions, guards
        self.evicted: set[PlacementStep] = set()
        self.down: Counter[str] = Counter()
        for group, pods in self.waiting.items():
            self.down.update({budget.name: pods for budget in guards[group]})

    def moves(self) -> Iterator[SearchMove]:
        yield from super().moves()
        first = len(self.evicted)
        for at in range(first - len(self.evictions), first):
            step = self.evictions[at]
            has_room = all(self.down[each.name] < each.allowed for each in self.guards[step.group])
            if has_room and step not in self.evicted:
                yield (step,)

    def note(self, step: PlacementStep, sign: int) -> None:
        self.wait(step.group, -sign * step.count)
        for budget in self.guards[step.group]:
            self.down[budget.name] -= sign * step.count
        if step.count < 0:
            self.evicted ^= {step}

    def is_done(self) -> bool:
        return not self.waiting and len(self.evicted) == len(self.evictions)
