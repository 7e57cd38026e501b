"""What the scheduler believes to be on each node: its cache, the assumed pods included.

Models ``internal/cache``. Rules of this file: a pod that was *assumed* (the binding is on its way)
counts as if it were bound, until the cache shows it bound or the binding has failed.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property, lru_cache
from itertools import chain
from operator import attrgetter
from typing import Any

from attrs import field, frozen

from wavetank.model.api.meta import KubeObject
from wavetank.model.api.node import Node
from wavetank.model.api.pod import (
    Container,
    ContainerPort,
    Pod,
    PodSpec,
    ResourceRequirements,
    is_terminal,
)
from wavetank.model.api.pod_requests import requests_of
from wavetank.model.api.selectors import LabelSelector, node_affinity_matches, satisfies
from wavetank.model.api.service import Service
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.same import Same
from wavetank.model.scheduler.storage import Storage, storage_of
from wavetank.model.scheduler.terms import Namespaces, Term, terms_of


def selects(pod: Pod, node: Node) -> bool:
    """Whether the node is one of those that the pod asks for, by its selector and affinity."""
    required = None if pod.spec.affinity is None else pod.spec.affinity.node
    meta = node.metadata
    return node_affinity_matches(pod.spec.node_selector, required, meta.labels, meta.name)


def pod_requests(pod: Pod) -> FrozenMap[str, int]:
    """What a pod asks for, by resource, and one of ``pods``."""
    return _requests_of_spec(Same(pod.spec))


@lru_cache(maxsize=1024)
def _requests_of_spec(spec: Same[PodSpec]) -> FrozenMap[str, int]:
    """A pod is asked about once for every node, so its spec is looked for first."""
    it = spec.it
    return _requests_of(Same(it.containers), Same(it.init_containers), it.resources, it.overhead)


@lru_cache(maxsize=1024)
def _requests_of(
    containers: Same[tuple[Container, ...]],
    init_containers: Same[tuple[Container, ...]],
    resources: ResourceRequirements | None,
    overhead: FrozenMap[str, int],
) -> FrozenMap[str, int]:
    """What a spec with these asks for; the pods of one template share them."""
    spec = PodSpec(
        containers.it, init_containers=init_containers.it, resources=resources, overhead=overhead
    )
    return FrozenMap({"pods": 1, **requests_of(spec)})


COUNTED_AT_LEAST: FrozenMap[str, int] = FrozenMap({"cpu": 100, "memory": 200 * 1024**2})
"""What a container that requests nothing of these counts as when nodes are scored (millicores,
bytes): else all such pods would go to one node. See ``pkg/scheduler/util/pod_resources.go``."""


@lru_cache(maxsize=1024)
def _counted(spec: Same[PodSpec]) -> FrozenMap[str, int]:
    it = spec.it
    containers, first = _at_least(Same(it.containers)), _at_least(Same(it.init_containers))
    return _requests_of(containers, first, it.resources, it.overhead)


@lru_cache(maxsize=1024)
def _at_least(containers: Same[tuple[Container, ...]]) -> Same[tuple[Container, ...]]:
    def counted(container: Container) -> Container:
        requests = FrozenMap({**COUNTED_AT_LEAST, **container.requests})
        return evolve(container, resources=evolve(container.resources, requests=requests))

    return Same(tuple(map(counted, containers.it)))


def counted_requests(pod: Pod) -> FrozenMap[str, int]:
    """What a pod counts as when nodes are scored, see :data:`COUNTED_AT_LEAST`."""
    return _counted(Same(pod.spec))


def host_ports(pod: Pod) -> list[ContainerPort]:
    """What its containers and sidecars listen on at the node's own address."""
    running = pod.spec.containers
    if pod.spec.init_containers:
        running += tuple(c for c in pod.spec.init_containers if c.restart_policy == "Always")
    return [port for each in running for port in each.ports if port.host_port]


