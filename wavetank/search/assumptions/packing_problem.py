"""How many pods of a workload one node or zone can hold, as a question of feasibility.

"At least k of these pods are in this domain" is written as an extended resource that k pods request
and only the domain's nodes have. Unlike a node selector, it leaves the domains of topology spread
constraints as they are. ``decide_feasibility`` then answers, with z3 if nothing cheaper does.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import Any

from attrs import evolve

from wavetank.invariants.feasibility import (
    Feasible,
    PlacementProblem,
    PodGroup,
    StorageIndex,
    Undecided,
    build_problem,
    decide_feasibility,
)
from wavetank.invariants.feasibility.deadline import WorkLimit, share_of_deadline
from wavetank.invariants.feasibility.grouping import with_volume_requirements
from wavetank.invariants.feasibility.placement_checker import PlacementChecker
from wavetank.invariants.feasibility.problem import hard_spread_constraints
from wavetank.invariants.feasibility.solve import first_fit
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_active
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.volume_binding import waits_for_first_consumer
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.controllers.deployment_scaling import ResolvedStrategy
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.grouping import group_by
from wavetank.model.scheduler.config import PlannedPods
from wavetank.search.assumptions.layouts import (
    NODE,
    Domain,
    Layout,
    WorkloadPods,
    failure_domains,
    pods_by_workload,
)

type Goals = Mapping[str, tuple[Domain, int]]
"""By workload, a domain and the least number of its pods there."""

TOTAL_WORK = 5.0
WORK_PER_QUESTION = 0.5
"""The solvers' limits, in the deterministic units of ``WorkLimit``."""


