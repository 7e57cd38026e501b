"""Queueing hints: whether an event may help a pod that a plugin has refused.

Models ``EventsToRegister`` of the default plugins. Rules of this file: in doubt a hint says yes,
which costs a cycle; a wrong no leaves the pod waiting for the flush. A change of the pod itself is
worth a try whatever the plugin, and is not asked about here.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.selectors import matches
from wavetank.model.client.controller import WatchEvent
from wavetank.model.scheduler.filters import node_ports, node_resources_fit
from wavetank.model.scheduler.snapshot import NodeInfo, host_ports, pod_requests, selects
from wavetank.model.scheduler.terms import terms_of

OF_STORAGE = ("PersistentVolumeClaim", "PersistentVolume", "StorageClass", "CSINode")


def sides(event: WatchEvent, kind: str) -> tuple[Any, Any]:
    """The object before and after, None where there is none, or it is of another kind."""
    if event.kind != kind:
        return None, None
    return event.old, None if event.type == "DELETED" else event.obj


def _differs(event: WatchEvent, kind: str, part: Callable[[Any], object]) -> bool:
    was, now = (each and part(each) for each in sides(event, kind))
    return bool(was != now)


def _a_node_comes(event: WatchEvent) -> bool:
    return (event.kind, event.type) == (Node.kind, "ADDED")


def _room_of(pod: Pod | None) -> tuple[str, ...] | None:
    if pod is None or is_terminal(pod):
        return None
    where = pod.spec.node_name, pod.status.nominated_node_name
    return (pod.metadata.uid, *where) if any(where) else None


def a_pod_leaves(pod: Pod, event: WatchEvent) -> bool:
    """Another no longer takes what it had, or what was kept for it against this one."""
    was, now = map(_room_of, sides(event, Pod.kind))
    if was in (None, now):
        return False
    return bool(event.old.spec.node_name or event.old.spec.priority >= pod.spec.priority)


def a_node_opens(pod: Pod, event: WatchEvent, refuses: Callable[..., Any], state: Any) -> bool:
    """A filter that looks at nothing but the node lets the pod in, and did not before."""
    was, now = (
        each and not refuses(pod, NodeInfo(each), state) for each in sides(event, Node.kind)
    )
    return bool(now and not was)


def a_port_is_free(pod: Pod, event: WatchEvent) -> bool:
    """A node comes, or a pod leaves that had one of these ports."""
    if a_pod_leaves(pod, event):
        beside = NodeInfo(Node(pod.metadata), (event.old,))
        return node_ports(pod, beside, host_ports(pod)) is not None
    return _a_node_comes(event)


def room_grows(pod: Pod, event: WatchEvent, wanted: list[tuple[str, int]]) -> bool:
    """A pod leaves or takes less of what is ``wanted``; a node that is large enough has more."""
    was, now = sides(event, Pod.kind)
    if _room_of(was):
        return a_pod_leaves(pod, event) or _is_less(
            pod_requests(event.obj), pod_requests(was), wanted
        )
    was, now = sides(event, Node.kind)
    if now is None or node_resources_fit(pod, NodeInfo(now), wanted):
        return False
    return was is None or _is_less(was.status.allocatable, now.status.allocatable, wanted)


def _is_less(one: Any, other: Any, wanted: list[tuple[str, int]]) -> bool:
    return any(one.get(name, 0) < other.get(name, 0) for name, _ in wanted)


def _pods_change(pod: Pod, event: WatchEvent, concerns: Callable[[Pod], list[bool]]) -> bool:
    """A pod that some rule ``concerns`` comes or leaves, or is labelled into or out of it."""

    def counted(other: Pod) -> list[bool] | None:
        return concerns(other) if other.spec.node_name and any(concerns(other)) else None

    return _differs(event, Pod.kind, counted) or (
        a_pod_leaves(pod, event) and any(concerns(event.old))
    )


def neighbours_change(pod: Pod, event: WatchEvent) -> bool:
    """The pods that it speaks of or that speak of it are others, or its domains are."""

    def concerns(other: Pod) -> list[bool]:
        pairs = (pod, other), (other, pod)
        return [matches(t.selector, of.metadata.labels) for who, of in pairs for t in terms_of(who)]

    def domains(node: Node) -> object:
        return [node.metadata.labels.get(each.topology_key) for each in terms_of(pod)]

    return _differs(event, Node.kind, domains) or _pods_change(pod, event, concerns)


def spread_changes(pod: Pod, event: WatchEvent) -> bool:
    """The same for its constraints. Of those that it has by default nothing is known here."""
    own = pod.spec.topology_spread_constraints

    def concerns(other: Pod) -> list[bool]:
        return [matches(each.label_selector, other.metadata.labels) for each in own] or [True]

    def domains(node: Node) -> object:
        values = [node.metadata.labels.get(each.topology_key) for each in own]
        return values or node.metadata.labels, node.spec.taints, selects(pod, node)

    return _differs(event, Node.kind, domains) or _pods_change(pod, event, concerns)


def volumes_move(pod: Pod, event: WatchEvent) -> bool:
    """Claims, volumes or classes change, or where a node is."""
    return event.kind in OF_STORAGE or _differs(event, Node.kind, lambda it: it.metadata.labels)


def a_volume_is_free(pod: Pod, event: WatchEvent) -> bool:
    """Claims or limits change, a node comes, or a pod leaves."""
    return event.kind in OF_STORAGE or _a_node_comes(event) or a_pod_leaves(pod, event)
