"""Node loss feasibility: checks for a placement after losing any k nodes or any one zone.

Pods on the surviving nodes do not move. Three optimisations keep the cases few and cheap.
Equivalent nodes are treated as interchangeable. Pods with more candidate nodes than any loss can
remove are skipped. For the rest, first fit is tried before the full solver.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from itertools import accumulate, chain, islice
from math import comb, prod

from attrs import evolve

from wavetank.invariants.feasibility.deadline import (
    OutOfTime,
    TimeLeft,
    check_deadline,
    share_of_deadline,
    start_deadline,
)
from wavetank.invariants.feasibility.messages import format_names
from wavetank.invariants.feasibility.placement_checker import PlacementChecker
from wavetank.invariants.feasibility.preemption import check_with_preemption
from wavetank.invariants.feasibility.problem import (
    NodeCapacity,
    PlacementProblem,
    PodGroup,
    anti_affinity_of,
    node_affinity_terms,
    taints_of,
    topology_domain,
)
from wavetank.invariants.feasibility.results import (
    TIMEOUT_REASON,
    Feasible,
    Infeasible,
    PlacementStep,
    ScenarioResult,
    Undecided,
)
from wavetank.invariants.feasibility.solve import decide_feasibility
from wavetank.invariants.feasibility.transforms import (
    needs_rescheduling,
    removal_step,
    without_nodes,
)
from wavetank.invariants.plurals import format_count

NodeLoss = tuple[str, tuple[str, ...], int]
"""A description of the loss, the lost nodes, and the number of equivalent cases it represents."""


def check_node_loss(
    problem: PlacementProblem,
    lose: int | str,
    left: TimeLeft | None = None,
    *,
    not_ready: bool = False,
    preempt: bool = False,
) -> ScenarioResult:
    """Return the first loss that leaves no placement, or a feasible result if there is none.

    - ``lose``: a number of nodes, or a label key, to lose all nodes with any one value of it.
    - ``left``: the deadline, 20 seconds by default.
    - ``not_ready``: see :func:`without_nodes`.
    - ``preempt``: allow preemption, as in :func:`check_with_preemption`.
    """
    left = left or start_deadline(20)
    done, open_case = 0, None
    if isinstance(lose, str):
        zones = _topology_domain_losses(problem, lose)
        when, cases = f"after losing any one {lose}", len(zones)
    else:
        lose = min(lose, len(problem.nodes))
        when, cases = (
            f"after losing any {format_count(lose, 'node')}",
            comb(len(problem.nodes), lose),
        )
    try:
        repair = (
            None if isinstance(lose, str) else _FirstFitRepair.of(problem, lose, not_ready, left)
        )
        if repair is not None and repair.is_never_needed:
            return ScenarioResult(Feasible(by="spare places"), when, cases=cases)
        losses = zones if isinstance(lose, str) else _node_set_losses(problem, lose, left)
        for description, names, weight in losses:
            check_deadline(left)
            if repair is None or not repair.works(names):
                remaining = without_nodes(problem, names, not_ready=not_ready)
                case_deadline = left if done + weight == cases else share_of_deadline(left, 0.6)
                answer = (
                    check_with_preemption(remaining, case_deadline).answer
                    if preempt
                    else decide_feasibility(remaining, left=case_deadline)
                )
                if isinstance(answer, Infeasible):
                    return ScenarioResult(answer, f"after losing {description}", names, done)
                if isinstance(answer, Undecided):
                    open_case = open_case or ScenarioResult(
                        answer, f"after losing {description}", names
                    )
                    continue
            done += weight
    except OutOfTime:
        open_case = open_case or ScenarioResult(Undecided(TIMEOUT_REASON), when)
    return evolve(open_case or ScenarioResult(Feasible(), when), cases=done)


def _topology_domain_losses(problem: PlacementProblem, key: str) -> list[NodeLoss]:
    names: dict[str, list[str]] = defaultdict(list)
    for room in problem.nodes:
        if (value := topology_domain(room.node, key)) is not None:
            names[value].append(room.name)
    return [
        (f"{key}={value} ({format_count(len(own), 'node')})", tuple(own), 1)
        for value, own in sorted(names.items(), key=lambda each: (-len(each[1]), each[0]))
    ]


def _node_set_losses(problem: PlacementProblem, size: int, left: TimeLeft) -> Iterator[NodeLoss]:
    """Yield each set of ``size`` nodes up to equivalence, largest nodes first.

    With many node classes, a first pass covers every node once, so that no node waits for all sets
    that contain the first one.
    """
    signature = _build_node_signature(problem)
    alike: dict[Hashable, list[str]] = defaultdict(list)
    for room in sorted(
        problem.nodes, key=lambda r: (-r.node.status.allocatable.get("cpu", 0), -len(r.running))
    ):
        check_deadline(left)
        alike[signature(room)].append(room.name)
    classes = list(alike.values())
    names = [name for own in classes for name in own]
    of = [number for number, own in enumerate(classes) for _ in own]
    ends = list(accumulate(map(len, classes)))
    for at in range(0, len(names), size) if size > 1 and len(classes) > 30 else ():
        lost = tuple(names[min(at, len(names) - size) :][:size])
        yield format_names(lost, "more nodes"), lost, 0
    chosen = list(range(size))
    while True:
        lost = tuple(names[n] for n in chosen)
        taken = Counter(of[n] for n in chosen).items()
        yield (
            format_names(lost, "more nodes"),
            lost,
            prod(comb(len(classes[c]), n) for c, n in taken),
        )
        # Advance the last position that can move to the next class. The later positions follow it.
        while chosen and ends[of[chosen[-1]]] + size - len(chosen) >= len(names):
            chosen.pop()
        if not chosen:
            return
        first = ends[of[chosen.pop()]]
        chosen += range(first, first + size - len(chosen))


def _build_node_signature(problem: PlacementProblem) -> Callable[[NodeCapacity], Hashable]:
    """Return a function that gives a node's signature. Nodes with equal ones are
    interchangeable.
    """
    named: dict[str, set[str]] = defaultdict(set)
    keys: set[str] = set()
    compared: set[str] = set()
    running = dict.fromkeys(pod.group for room in problem.nodes for pod in room.running)
    for group in (*problem.groups, *running):
        spec = group.spec
        keys.update(t.topology_key for t in (*anti_affinity_of(spec), *problem.terms(group)))
        keys.update(spread.topology_key for spread in problem.spreads(group))
        for key, value in (*spec.node_selector.items(), ("metadata.name", spec.node_name)):
            named[key].add(value)
        reaches = [claim.reach for claim in group.claims]
        reaches += [volume.reach for claim in group.claims for volume in claim.choices or ()]
        for term in chain(node_affinity_terms(spec) or (), *chain(*reaches)):
            for each in (*term.match_expressions, *term.match_fields):
                named[each.key].update(each.values)
                if each.operator in ("Gt", "Lt"):
                    compared.add(each.key)
    sizes = Counter(
        (key, topology_domain(room.node, key)) for key in keys for room in problem.nodes
    )

    def seen(room: NodeCapacity) -> Hashable:
        labels = tuple(
            (key, value if key in compared or value in named[key] else None)
            for key, value in (*room.node.metadata.labels.items(), ("metadata.name", room.name))
            if key in named
        )
        domains = ((key, topology_domain(room.node, key)) for key in keys)
        shared = frozenset(pair for pair in domains if pair[1] is None or sizes[pair] > 1)
        pods = frozenset(Counter(pod.group for pod in room.running).items())
        return labels, shared, pods, room.free, room.attachable, taints_of(room.node)

    return seen


class _FirstFitRepair:
    """A base placement that is repaired by first fit after each loss, and then restored.

    It excludes pending pods whose placement depends on order. They are placed after each loss.
    """

    @classmethod
    def of(
        cls, problem: PlacementProblem, size: int, not_ready: bool, left: TimeLeft
    ) -> _FirstFitRepair | None:
        groups = {*problem.groups, *(pod.group for room in problem.nodes for pod in room.running)}
        if not_ready and any(map(problem.spreads, groups)):
            return None
        if any(claim.choices for group in groups for claim in group.claims):
            return None
        later = [g for g in problem.groups if problem.terms(g) or problem.spreads(g)]
        first = tuple(g for g in problem.groups if not (problem.terms(g) or problem.spreads(g)))
        answer = decide_feasibility(
            evolve(problem, groups=first), left=share_of_deadline(left, 0.3), explain=False
        )
        return cls(problem, answer, later, size, left) if isinstance(answer, Feasible) else None

    def __init__(
        self,
        problem: PlacementProblem,
        placed: Feasible,
        later: list[PodGroup],
        size: int,
        left: TimeLeft,
    ) -> None:
        self.placing, self.later, self.left = PlacementChecker(problem, left), later, left
        self.on = {r.name: [removal_step(pod, r.name) for pod in r.running] for r in problem.nodes}
        for step in placed.steps:
            check_deadline(left)
            self.placing.place(step.group, step.node, step.count)
            self.on[step.node].append(PlacementStep(step.group, step.node, -step.count))
        self.names = sorted(self.on, key=lambda name: -self.placing.free[name].get("cpu", 0))
        self.at: dict[PodGroup, int] = {}
        pods = sorted(
            -sum(s.count for s in own if needs_rescheduling(s.group)) for own in self.on.values()
        )
        spare = size + sum(pods[len(pods) - size :]) + sum(group.count for group in later)
        groups = Counter(
            s.group for own in self.on.values() for s in own if needs_rescheduling(s.group)
        )
        groups.update(later)
        for group in groups:
            self.placing.pods(group)
        self.wide = {
            tally
            for group in groups
            for tally in self.placing.pods(group).apart
            if len(tally.domains.nodes) < len(tally.domains.of)
        }
        pays = [group for group, nodes in groups.items() if size > 1 or nodes > spare / 4]
        self.safe = {group for group in pays if self._has_places(group, spare)}
        self.is_never_needed = len(self.safe) == len(groups)

    def _has_places(self, group: PodGroup, spare: int) -> bool:
        """Return whether ``spare`` nodes accept a pod of the group, in each of its spread domains.

        Each lost node and each moved pod rules out at most one of them, and the emptiest domain
        always accepts a pod. The pod therefore fits after any loss.
        """
        check_deadline(self.left)
        pods = self.placing.pods(group)
        if pods.near or len(pods.spread) > 1 or any(claim.one_pod for claim in group.claims):
            return False
        if not self.wide.isdisjoint((*pods.apart, *pods.counted_by)):
            return False
        parts: list[Iterable[str]] = [self.names]
        for spread, tally in pods.spread:
            of, sizes = tally.domains.of, tally.domains.nodes
            if len(sizes) < (spread.min_domains or 1) or min(sizes.values()) < spare:
                return False
            parts = [_nodes_in_domain(value, of, self.names) for value in sizes]
        for part in parts:
            places = (name for name in part if not self.placing.objection_of_node(group, name))
            if next(islice(places, spare - 1, None), None) is None:
                return False
        return True

    def works(self, names: Sequence[str]) -> bool:
        """Return whether first fit can place every pod after these nodes are lost."""
        placing = self.placing
        steps = [step for name in names for step in self.on[name]]
        waiting = [(step.group, -step.count) for step in steps if needs_rescheduling(step.group)]
        waiting += [(group, group.count) for group in self.later]
        waiting = [each for each in waiting if each[0] not in self.safe]
        if not waiting:
            return True
        waiting.sort(key=lambda w: (bool(placing.pods(w[0]).near), -w[0].requests.get("cpu", 0)))
        placing.take(steps)
        for name in names:
            placing.set_gone(name, True)
        works = all(self._place(group, steps) for group, pods in waiting for _ in range(pods))
        for name in names:
            placing.set_gone(name, False)
        placing.undo(steps)
        return works

    def _place(self, group: PodGroup, steps: list[PlacementStep]) -> bool:
        """Place one pod on the next node that accepts it, starting from the group's last node."""
        check_deadline(self.left)
        first = self.at.get(group, len(self.at) % len(self.names))
        for at in chain(range(first, len(self.names)), range(first)):
            if self.placing.objection(group, self.names[at]) is None:
                self.placing.place(group, self.names[at])
                steps.append(PlacementStep(group, self.names[at]))
                self.at[group] = at
                return True
        return False


def _nodes_in_domain(value: str, of: Mapping[str, str], names: Iterable[str]) -> Iterator[str]:
    return (name for name in names if of.get(name) == value)