@frozen
class NodeInfo:
    """A node, the pods on it, and what they request in all.

    ``node``: as cached. ``pods``: those bound to it or assumed there that have not ended.
    ``requested``: the sum of their requests by resource; ``counted``: of what they count as when
    nodes are scored.
    """

    node: Node
    pods: tuple[Pod, ...] = ()
    requested: Mapping[str, int] = FrozenMap()
    counted: Mapping[str, int] = FrozenMap()

    @property
    def name(self) -> str:
        """The node's name."""
        return self.node.metadata.name

    @cached_property
    def ports(self) -> Sequence[ContainerPort]:
        """Those of the node that are taken."""
        return [port for pod in self.pods for port in host_ports(pod)]

    @cached_property
    def images(self) -> Mapping[str, int]:
        """Bytes of the images that it has, by each of their names."""
        return {name: each.size_bytes for each in self.node.status.images for name in each.names}

    @cached_property
    def terms(self) -> Mapping[Term, int]:
        """What its pods say about other pods, and how many of them say it."""
        found: dict[Term, int] = {}
        for pod in self.pods:
            for term in terms_of(pod):
                found[term] = found.get(term, 0) + 1
        return found

    @cached_property
    def label_values(self) -> frozenset[str]:
        """Of all its pods: most selectors can tell by them that they find nobody here."""
        return frozenset().union(*[pod.metadata.labels.values() for pod in self.pods])

    def labelled(self, selector: LabelSelector | None) -> Sequence[Pod]:
        """Its pods with such labels, of any namespace."""
        if selector is None or not self.label_values.issuperset(selector.match_labels.values()):
            return ()
        pods: Sequence[Pod] = self.pods
        for key, value in selector.match_labels.items():
            pods = [pod for pod in pods if pod.metadata.labels.get(key) == value]
        for each in selector.match_expressions:
            if each.operator == "In" and self.label_values.isdisjoint(each.values):
                return ()
            pods = [pod for pod in pods if satisfies(each, pod.metadata.labels)]
        return pods


_NAME = attrgetter("node.metadata.name")


@frozen(slots=False)
class Snapshot:
    """All nodes by name, as one scheduling cycle sees them.

    ``nodes``: ascending by name. ``services``, ``owners`` (selectors of controllers by kind,
    namespace and name): with whose other pods a pod is spread that says nothing itself.
    ``storage``: claims and volumes, None where nobody binds them. ``namespaces``: their labels.
    ``has_affinity``: False only if no pod there has any, which spares looking.
    """

    nodes: tuple[NodeInfo, ...]
    services: tuple[Service, ...] = ()
    storage: Storage | None = None
    owners: Mapping[tuple[str, str, str], LabelSelector | None] = FrozenMap()
    namespaces: Namespaces = FrozenMap()
    has_affinity: bool = field(default=True, eq=False)

    def named(self, name: str) -> NodeInfo | None:
        """The node of this name, None when there is none."""
        at = bisect_left(self.nodes, name, key=_NAME)
        return self.nodes[at] if at < len(self.nodes) and self.nodes[at].name == name else None


def take_snapshot(
    nodes: Iterable[Node], pods: Iterable[Pod], services: Iterable[Service] = ()
) -> Snapshot:
    """The snapshot of these objects.

    A pod that has ended takes nothing; one that is being deleted does, until it is gone.
    """
    on: dict[str, list[Pod]] = {}
    for pod in pods:
        if not is_terminal(pod):
            on.setdefault(pod.spec.node_name, []).append(pod)
    infos = [
        with_pods(NodeInfo(node), on.get(node.metadata.name, ()))
        for node in sorted(nodes, key=lambda node: node.metadata.name)
    ]
    return Snapshot(tuple(infos), tuple(services), has_affinity=any(map(_has_affinity, infos)))


