"""The placement problem: groups of equal pods, nodes with what is left of them.

Rules of this file: no solver. Pods that are alike in all that placement looks at form one group.
What runs already is part of the nodes: it takes resources and host ports, and keeps others away by
anti-affinity.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property

from attrs import frozen

from wavetank.invariants.feasibility.volumes import Claim
from wavetank.invariants.selection import (
    find_untolerated_taint,
    matches_node_affinity,
    selector_matches,
)
from wavetank.model.api.affinity import PodAffinityTerm
from wavetank.model.api.node import Node
from wavetank.model.api.pod import PodSpec, TopologySpreadConstraint
from wavetank.model.api.selectors import LabelSelector, NodeSelectorTerm, Taint
from wavetank.model.frozen_map import FrozenMap

HOSTNAME_LABEL = "kubernetes.io/hostname"

CORDON_TAINT = Taint("node.kubernetes.io/unschedulable", "", "NoSchedule")

MAX_PLACED_PODS = 10_000_000
"""So many pods are placed at most; counting refutes any number of them."""

Label = tuple[str, str]


@frozen(cache_hash=True)
class PodGroup:
    """So many equal pods, known to the user as ``name`` (``Deployment web``, ``Pod db``).

    ``claims``: what the volumes of ``spec`` ask of a node. ``tied``: they end with their node, as
    those of a DaemonSet do. ``stopping``: they are being deleted; they hold their room, count for
    no spread, and need no other place.
    """

    name: str
    count: int
    namespace: str
    labels: FrozenMap[str, str]
    spec: PodSpec
    claims: tuple[Claim, ...] = ()
    tied: bool = False
    stopping: bool = False

    @cached_property
    def requests(self) -> Mapping[str, int]:
        """What each of the pods asks for, by resource; none of it is 0."""
        return {name: amount for name, amount in requests_of(self.spec).items() if amount}

    @cached_property
    def ports(self) -> tuple[HostPort, ...]:
        """The ports of its node that each of the pods takes."""
        return host_ports_of(self.spec)


@frozen(order=True)
class HostPort:
    """A port on a node's own addresses. ``ip`` "": on all of them."""

    port: int
    protocol: str = "TCP"
    ip: str = ""

    def clashes(self, other: HostPort) -> bool:
        """Whether the two cannot be on one node."""
        same = (self.port, self.protocol) == (other.port, other.protocol)
        return same and ("" in (self.ip, other.ip) or self.ip == other.ip)

    def sentence(self) -> str:
        """``443/TCP``."""
        return f"{self.port}/{self.protocol}"


@frozen
class RunningPod:
    """A pod that is bound already: its ``name``, and the ``group`` of those like it."""

    name: str
    group: PodGroup


@frozen
class NodeCapacity:
    """A node: what is free of each resource, and which pods run on it.

    ``attachable``: how many volumes it can have in all, by CSI driver; of other drivers any number.
    """

    node: Node
    free: FrozenMap[str, int]
    running: tuple[RunningPod, ...] = ()
    attachable: FrozenMap[str, int] = FrozenMap()

    @property
    def name(self) -> str:
        """The node's name."""
        return self.node.metadata.name


@frozen
class PlacementProblem:
    """Place all the groups on the nodes.

    ``whole``: every rule of a real scheduler counts. Without it only those that hold at any later
    time too: host ports, topology spread and required affinity are asked when a pod is bound, and
    a pod that is deleted later can undo the last two.
    """

    groups: tuple[PodGroup, ...]
    nodes: tuple[NodeCapacity, ...]
    whole: bool = False

    def terms(self, group: PodGroup) -> tuple[PodAffinityTerm, ...]:
        """What a pod of the group must be near to."""
        return affinity_of(group.spec) if self.whole else ()

    def spreads(self, group: PodGroup) -> tuple[TopologySpreadConstraint, ...]:
        """How evenly the pods of the group must be spread."""
        return spreads_of(group.spec) if self.whole else ()

    def ports(self, group: PodGroup) -> tuple[HostPort, ...]:
        """Which ports of its node a pod of the group takes."""
        return group.ports if self.whole else ()

    @property
    def pods(self) -> int:
        """How many are to be placed."""
        return sum(group.count for group in self.groups)


def requests_of(spec: PodSpec) -> FrozenMap[str, int]:
    """What a pod asks for, by resource; each pod also takes one of ``pods``.

    The containers together, with those init containers that keep running (sidecars); or, if that
    is more, an init container with the sidecars before it. What is asked for the pod as a whole
    stands instead. The overhead of its runtime comes on top.
    """
    running: dict[str, int] = {}
    for container in spec.containers:
        _add_resources(running, container.requests)
    sidecars: dict[str, int] = {}
    peak: dict[str, int] = {}
    for init in spec.init_containers:
        asked = init.requests
        if init.restart_policy == "Always":
            _add_resources(sidecars, asked)
            asked = FrozenMap()
        together = dict(sidecars)
        _add_resources(together, asked)
        peak = {name: max(peak.get(name, 0), together.get(name, 0)) for name in peak | together}
    _add_resources(running, sidecars)
    total = {name: max(running.get(name, 0), peak.get(name, 0)) for name in running | peak}
    if spec.resources is not None:
        total.update(spec.resources.requests)
    _add_resources(total, spec.overhead)
    return FrozenMap({"pods": 1, **total})


