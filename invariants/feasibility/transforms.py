"""The problem as it is after something has happened: nodes lost or cordoned, steps taken."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence

from attrs import evolve

from wavetank.invariants.feasibility.grouping import with_running
from wavetank.invariants.feasibility.messages import format_names
from wavetank.invariants.feasibility.problem import (
    CORDON_TAINT,
    NodeCapacity,
    PlacementProblem,
    PodGroup,
    RunningPod,
    affinity_of,
    counts_for_spread,
    format_object_name,
    selector_allows,
    spreads_of,
    term_matches,
)
from wavetank.invariants.feasibility.results import PlacementStep
from wavetank.model.api.selectors import Taint
from wavetank.model.frozen_map import FrozenMap

UNREACHABLE_TAINT = Taint("node.kubernetes.io/unreachable", "", "NoSchedule")


def needs_rescheduling(group: PodGroup) -> bool:
    """Whether such a pod needs another place when its node is gone."""
    return not group.tied and not group.stopping


def displaced_groups(pods: Iterable[RunningPod]) -> tuple[PodGroup, ...]:
    """Those of the pods that need another place, as groups; without an owner by their names."""
    names: dict[PodGroup, list[str]] = defaultdict(list)
    for pod in pods:
        if needs_rescheduling(pod.group):
            names[pod.group].append(pod.name)
    return tuple(
        evolve(
            group,
            count=len(own),
            name=format_object_name("Pod", group.namespace, format_names(own)),
        )
        if group.name.startswith("Pod ") and all(own)
        else evolve(group, count=len(own))
        for group, own in names.items()
    )


def without_nodes(
    problem: PlacementProblem, names: Collection[str], *, not_ready: bool = False
) -> PlacementProblem:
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
        spec = evolve(room.node.spec, taints=(*room.node.spec.taints, UNREACHABLE_TAINT))
        nodes.append(NodeCapacity(evolve(room.node, spec=spec), FrozenMap()))
    more = displaced_groups(pod for room in lost for pod in room.running)
    return PlacementProblem((*waiting, *more), tuple(nodes), problem.whole)


def cordon_nodes(problem: PlacementProblem, names: Collection[str]) -> PlacementProblem:
    """The nodes take no more pods but those that tolerate it; they get the taint for that too."""

    def cordon(room: NodeCapacity) -> NodeCapacity:
        spec = evolve(
            room.node.spec, unschedulable=True, taints=(*room.node.spec.taints, CORDON_TAINT)
        )
        return evolve(room, node=evolve(room.node, spec=spec))

    return evolve(problem, nodes=tuple(cordon(r) if r.name in names else r for r in problem.nodes))


def drain_nodes(problem: PlacementProblem, names: Collection[str]) -> PlacementProblem:
    """The nodes are cordoned, and their pods are to be placed, but those that are tied to them."""
    evicted = [
        (room.name, pod)
        for room in problem.nodes
        if room.name in names
        for pod in room.running
        if not pod.group.tied
    ]
    groups = (*problem.groups, *displaced_groups(pod for _, pod in evicted))
    return apply_steps(
        cordon_nodes(problem, names), [removal_step(pod, name) for name, pod in evicted], groups
    )


def without_terminating_pods(problem: PlacementProblem) -> PlacementProblem:
    """The pods that are terminating are gone."""
    gone = [
        removal_step(pod, r.name) for r in problem.nodes for pod in r.running if pod.group.stopping
    ]
    return apply_steps(problem, gone, problem.groups) if gone else problem


def removal_step(pod: RunningPod, node: str) -> PlacementStep:
    """The step by which the pod leaves its node."""
    return PlacementStep(pod.group, node, -1, pod.name)


def apply_steps(
    problem: PlacementProblem, steps: Iterable[PlacementStep], groups: Iterable[PodGroup] = ()
) -> PlacementProblem:
    """The problem of placing these groups once the steps are taken. New pods have no name."""
    change: dict[str, Counter[RunningPod]] = defaultdict(Counter)
    for step in steps:
        change[step.node][RunningPod(step.pod, step.group)] += step.count
    nodes = []
    for room in problem.nodes:
        if room.name in change:
            pods = Counter(room.running)
            pods.update(change[room.name])
            room = with_running(room, pods.elements())
        nodes.append(room)
    return PlacementProblem(
        tuple(group for group in groups if group.count), tuple(nodes), problem.whole
    )


def relax_dependent_constraints(group: PodGroup, helpers: Sequence[PodGroup]) -> PodGroup:
    """The group without the affinity and spread that these pods count for.

    They may have let it in before they left. What has no placement without them even so has none
    whenever they leave.
    """
    spec, terms = group.spec, affinity_of(group.spec)
    if not terms and not spec.topology_spread_constraints:
        return group
    spreads = spreads_of(spec)
    if any(counts_for_spread(s, it.namespace, it.labels, group) for s in spreads for it in helpers):
        spec = evolve(spec, topology_spread_constraints=())  # each narrows the others' domains
    if spec.affinity and any(
        term_matches(term, group.namespace, it.namespace, it.labels)
        for term in terms
        for it in helpers
    ):
        spec = evolve(spec, affinity=evolve(spec.affinity, pod_affinity=None))
    return evolve(group, spec=spec)