def snapshot_of_objects(objects: Iterable[KubeObject]) -> Snapshot:
    """The snapshot of a cluster with these objects, of any kinds.

    Claims count if there is a volume, a StorageClass or a CSINode among them.
    """
    of: dict[str, list[Any]] = defaultdict(list)
    for obj in objects:
        of[obj.kind].append(obj)
    has_storage = not of.keys().isdisjoint(("PersistentVolume", "StorageClass", "CSINode"))
    return evolve(
        take_snapshot(of["Node"], of["Pod"], of["Service"]),
        storage=storage_of(chain(*of.values()), is_whole=False) if has_storage else None,
        owners={
            (each.kind, each.metadata.namespace, each.metadata.name): each.spec.selector
            for each in (*of["ReplicaSet"], *of["StatefulSet"])
        },
        namespaces=FrozenMap({e.metadata.name: e.metadata.labels for e in of["Namespace"]}),
    )


def with_assumed(snapshot: Snapshot, assumed: Iterable[tuple[Pod, str]]) -> Snapshot:
    """The snapshot with these pods on these nodes as well."""
    on: dict[str, list[Pod]] = {}
    for pod, where in assumed:
        if not is_terminal(pod):
            on.setdefault(where, []).append(pod)
    infos = filter(None, map(snapshot.named, on))
    changed = {info.name: _with_pods(Same(info), tuple(map(Same, on[info.name]))) for info in infos}
    return with_nodes(snapshot, changed)


def with_node(snapshot: Snapshot, info: NodeInfo) -> Snapshot:
    """The snapshot with one node as it would be."""
    is_so = snapshot.named(info.name) is info
    return snapshot if is_so else with_nodes(snapshot, {info.name: info})


def with_nodes(snapshot: Snapshot, changed: Mapping[str, NodeInfo | None]) -> Snapshot:
    """The snapshot in which the nodes of these names are new, otherwise, or (None) gone."""
    nodes = list(snapshot.nodes)
    for name, info in changed.items():
        at = bisect_left(nodes, name, key=_NAME)
        is_there = at < len(nodes) and nodes[at].name == name
        nodes[at : at + is_there] = () if info is None else (info,)
    has_affinity = snapshot.has_affinity or any(map(_has_affinity, filter(None, changed.values())))
    return evolve(snapshot, nodes=tuple(nodes), has_affinity=has_affinity)


def without_pod(info: NodeInfo, pod: Pod) -> NodeInfo:
    """The node without this very pod of its own."""
    requested, counted = (
        {name: amount - less.get(name, 0) for name, amount in had.items()}
        for had, less in (
            (info.requested, pod_requests(pod)),
            (info.counted, counted_requests(pod)),
        )
    )
    return NodeInfo(info.node, tuple([e for e in info.pods if e is not pod]), requested, counted)


def only_with(info: NodeInfo, pods: Iterable[Pod]) -> NodeInfo:
    """The node with these pods and no others."""
    return with_pods(NodeInfo(info.node), pods)


def with_pods(info: NodeInfo, pods: Iterable[Pod]) -> NodeInfo:
    """The node with these pods as well."""
    more = tuple(pods)
    requested = _sum(info.requested, map(pod_requests, more))
    counted = _sum(info.counted, map(counted_requests, more))
    return NodeInfo(info.node, (*info.pods, *more), requested, counted)


def _sum(had: Mapping[str, int], more: Iterable[Mapping[str, int]]) -> dict[str, int]:
    total = dict(had)
    for each in more:
        for name, amount in each.items():
            total[name] = total.get(name, 0) + amount
    return total


@lru_cache(maxsize=1024)
def _with_pods(info: Same[NodeInfo], pods: tuple[Same[Pod], ...]) -> NodeInfo:
    """The same object for the same pods: most nodes stay as they were for the pod before."""
    return with_pods(info.it, [pod.it for pod in pods])


def _has_affinity(info: NodeInfo) -> bool:
    return any(pod.spec.affinity is not None for pod in info.pods)
