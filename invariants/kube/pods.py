"""What a pod is to those who count pods, told anew for the invariants.

Sources: Kubernetes documentation (Pod Lifecycle; Assigning Pods to Nodes; Resource Management).
Rules of this file: fields are read, and nothing is asked that a controller, the scheduler or a
kubelet decides with. With their own functions a mistake would agree with itself.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Any

from wavetank.invariants.feasibility.problem import (
    PodGroup,
    domain,
    host_ports_of,
    requests_of,
    spread_counts,
    spreads_of,
    spreads_over,
)
from wavetank.invariants.selection import first_against, node_is_wanted, selects
from wavetank.model.api.affinity import PodAffinityTerm
from wavetank.model.api.codec import decode
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.api.selectors import LabelSelector, Taint
from wavetank.model.api.wire import thaw
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.same import Same

CORDON = Taint("node.kubernetes.io/unschedulable", "", "NoSchedule")
"""What a cordon means to pods."""


def has_ended(pod: Pod) -> bool:
    """Whether all its containers have come to their end, and none will be started again."""
    return pod.status.phase in ("Succeeded", "Failed")


def counts(pod: Pod) -> bool:
    """Whether whoever made it counts it: it has not ended, and nobody has deleted it."""
    return not has_ended(pod) and not is_deleting(pod)


def counts_for(owner: Any, pod: Pod) -> bool:
    """Whether the owner of the pod counts it: it lets go of those that lack a label."""
    return counts(pod) and selects(owner.spec.selector, pod.metadata.labels)


def is_ready(pod: Pod) -> bool:
    """Whether its Ready condition is true."""
    return any(each.type == "Ready" and each.status == "True" for each in pod.status.conditions)


def has_been_ready_for(pod: Pod, seconds: int, now: int) -> bool:
    """Whether it is ready, and has been for so long: then it is available."""
    return not seconds or any(
        each.type == "Ready"
        and each.status == "True"
        and each.last_transition_time is not None
        and now >= each.last_transition_time + seconds
        for each in pod.status.conditions
    )


def asks_for(pod: Pod) -> FrozenMap[str, int]:
    """What is set aside for it, by resource, and one of ``pods``."""
    return _asked(Same(pod.spec))


@lru_cache(maxsize=1024)
def _asked(spec: Same[PodSpec]) -> FrozenMap[str, int]:
    return requests_of(spec.it)


def in_all(pods: Iterable[Pod]) -> dict[str, int]:
    """What is set aside for these pods together, by resource."""
    total: dict[str, int] = {}
    for pod in pods:
        for resource, amount in asks_for(pod).items():
            total[resource] = total.get(resource, 0) + amount
    return total


Placed = Sequence[tuple[Pod, str]]
"""Pods, each with the name of the node that it is on."""


def why_not_on(pod: Pod, node: Node, nodes: Mapping[str, Node], placed: Placed) -> str | None:
    """Why the pod cannot be placed on the node, None where it can.

    ``nodes``: all of them by name; ``placed``: the pods that take room, the pod itself left out.
    """
    for reason, is_so in _REASONS:
        if is_so(pod, node, nodes, placed):
            return reason
    return None


def _is_kept_off(pod: Pod, node: Node, nodes: Mapping[str, Node], placed: Placed) -> bool:
    taints = (*node.spec.taints, *((CORDON,) if node.spec.unschedulable else ()))
    return first_against(taints, pod.spec.tolerations) is not None


def _is_not_wanted(pod: Pod, node: Node, nodes: Mapping[str, Node], placed: Placed) -> bool:
    required = None if pod.spec.affinity is None else pod.spec.affinity.node
    labels, name = node.metadata.labels, node.metadata.name
    return not node_is_wanted(pod.spec.node_selector, required, labels, name)


def _has_no_room(pod: Pod, node: Node, nodes: Mapping[str, Node], placed: Placed) -> bool:
    there = in_all(each for each, name in placed if name == node.metadata.name)
    has = node.status.allocatable
    return any(
        amount and there.get(resource, 0) + amount > has.get(resource, 0)
        for resource, amount in asks_for(pod).items()
    )


def _is_about(term: PodAffinityTerm, owner: Pod, other: Pod) -> bool:
    """Of a namespace only the label of its name is known."""
    space, said = other.metadata.namespace, term.rest.get("namespaceSelector")
    wider = None if said is None else decode(LabelSelector, thaw(said))
    spaces = term.namespaces or ((owner.metadata.namespace,) if wider is None else ())
    if space not in spaces and not selects(wider, {"kubernetes.io/metadata.name": space}):
        return False
    mine, labels = owner.metadata.labels, other.metadata.labels
    return selects(term.label_selector, labels) and all(
        (labels.get(key) == mine[key]) == is_same
        for field, is_same in (("matchLabelKeys", True), ("mismatchLabelKeys", False))
        for key in term.rest.get(field) or ()
        if key in mine
    )


def _is_near(term: PodAffinityTerm, node: Node, other: Node | None) -> bool:
    mine = node.metadata.labels.get(term.topology_key)
    return (
        mine is not None
        and other is not None
        and other.metadata.labels.get(term.topology_key) == mine
    )


def _is_too_near(pod: Pod, node: Node, nodes: Mapping[str, Node], placed: Placed) -> bool:
    """Some pod there does not want it beside, or it does not want some pod there."""
    mine = () if pod.spec.affinity is None else pod.spec.affinity.pod_anti
    for other, name in placed:
        theirs = () if other.spec.affinity is None else other.spec.affinity.pod_anti
        terms = [term for term in mine if _is_about(term, pod, other)]
        terms += [term for term in theirs if _is_about(term, other, pod)]
        if any(_is_near(term, node, nodes.get(name)) for term in terms):
            return True
    return False


def _is_too_far(pod: Pod, node: Node, nodes: Mapping[str, Node], placed: Placed) -> bool:
    """A pod that it has to be near to is not there; the first of a group may stand alone."""
    terms = () if pod.spec.affinity is None else pod.spec.affinity.pod
    if not terms:
        return False
    if any(term.topology_key not in node.metadata.labels for term in terms):
        return True
    such = [
        nodes[on]
        for other, on in placed
        if on in nodes and all(_is_about(t, pod, other) for t in terms)
    ]
    if all(any(_is_near(term, node, there) for there in such) for term in terms):
        return False
    is_first = not any(t.topology_key in there.metadata.labels for t in terms for there in such)
    return not (is_first and all(_is_about(term, pod, pod) for term in terms))


def _wants_a_taken_port(pod: Pod, node: Node, nodes: Mapping[str, Node], placed: Placed) -> bool:
    wanted = host_ports_of(pod.spec)
    return bool(wanted) and any(
        mine.clashes(taken)
        for other, name in placed
        if name == node.metadata.name
        for taken in host_ports_of(other.spec)
        for mine in wanted
    )


def _is_one_too_many(pod: Pod, node: Node, nodes: Mapping[str, Node], placed: Placed) -> bool:
    """Its part of the cluster would have too many more of its like than the emptiest part."""
    spreads = spreads_of(pod.spec)
    if not spreads:
        return False
    meta = pod.metadata
    own = PodGroup(meta.name, 1, meta.namespace, meta.labels, pod.spec)
    over = [each for each in nodes.values() if all(domain(each, s.topology_key) for s in spreads)]
    for spread in spreads:
        here = domain(node, spread.topology_key)
        if here is None:
            return True
        parts = {
            each.metadata.name: domain(each, spread.topology_key)
            for each in over
            if spreads_over(spread, own, each)
        }
        number = dict.fromkeys(parts.values(), 0)
        for other, name in placed:
            labels, space = other.metadata.labels, other.metadata.namespace
            if name in parts and counts(other) and spread_counts(spread, space, labels, own):
                number[parts[name]] += 1
        is_few = spread.min_domains is not None and len(number) < spread.min_domains
        least = 0 if is_few else min(number.values(), default=0)
        itself = spread_counts(spread, meta.namespace, meta.labels, own)
        if number.get(here, 0) + itself - least > spread.max_skew:
            return True
    return False


NO_ROOM = "it has no room left"
TOO_MANY = "there are too many of its like already"
TOO_NEAR = "a pod there and this one must not be together"

_REASONS: tuple[tuple[str, Callable[[Pod, Node, Mapping[str, Node], Placed], bool]], ...] = (
    ("it does not tolerate its taints", _is_kept_off),
    ("its labels are not those that it asks for", _is_not_wanted),
    (NO_ROOM, _has_no_room),
    ("a port of the node that it wants is taken", _wants_a_taken_port),
    (TOO_MANY, _is_one_too_many),
    (TOO_NEAR, _is_too_near),
    ("a pod that it must be near to is not there", _is_too_far),
)
