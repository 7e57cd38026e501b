"""The placement problem: groups of identical pods, and nodes with their free capacity.

This module uses no solver. Pods that are identical for scheduling form one group. Running pods are
part of their nodes: they use resources and host ports, and repel other pods by anti-affinity.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property

from wavetank.invariants.feasibility.volumes import ClaimRequirements
from wavetank.invariants.selection import (
    find_untolerated_taint,
    matches_node_affinity,
    selector_matches,
)
from wavetank.model.api.affinity import PodAffinityTerm
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodSpec, TopologySpreadConstraint
from wavetank.model.api.selectors import LabelSelector, NodeSelectorTerm, Taint
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.values import frozen

HOSTNAME_LABEL = "kubernetes.io/hostname"

CORDON_TAINT = Taint("node.kubernetes.io/unschedulable", "", "NoSchedule")

MAX_PLACED_PODS = 10_000_000
"""Maximum number of pods to place. The counting decider can refute larger problems."""

Label = tuple[str, str]
"""A label as (key, value)."""


@frozen(cache_hash=True)
class PodGroup:
    """``count`` identical pods, shown to the user as ``name`` (``Deployment web``, ``Pod db``).

    - ``claims``: the node requirements of the volumes in ``spec``.
    - ``tied``: the pods end with their node, as DaemonSet pods do.
    - ``stopping``: the pods are terminating. They still use capacity, but do not count for topology
      spread and are not rescheduled.
    """

    name: str
    count: int
    namespace: str
    labels: FrozenMap[str, str]
    spec: PodSpec
    claims: tuple[ClaimRequirements, ...] = ()
    tied: bool = False
    stopping: bool = False

    @cached_property
    def requests(self) -> Mapping[str, int]:
        """The non-zero resource requests of one pod."""
        return {name: amount for name, amount in effective_requests(self.spec).items() if amount}

    @cached_property
    def ports(self) -> tuple[HostPort, ...]:
        """The host ports of one pod."""
        return host_ports_of(self.spec)


@frozen(order=True)
class HostPort:
    """A host port. An empty ``ip`` means all addresses of the node."""

    port: int
    protocol: str = "TCP"
    ip: str = ""

    def clashes(self, other: HostPort) -> bool:
        """Return whether the two ports conflict on one node."""
        same = (self.port, self.protocol) == (other.port, other.protocol)
        return same and ("" in (self.ip, other.ip) or self.ip == other.ip)

    def sentence(self) -> str:
        """Format the port as ``443/TCP``."""
        return f"{self.port}/{self.protocol}"


@frozen
class RunningPod:
    """A pod that is already bound, with its ``name`` and its ``group``."""

    name: str
    group: PodGroup


@frozen
class NodeCapacity:
    """A node with its ``free`` resources and its ``running`` pods.

    ``attachable`` holds its total volume limit by CSI driver. Other drivers are unlimited.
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
    """The problem of placing all ``groups`` on the ``nodes``.

    With ``whole``, all of the scheduler's filters apply. Otherwise host ports, topology spread and
    required affinity are ignored, which leaves the rules that also hold at any later time. Those
    three are checked when a pod is bound, and a later deletion can invalidate the last two.
    """

    groups: tuple[PodGroup, ...]
    nodes: tuple[NodeCapacity, ...]
    whole: bool = False

    def terms(self, group: PodGroup) -> tuple[PodAffinityTerm, ...]:
        """Return the required pod affinity terms that apply to the group."""
        return affinity_of(group.spec) if self.whole else ()

    def spreads(self, group: PodGroup) -> tuple[TopologySpreadConstraint, ...]:
        """Return the topology spread constraints that apply to the group."""
        return hard_spread_constraints(group.spec) if self.whole else ()

    def ports(self, group: PodGroup) -> tuple[HostPort, ...]:
        """Return the host ports that apply to the group."""
        return group.ports if self.whole else ()

    @property
    def pods(self) -> int:
        """The number of pods to place."""
        return sum(group.count for group in self.groups)


def effective_requests(spec: PodSpec) -> FrozenMap[str, int]:
    """Return a pod's effective resource requests, including one unit of ``pods``.

    The request is the sum over containers and sidecars or, if larger, that of any init container
    plus the sidecars before it. Pod-level requests override this. The pod overhead is added.
    """
    running: dict[str, int] = {}
    for container in spec.containers:
        _add_resources(running, container.requests)
    sidecars: dict[str, int] = {}
    peak: dict[str, int] = {}
    for init in spec.init_containers:
        if init.restart_policy == "Always":
            _add_resources(sidecars, init.requests)
        else:
            during = dict(sidecars)
            _add_resources(during, init.requests)
            peak = {name: max(peak.get(name, 0), during.get(name, 0)) for name in peak | during}
    _add_resources(running, sidecars)
    total = {name: max(running.get(name, 0), peak.get(name, 0)) for name in running | peak}
    if spec.resources is not None:
        total.update(spec.resources.requests)
    _add_resources(total, spec.overhead)
    return FrozenMap({"pods": 1, **total})


def _add_resources(total: dict[str, int], amounts: Mapping[str, int]) -> None:
    for name, amount in amounts.items():
        total[name] = total.get(name, 0) + amount


