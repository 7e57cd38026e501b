"""The filters that look at one node alone: why a pod cannot run there.

Models NodeUnschedulable, NodeName, TaintToleration, NodeAffinity, NodePorts and NodeResourcesFit.
Rules of this file: a filter sees the pod, the node and what its PreFilter has found, which stands
before it here.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import lru_cache

from wavetank.model.api.affinity import NodeAffinity
from wavetank.model.api.pod import ContainerPort, Pod
from wavetank.model.api.selectors import Taint, node_affinity_matches, untolerated
from wavetank.model.scheduler.refusal import Refusal, never
from wavetank.model.scheduler.snapshot import NodeInfo, Snapshot, host_ports, pod_requests, selects

UNSCHEDULABLE = Taint("node.kubernetes.io/unschedulable", "", "NoSchedule")
NOT_SELECTED = never("node(s) didn't match Pod's node affinity/selector")
EVERY_ADDRESS = frozenset({"", "0.0.0.0"})


def node_unschedulable(pod: Pod, info: NodeInfo, snapshot: Snapshot) -> Refusal | None:
    """A cordoned node takes no pods but those that tolerate it."""
    if not info.node.spec.unschedulable:
        return None
    tolerated = untolerated((UNSCHEDULABLE,), pod.spec.tolerations) is None
    return None if tolerated else never("node(s) were unschedulable")


def node_name(pod: Pod, info: NodeInfo, name: str) -> Refusal | None:
    """A pod that names its node runs nowhere else."""
    if name == info.name:
        return None
    return never("node(s) didn't match the requested node name")


def taint_toleration(pod: Pod, info: NodeInfo, snapshot: Snapshot) -> Refusal | None:
    """Every NoSchedule and NoExecute taint has to be tolerated."""
    taints = info.node.spec.taints
    taint = untolerated(taints, pod.spec.tolerations) if taints else None
    if taint is None:
        return None
    return never("node(s) had untolerated taint(s)")


def asks_for_nodes(pod: Pod, added: NodeAffinity) -> NodeAffinity | None:
    """What the profile has ``added`` to the pod's node affinity; None where both take any node."""
    spec = pod.spec
    asks = spec.node_selector or (spec.affinity is not None and spec.affinity.node is not None)
    return added if asks or added.required is not None else None


def node_affinity(pod: Pod, info: NodeInfo, added: NodeAffinity) -> Refusal | None:
    """Node selector and required node affinity."""
    if added.required is not None:
        terms = added.required.node_selector_terms
        if not node_affinity_matches({}, terms, info.node.metadata.labels, info.name):
            return never("node(s) didn't match scheduler-enforced node affinity")
    return None if selects(pod, info.node) else NOT_SELECTED


def ports_wanted(pod: Pod) -> list[ContainerPort] | None:
    """The pod's ports at the node's own address, None without any."""
    return host_ports(pod) or None


def node_ports(pod: Pod, info: NodeInfo, wanted: Sequence[ContainerPort]) -> Refusal | None:
    """A port of the node is taken by one pod, on each of its addresses."""
    for other in info.ports:
        for mine in wanted:
            if (mine.host_port, mine.protocol) == (other.host_port, other.protocol) and (
                mine.host_ip == other.host_ip or {mine.host_ip, other.host_ip} & EVERY_ADDRESS
            ):
                return Refusal(("node(s) didn't have free ports for the requested pod ports",))
    return None


def room_wanted(pod: Pod, ignored: tuple[str, ...]) -> list[tuple[str, int]]:
    """(resource, amount) of the pod's requests, but for extended ones that are ``ignored``."""
    return [
        (name, amount)
        for name, amount in pod_requests(pod).items()
        if amount and not ("/" in name and (name in ignored or name.partition("/")[0] in ignored))
    ]


def node_resources_fit(
    pod: Pod, info: NodeInfo, wanted: Sequence[tuple[str, int]]
) -> Refusal | None:
    """What the node has left of every resource; no preemption helps where it is too small."""
    allocatable, there = info.node.status.allocatable, info.requested
    short: tuple[str, ...] = ()
    is_too_small = False
    for name, amount in wanted:
        has = allocatable.get(name, 0)
        if amount > has - there.get(name, 0):
            short += (name,)
            is_too_small = is_too_small or (amount > has and name != "pods")
    return short_of(short, is_too_small) if short else None


@lru_cache(maxsize=256)
def short_of(names: tuple[str, ...], unresolvable: bool = False) -> Refusal:
    """The refusal of a node on which these resources do not suffice."""
    return Refusal(tuple(map(lacks, in_order(names))), unresolvable)


def lacks(name: str) -> str:
    """What is said of a resource that does not suffice."""
    return "Too many pods" if name == "pods" else f"Insufficient {name}"


def in_order(names: Iterable[str]) -> list[str]:
    """Resources as the scheduler goes through them: its own first, then the others."""
    first = ("pods", "cpu", "memory", "ephemeral-storage")
    return sorted(
        names, key=lambda name: (first.index(name) if name in first else len(first), name)
    )
