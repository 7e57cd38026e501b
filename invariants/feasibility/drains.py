"""Is there an order of evictions in which every state of a drain has a placement?

All nodes are cordoned first, as ``kubectl drain`` does. A pod's successor is made when it has left,
and is placed beside the pods that have not left yet. A budget says how many may wait at once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Sequence

from attrs import evolve, frozen

from wavetank.invariants.feasibility.deadline import (
    OutOfTime,
    TimeLeft,
    check_deadline,
    share_of_deadline,
    start_deadline,
)
from wavetank.invariants.feasibility.messages import format_names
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
    cordon_nodes,
    drain_nodes,
    removal_step,
)
from wavetank.invariants.plurals import format_count
from wavetank.invariants.selection import selector_matches
from wavetank.model.api.selectors import LabelSelector

NOT_READY_LABEL = "wavetank.example/not-ready"
"""A label that tells such pods from the others of their workload."""


@frozen
class DisruptionBudget:
    """Of the pods that it selects in its namespace, ``allowed`` many may be without a node.

    ``free``: names of pods that are not ready, and may go whatever it allows; ``unstarted``: those
    of them about which no budget is asked. ``why``: it allows no more, in words.
    """

    name: str
    namespace: str
    selector: LabelSelector | None
    allowed: int
    free: frozenset[str] = frozenset()
    unstarted: frozenset[str] = frozenset()
    why: str = ""

    def guards(self, group: PodGroup) -> bool:
        """Whether it is about these pods."""
        return group.namespace == self.namespace and selector_matches(self.selector, group.labels)

    def sentence(self) -> str:
        """As a reason."""
        why = self.why and f" ({self.why})"
        return f"{self.name} lets {format_count(max(self.allowed, 0), 'pod')} go at a time{why}"


def check_drain(
    problem: PlacementProblem,
    names: Collection[str],
    budgets: Sequence[DisruptionBudget] = (),
    left: TimeLeft | None = None,
) -> ScenarioResult:
    """Evictions and placements that empty the nodes, or why there are none.

    The end must also have a placement by itself: no pod may count on being near one that is about
    to be evicted. ``left``: 20 seconds unless given.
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
    every = [
        removal_step(pod, room.name) for room in rooms for pod in room.running if not pod.group.tied
    ]
    evictions = [step for step in every if not step.group.stopping]
    guards: dict[PodGroup, list[DisruptionBudget]] = {}
    for group in dict.fromkeys((*problem.groups, *(step.group for step in evictions))):
        check_deadline(left)
        guards[group] = [budget for budget in budgets if budget.guards(group)]
    free = [step for step in evictions if any(step.pod in b.free for b in guards[step.group])]
    for step in evictions:
        own, must = guards[step.group], f"pod {step.pod} must leave {step.node}"
        if len(own) > 1 and step.pod not in own[0].unstarted:
            both = f"{own[0].name} and {own[1].name} both select it, and so it cannot be evicted"
            return Infeasible((must, both), minimal=True, by="counting")
        if own and own[0].allowed <= 0 and step not in free:
            return Infeasible((must, own[0].sentence()), minimal=True, by="counting")
    end = decide_feasibility(drain_nodes(problem, names), left=share_of_deadline(left, 0.8))
    if not isinstance(end, Feasible):
        return end
    said = dict.fromkeys(each.sentence() for step in evictions for each in guards[step.group])
    if not said:
        return Feasible(steps=(*every, *end.steps), by=end.by)
    stopped = [*(step for step in every if step.group.stopping), *free]
    unwell = _unready_replacements(free)
    guards.update({group: [] for group in unwell})
    drain = _DrainSearch(
        PlacementChecker(apply_steps(problem, stopped), left), problem.groups, end.steps, left
    )
    drain.begin([step for step in evictions if step not in free], guards)
    for group, pods in unwell.items():
        drain.wait(group, pods)
    steps = drain.search()
    if steps is None:
        return drain.dead_end(format_names(list(said)), left)
    return Feasible(steps=(*stopped, *steps), by="search")


def _unready_replacements(free: Sequence[PlacementStep]) -> Counter[PodGroup]:
    """They need a place, and are no more ready than these were: no budget gains by them."""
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

    def moves(self) -> Iterator[Move]:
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