class PackingProblem:
    """The pods of a ``settled`` cluster, of which those not bound at the ``start`` can move.

    - ``workloads``: the active pods by workload.
    - ``movable``: by workload, a group of one for each pod that the scheduler placed.
    - ``was_undecided``: whether the solver has left a question open.
    """

    def __init__(self, start: ControlPlane, settled: ControlPlane) -> None:
        self.nodes: Sequence[Node] = settled.objects(Node)
        self.domains = failure_domains(self.nodes)
        self.workloads = pods_by_workload(settled)
        self._storage = _storage_before_scheduling(start, settled)
        self._work = WorkLimit(TOTAL_WORK)
        self.was_undecided = False
        bound = {pod.metadata.uid for pod in start.objects(Pod) if pod.spec.node_name}
        self.movable: dict[str, list[PodGroup]] = {}
        moved: set[str] = set()
        for name, workload in self.workloads.items():
            pods = [p for p in workload.pods if p.spec.node_name and p.metadata.uid not in bound]
            if pods and not is_pinned(workload) and _selector_of(workload) is not None:
                self.movable[name] = [unbound_group(name, pod, self._storage) for pod in pods]
                moved.update(map(key_of, pods))
        self._bound = [pod for pod in settled.objects(Pod) if pod.spec.node_name and is_active(pod)]
        self._fixed = self._problem_with(pod for pod in self._bound if key_of(pod) not in moved)
        self._checker = PlacementChecker(self._fixed)
        self._staying = {
            name: Counter(pod.spec.node_name for pod in each.pods if key_of(pod) not in moved)
            for name, each in self.workloads.items()
        }

    def _problem_with(self, pods: Iterable[Pod]) -> PlacementProblem:
        return build_problem(self.nodes, pods, whole=True, storage=self._storage)

    def distinct_domains(self) -> list[Domain]:
        """Return one of each class of equivalent nodes and zones: nodes first, the largest first.

        Nodes are equivalent if they have the same resources, admit the same workloads, and are in
        equivalent zones. The one with the most free resources stands for them.
        """
        empty = PlacementChecker(self._problem_with(()))
        groups = [
            _without_pod_affinity(unbound_group(name, each.pods[0], self._storage))
            for name, each in self.workloads.items()
            if not is_pinned(each)
        ]
        numbers: dict[Hashable, int] = {}
        admitted = {}
        kind = {}
        for node in self.nodes:
            name = node.metadata.name
            admitted[name] = tuple(empty.objection_of_node(g, name) is None for g in groups)
            kind[name] = numbers.setdefault((node.status.allocatable, admitted[name]), len(numbers))
        members = {each: tuple(sorted(kind[name] for name in each.nodes)) for each in self.domains}
        zone = {name: members[each] for each in self.domains for name in each.nodes}

        def order(domain: Domain) -> tuple[int, ...]:
            free = [self._checker.free[name] for name in domain.nodes]
            return (
                domain.level != NODE,
                -max(sum(admitted[name]) for name in domain.nodes),
                *(-sum(each.get(resource, 0) for each in free) for resource in ("cpu", "memory")),
                -len(zone[domain.nodes[0]]),
            )

        usable = (each for each in self.domains if any(any(admitted[name]) for name in each.nodes))
        classes = group_by(sorted(usable, key=order), lambda e: (members[e], zone[e.nodes[0]]))
        return [first for first, *_ in classes.values()]

    def upper_bound(self, workload: str, domain: Domain) -> int:
        """Return how many of its pods fit in the domain if no other movable pod exists.

        Pod affinity and topology spread are ignored, since other pods can help to satisfy them.
        """
        groups = [_without_pod_affinity(each) for each in self.movable[workload]]
        return domain.count(self._staying[workload]) + len(_fill(self._checker, groups, domain))

    def solve(self, goals: Goals) -> Layout | None:
        """Return places for all movable pods that reach the goals; None if none was found."""
        groups: Counter[PodGroup] = Counter()
        offered: dict[str, dict[str, int]] = defaultdict(dict)
        for number, (workload, (domain, least)) in enumerate(goals.items()):
            resource = f"wavetank.invalid/domain-{number}"
            pods = list(self.movable[workload])
            fitting = _fill(self._checker, list(map(_without_pod_affinity, pods)), domain)
            needed = max(0, least - domain.count(self._staying[workload]))
            if len(fitting) < needed:
                return None
            for index in fitting[:needed]:
                pod = pods.pop(index)
                spec = evolve(pod.spec, overhead=pod.spec.overhead.set(resource, 1))
                pods.insert(index, evolve(pod, spec=spec))
            groups.update(pods)
            for name in domain.nodes:
                offered[name][resource] = needed
        groups.update(g for name, pods in self.movable.items() if name not in goals for g in pods)
        problem = PlacementProblem(
            tuple(evolve(group, count=count) for group, count in groups.items()),
            tuple(evolve(n, free=n.free.update(offered[n.name])) for n in self._fixed.nodes),
            whole=True,
        )
        left = share_of_deadline(self._work, 1, WORK_PER_QUESTION)
        result = first_fit(problem) or decide_feasibility(problem, left=left, explain=False)
        self.was_undecided |= isinstance(result, Undecided)
        if not isinstance(result, Feasible):
            return None
        layout = {name: Counter(staying) for name, staying in self._staying.items()}
        for step in result.steps:
            layout[step.group.name][step.node] += step.count
        return layout

    def planned_pods(self, layout: Layout) -> tuple[PlannedPods, ...]:
        """Return the scheduler's setting that leads to this layout."""
        return tuple(
            PlannedPods(
                pods[0].namespace,
                selector,
                FrozenMap({node: count for node, count in layout[name].items() if node}),
            )
            for name, pods in self.movable.items()
            if (selector := _selector_of(self.workloads[name])) is not None
        )

    def later_counts(
        self, domain: Domain, replicas: Mapping[str, int]
    ) -> Iterator[tuple[str, int]]:
        """Yield how many of each workload's ``replicas`` may be in the domain once it is replaced.

        This is an estimate, in which the other workloads stay where they are.
        """
        checker = PlacementChecker(self._problem_with(self._bound))
        for name, count in replicas.items():
            workload = self.workloads[name]
            if count < 2 or workload.owner is None or is_pinned(workload):
                continue
            pods = [unbound_group(name, pod, self._storage) for pod in workload.pods]
            own = {(pod.metadata.name, pod.spec.node_name) for pod in workload.pods}
            running = [
                (each.group, node)
                for node in dict.fromkeys(pod.spec.node_name for pod in workload.pods)
                if node in checker.rooms
                for each in checker.rooms[node].running
                if (each.name, node) in own and each.group.namespace == pods[0].namespace
            ]
            pods += [evolve(pods[0], claims=())] * (count + _counted_surge(workload) - len(pods))
            for group, node in running:
                checker.place(group, node, -1)
            yield name, min(count, len(_fill(checker, pods, domain, with_spread=True)))
            for group, node in running:
                checker.place(group, node)