def _add_resources(total: dict[str, int], more: Mapping[str, int]) -> None:
    for name, amount in more.items():
        total[name] = total.get(name, 0) + amount


def anti_affinity_of(spec: PodSpec) -> tuple[PodAffinityTerm, ...]:
    """The required anti-affinity terms of a pod."""
    return () if spec.affinity is None else spec.affinity.pod_anti


def affinity_of(spec: PodSpec) -> tuple[PodAffinityTerm, ...]:
    """The required affinity terms of a pod."""
    return () if spec.affinity is None else spec.affinity.pod


def spreads_of(spec: PodSpec) -> tuple[TopologySpreadConstraint, ...]:
    """The topology spread constraints that a scheduler may not break."""
    return tuple(
        each
        for each in spec.topology_spread_constraints
        if each.when_unsatisfiable == "DoNotSchedule"
    )


def host_ports_of(spec: PodSpec) -> tuple[HostPort, ...]:
    """The ports of the node that a pod takes, each once: on its network all that are listed."""
    on_its_network = spec.rest.get("hostNetwork") is True
    sidecars = (each for each in spec.init_containers if each.restart_policy == "Always")
    found = {
        HostPort(number, port.protocol, "" if port.host_ip == "0.0.0.0" else port.host_ip)
        for container in (*spec.containers, *sidecars)
        for port in container.ports
        if (number := port.host_port or (port.container_port if on_its_network else 0))
    }
    return tuple(sorted(found))


def counts_for_spread(
    spread: TopologySpreadConstraint, namespace: str, labels: FrozenMap[str, str], own: PodGroup
) -> bool:
    """Whether a pod like this counts for the spread of ``own``'s pods; none for no labels."""
    if namespace != own.namespace or not selector_matches(spread.label_selector, labels):
        return False
    keys = [key for key in spread.match_label_keys if key in own.labels]
    said = spread.label_selector
    asks = said is not None and bool(keys or said.match_labels or said.match_expressions)
    return asks and all(labels.get(key) == own.labels[key] for key in keys)


def is_spread_node(spread: TopologySpreadConstraint, group: PodGroup, node: Node) -> bool:
    """Whether the node is one of those that the pods are spread over."""
    if topology_domain(node, spread.topology_key) is None:
        return False
    if spread.node_affinity_policy == "Honor" and not selector_allows(group, node):
        return False
    honors = spread.node_taints_policy == "Honor"
    return not honors or find_untolerated_taint(node.spec.taints, group.spec.tolerations) is None


def term_matches(
    term: PodAffinityTerm, own: str, namespace: str, labels: FrozenMap[str, str]
) -> bool:
    """Whether a term of a pod in namespace ``own`` is about a pod like this."""
    spaces = term.namespaces or (own,)
    return namespace in spaces and selector_matches(term.label_selector, labels)


def index_labels(selector: LabelSelector | None) -> tuple[Label | None, ...]:
    """Labels of which whatever is selected has exactly one; ``(None,)`` where there are none such.

    With an index by label, nobody has to hold each selector against each pod.
    """
    if selector is None:
        return ()
    for pair in reversed(tuple(selector.match_labels.items())):
        return (pair,)
    for each in selector.match_expressions:
        if each.operator == "In":
            return tuple((each.key, value) for value in dict.fromkeys(each.values))
    return (None,)


def taints_of(node: Node) -> tuple[Taint, ...]:
    """Its taints, with that which stands for a cordon."""
    return (CORDON_TAINT, *node.spec.taints) if node.spec.unschedulable else node.spec.taints


def find_blocking_taint(group: PodGroup, node: Node) -> Taint | None:
    """The first taint that keeps the group off the node."""
    if not node.spec.taints and not node.spec.unschedulable:
        return None
    return find_untolerated_taint(taints_of(node), group.spec.tolerations)


def node_terms_of(spec: PodSpec) -> tuple[NodeSelectorTerm, ...] | None:
    """The terms of a pod's required node affinity, None where it has none."""
    return None if spec.affinity is None else spec.affinity.node


def selector_allows(group: PodGroup, node: Node) -> bool:
    """Whether node selector and required node affinity let the group onto the node."""
    required = node_terms_of(group.spec)
    meta = node.metadata
    return matches_node_affinity(group.spec.node_selector, required, meta.labels, meta.name)


def topology_domain(node: Node, key: str) -> str | None:
    """The node's value for a topology key; its name stands in for a missing hostname label."""
    value: str | None = node.metadata.labels.get(key)
    if value is None and key == HOSTNAME_LABEL:
        return node.metadata.name
    return value


def format_object_name(kind: str, namespace: str, name: str) -> str:
    """``Deployment web``; with its namespace where that is not ``default``."""
    return f"{kind} {name}" if namespace in ("", "default") else f"{kind} {namespace}/{name}"
