"""Queueing hints: whether an event may help a pod that a plugin has refused.

Models ``EventsToRegister`` of the default plugins. Rules of this file: in doubt a hint says yes,
which costs a cycle; a wrong no leaves the pod waiting for the flush. A node that comes and a change
of the pod itself are worth a try whatever the plugin, and are not asked about here.
"""

from __future__ import annotations

from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.client.controller import WatchEvent
from wavetank.model.scheduler.snapshot import pod_requests


def _of_a_node(event: WatchEvent) -> bool:
    return event.kind == "Node" and event.type == "MODIFIED"


def taints_change(pod: Pod, event: WatchEvent) -> bool:
    """A node has other taints, or is cordoned no longer."""
    return _of_a_node(event) and event.obj.spec != event.old.spec


def labels_change(pod: Pod, event: WatchEvent) -> bool:
    """A node has other labels."""
    return _of_a_node(event) and event.obj.metadata.labels != event.old.metadata.labels


def a_pod_leaves(pod: Pod, event: WatchEvent) -> bool:
    """A pod no longer takes what it had, or what was kept for it."""
    if event.kind != Pod.kind or event.old is None:
        return False
    was, now = event.old, event.obj
    if event.type == "DELETED" or is_terminal(now) or was.metadata.uid != now.metadata.uid:
        return True
    return was.status.nominated_node_name not in ("", now.status.nominated_node_name)


def room_grows(pod: Pod, event: WatchEvent) -> bool:
    """A pod leaves or is resized, or a node is."""
    if _of_a_node(event):
        return bool(event.obj.status.allocatable != event.old.status.allocatable)
    if event.kind != Pod.kind or event.old is None:
        return False
    return a_pod_leaves(pod, event) or pod_requests(event.obj) != pod_requests(event.old)


def neighbours_change(pod: Pod, event: WatchEvent) -> bool:
    """A pod comes to a node, is labelled anew, stops or leaves; or the domains are others."""
    was, now = event.old, event.obj
    if event.kind == "Node":
        return event.type == "DELETED" or labels_change(pod, event) or taints_change(pod, event)
    if event.kind != Pod.kind:
        return False
    is_other = was is None or was.metadata != now.metadata or not was.spec.node_name
    return a_pod_leaves(pod, event) or (is_other and bool(now.spec.node_name))


def storage_changes(pod: Pod, event: WatchEvent) -> bool:
    """Claims, volumes, classes or limits change, or who has them, or where a node is."""
    if event.kind in ("PersistentVolumeClaim", "PersistentVolume", "StorageClass", "CSINode"):
        return True
    is_gone = event.kind == "Node" and event.type == "DELETED"
    return is_gone or labels_change(pod, event) or a_pod_leaves(pod, event)