def _fill(
    checker: PlacementChecker, pods: Sequence[PodGroup], domain: Domain, with_spread: bool = False
) -> list[int]:
    """Return the indexes of the pods that the domain takes, one by one. The checker is restored.

    ``with_spread`` applies topology spread, and puts the pods that it refuses on other nodes.
    """
    objection = checker.objection if with_spread else checker.objection_of_node
    placed: dict[int, str] = {}
    for index, pod in enumerate(pods):
        others = checker.rooms if with_spread and hard_spread_constraints(pod.spec) else ()
        if name := next((n for n in chain(domain.nodes, others) if not objection(pod, n)), None):
            checker.place(pod, name)
            placed[index] = name
    for index, name in reversed(placed.items()):
        checker.place(pods[index], name, -1)
    return [index for index, name in placed.items() if name in domain.nodes]


def unbound_group(name: str, pod: Pod, storage: StorageIndex | None) -> PodGroup:
    """Return a pod as a group of one that has yet to be placed."""
    meta = pod.metadata
    group = PodGroup(name, 1, meta.namespace, meta.labels, evolve(pod.spec, node_name=""))
    return with_volume_requirements(group, storage)


def _without_pod_affinity(group: PodGroup) -> PodGroup:
    affinity = group.spec.affinity
    if affinity is None or not affinity.pod:
        return group
    return evolve(group, spec=evolve(group.spec, affinity=evolve(affinity, pod_affinity=None)))


def _counted_surge(workload: WorkloadPods) -> int:
    """Return the extra pods of a rollout that count for its spread constraints, and then go."""
    spec = workload.owner.spec
    spreads = hard_spread_constraints(workload.pods[0].spec)
    if workload.owner.kind != "Deployment" or spec.strategy.type != "RollingUpdate":
        return 0
    if all("pod-template-hash" in each.match_label_keys for each in spreads):
        return 0
    strategy = spec.strategy
    return ResolvedStrategy.of(
        spec.replicas, strategy.max_surge, strategy.max_unavailable
    ).max_surge


def is_pinned(workload: WorkloadPods) -> bool:
    """Return whether a workload's template sets nodeName, so that no scheduler sees its pods."""
    template = getattr(getattr(workload.owner, "spec", None), "template", None)
    return template is not None and bool(template.spec.node_name)


def _selector_of(workload: WorkloadPods) -> LabelSelector | None:
    """Return a selector for its present and future pods, or None if they have no labels."""
    if workload.owner is not None and workload.owner.kind not in ("Job", "CronJob"):
        selector: LabelSelector | None = workload.owner.spec.selector
        return selector
    # A Job's own selector names its UID, which depends on the order of events.
    first, *others = (pod.metadata.labels for pod in workload.pods)
    shared = {
        key: value
        for key, value in first.items()
        if not key.endswith("controller-uid") and all(each.get(key) == value for each in others)
    }
    return LabelSelector(FrozenMap(shared)) if shared else None


def _storage_before_scheduling(start: ControlPlane, settled: ControlPlane) -> StorageIndex | None:
    """Return the storage objects, without the bindings that followed the scheduler's choices."""
    volumes = {key_of(each): each for each in settled.objects("PersistentVolume")}
    if not volumes:
        return None
    classes = settled.objects("StorageClass")
    before = StorageIndex([*start.objects("PersistentVolumeClaim"), *classes])
    initial_volumes = {key_of(each): each for each in start.objects("PersistentVolume")}
    claims: list[Any] = []
    for claim in settled.objects("PersistentVolumeClaim"):
        is_delayed = waits_for_first_consumer(before.classes.get(claim.spec.storage_class_name))
        was_bound = before.claims.get(key_of(claim), None)
        if is_delayed and not (was_bound and "volumeName" in was_bound.spec.rest):
            name = claim.spec.rest.get("volumeName", "")
            if volumes.pop(name, None) and name in initial_volumes:
                volumes[name] = initial_volumes[name]
            spec = evolve(claim.spec, rest=claim.spec.rest.discard("volumeName"))
            meta = evolve(claim.metadata, annotations=FrozenMap())
            claim = type(claim)(meta, spec)
        claims.append(claim)
    return StorageIndex([*claims, *volumes.values(), *classes, *settled.objects("CSINode")])
