"""The problem as it is after something has happened: nodes lost or cordoned, steps taken."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence

from attrs import evolve

from wavetank.invariants.feasibility.answers import Step
from wavetank.invariants.feasibility.grouping import with_running
from wavetank.invariants.feasibility.problem import (
    CORDON,
    NodeRoom,
    PodGroup,
    Problem,
    Running,
    affinity_of,
    applies,
    named,
    selector_allows,
    spread_counts,
    spreads_of,
)
from wavetank.invariants.feasibility.words import some
from wavetank.model.api.selectors import Taint
from wavetank.model.frozen_map import FrozenMap

UNREACHABLE = Taint("node.kubernetes.io/unreachable", "", "NoSchedule")


def moves(group: PodGroup) -> bool:
    """Whether such a pod needs another place when its node is gone."""
    return not group.tied and not group.stopping


def displaced(pods: Iterable[Running]) -> tuple[PodGroup, ...]:
    """Those of the pods that need another place, as groups; without an owner by their names."""
    names: dict[PodGroup, list[str]] = defaultdict(list)
    for pod in pods:
        if moves(pod.group):
            names[pod.group].append(pod.name)
    return tuple(
        evolve(group, count=len(own), name=named("Pod", group.namespace, some(own)))
        if group.name.startswith("Pod ") and all(own)
        else evolve(group, count=len(own))
        for group, own in names.items()
    )


def without_nodes(problem: Problem, names: Collection[str], *, not_ready: bool = False) -> Problem:
    """The nodes are lost, and their pods are to be placed, but those that end with their node.

    ``not_ready``: their Node objects stay, and so their domains still count for topology spread.
    """
    gone = set(names)
    lost = [room for room in problem.nodes if room.name in gone]
    nodes = [room for room in problem.nodes if room.name not in gone]
    waiting = [
        group
        for group in problem.groups
        if not group.tied
        or (group.spec.node_name not in gone and any(selector_allows(group, r.node) for r in nodes))
    ]
    for room in lost if not_ready else ():
        spec = evolve(room.node.spec, taints=(*room.node.spec.taints, UNREACHABLE))
        nodes.append(NodeRoom(evolve(room.node, spec=spec), FrozenMap()))
    more = displaced(pod for room in lost for pod in room.running)
    return Problem((*waiting, *more), tuple(nodes), problem.whole)


def cordoned(problem: Problem, names: Collection[str]) -> Problem:
    """The nodes take no more pods but those that tolerate it; they get the taint for that too."""

    def cordon(room: NodeRoom) -> NodeRoom:
        spec = evolve(room.node.spec, unschedulable=True, taints=(*room.node.spec.taints, CORDON))
        return evolve(room, node=evolve(room.node, spec=spec))

    return evolve(problem, nodes=tuple(cordon(r) if r.name in names else r for r in problem.nodes))


def drained(problem: Problem, names: Collection[str]) -> Problem:
    """The nodes are cordoned, and their pods are to be placed, but those that are tied to them."""
    evicted = [
        (room.name, pod)
        for room in problem.nodes
        if room.name in names
        for pod in room.running
        if not pod.group.tied
    ]
    groups = (*problem.groups, *displaced(pod for _, pod in evicted))
    return after(cordoned(problem, names), [leaves(pod, name) for name, pod in evicted], groups)


def in_a_while(problem: Problem) -> Problem:
    """The pods that are terminating are gone."""
    gone = [leaves(pod, r.name) for r in problem.nodes for pod in r.running if pod.group.stopping]
    return after(problem, gone, problem.groups) if gone else problem


def leaves(pod: Running, node: str) -> Step:
    """The step by which the pod leaves its node."""
    return Step(pod.group, node, -1, pod.name)


def after(problem: Problem, steps: Iterable[Step], groups: Iterable[PodGroup] = ()) -> Problem:
    """The problem of placing these groups once the steps are taken. New pods have no name."""
    change: dict[str, Counter[Running]] = defaultdict(Counter)
    for step in steps:
        change[step.node][Running(step.pod, step.group)] += step.count
    nodes = []
    for room in problem.nodes:
        if room.name in change:
            pods = Counter(room.running)
            pods.update(change[room.name])
            room = with_running(room, pods.elements())
        nodes.append(room)
    return Problem(tuple(group for group in groups if group.count), tuple(nodes), problem.whole)


def unaided(group: PodGroup, helpers: Sequence[PodGroup]) -> PodGroup:
    """The group without the affinity and spread that these pods count for.

    They may have let it in before they left. What has no placement without them even so has none
    whenever they leave.
    """
    spec, terms = group.spec, affinity_of(group.spec)
    if not terms and not spec.topology_spread_constraints:
        return group
    spreads = spreads_of(spec)
    if any(spread_counts(s, it.namespace, it.labels, group) for s in spreads for it in helpers):
        spec = evolve(spec, topology_spread_constraints=())  # each narrows the others' domains
    if spec.affinity and any(
        applies(term, group.namespace, it.namespace, it.labels) for term in terms for it in helpers
    ):
        spec = evolve(spec, affinity=evolve(spec.affinity, pod_affinity=None))
    return evolve(group, spec=spec)