def anti_affinity_of(spec: PodSpec) -> tuple[PodAffinityTerm, ...]:
    """Return the pod's required pod anti-affinity terms."""
    return () if spec.affinity is None else spec.affinity.pod_anti


def affinity_of(spec: PodSpec) -> tuple[PodAffinityTerm, ...]:
    """Return the pod's required pod affinity terms."""
    return () if spec.affinity is None else spec.affinity.pod


def hard_spread_constraints(spec: PodSpec) -> tuple[TopologySpreadConstraint, ...]:
    """Return the pod's ``DoNotSchedule`` topology spread constraints."""
    return tuple(
        each
        for each in spec.topology_spread_constraints
        if each.when_unsatisfiable == "DoNotSchedule"
    )


def host_ports_of(spec: PodSpec) -> tuple[HostPort, ...]:
    """Return the pod's distinct host ports. With hostNetwork, every container port is one."""
    uses_host_network = spec.rest.get("hostNetwork") is True
    sidecars = (each for each in spec.init_containers if each.restart_policy == "Always")
    ports = {
        HostPort(number, port.protocol, "" if port.host_ip == "0.0.0.0" else port.host_ip)
        for container in (*spec.containers, *sidecars)
        for port in container.ports
        if (number := port.host_port or (port.container_port if uses_host_network else 0))
    }
    return tuple(sorted(ports))


def counts_for_spread(
    spread: TopologySpreadConstraint, namespace: str, labels: FrozenMap[str, str], own: PodGroup
) -> bool:
    """Return whether a pod with this namespace and labels counts for a spread constraint.

    ``own`` is the group that declares the constraint. An empty selector counts no pods.
    """
    if namespace != own.namespace or not selector_matches(spread.label_selector, labels):
        return False
    keys = [key for key in spread.match_label_keys if key in own.labels]
    selector = spread.label_selector
    is_non_empty = selector is not None and bool(
        keys or selector.match_labels or selector.match_expressions
    )
    return is_non_empty and all(labels.get(key) == own.labels[key] for key in keys)


def is_eligible_for_spread(spread: TopologySpreadConstraint, group: PodGroup, node: Node) -> bool:
    """Return whether the node is eligible for the group's topology spread constraint."""
    if topology_domain(node, spread.topology_key) is None:
        return False
    if spread.node_affinity_policy == "Honor" and not matches_node_selection(group, node):
        return False
    honors = spread.node_taints_policy == "Honor"
    return not honors or find_untolerated_taint(node.spec.taints, group.spec.tolerations) is None


def affinity_term_matches(
    term: PodAffinityTerm, own: str, namespace: str, labels: FrozenMap[str, str]
) -> bool:
    """Return whether an affinity term of a pod in namespace ``own`` matches the given pod."""
    namespaces = term.namespaces or (own,)
    return namespace in namespaces and selector_matches(term.label_selector, labels)


def selector_index_labels(selector: LabelSelector | None) -> tuple[Label | None, ...]:
    """Return the labels under which an index by label has all pods that a selector matches.

    Every matching pod has exactly one of them. The result is ``(None,)`` if the selector requires
    no particular label, and empty if there is no selector. The index avoids matching every selector
    against every pod.
    """
    if selector is None:
        return ()
    # Any one of matchLabels will do. This takes the last, if there is one.
    for pair in reversed(tuple(selector.match_labels.items())):
        return (pair,)
    for each in selector.match_expressions:
        if each.operator == "In":
            return tuple((each.key, value) for value in dict.fromkeys(each.values))
    return (None,)


def taints_of(node: Node) -> tuple[Taint, ...]:
    """Return the node's taints, plus the unschedulable taint if it is cordoned."""
    return (CORDON_TAINT, *node.spec.taints) if node.spec.unschedulable else node.spec.taints


def find_blocking_taint(group: PodGroup, node: Node) -> Taint | None:
    """Return the first taint that keeps the group off the node, or None."""
    if not node.spec.taints and not node.spec.unschedulable:
        return None
    return find_untolerated_taint(taints_of(node), group.spec.tolerations)


def node_affinity_terms(spec: PodSpec) -> tuple[NodeSelectorTerm, ...] | None:
    """Return the pod's required node affinity terms, or None if it has none."""
    return None if spec.affinity is None else spec.affinity.node


def matches_node_selection(group: PodGroup | Pod, node: Node) -> bool:
    """Return whether the node matches the group's nodeSelector and required node affinity."""
    required = node_affinity_terms(group.spec)
    meta = node.metadata
    return matches_node_affinity(group.spec.node_selector, required, meta.labels, meta.name)


def topology_domain(node: Node, key: str) -> str | None:
    """Return the node's value for a topology key. A missing hostname label defaults to its name."""
    value: str | None = node.metadata.labels.get(key)
    if value is None and key == HOSTNAME_LABEL:
        return node.metadata.name
    return value


def format_object_name(kind: str, namespace: str, name: str) -> str:
    """Format a name as ``Deployment web``, with the namespace unless it is ``default``."""
    return f"{kind} {name}" if namespace in ("", "default") else f"{kind} {namespace}/{name}"
