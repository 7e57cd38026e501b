"""The earlier disturbances that keep a pod from being replaced: closed nodes, deleted objects."""

from __future__ import annotations

import re
from collections.abc import Iterator

from wavetank.model.api.node import Node, matches_required_node_affinity
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import find_untolerated_taint
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.cluster_import import is_node_unreachable
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action
from wavetank.report.explanation.causes import Cause, CauseKind
from wavetank.report.explanation.history import History

_MISSING_OBJECT = re.compile(r'(\w+) "([^"]+)" not found')


def find_preconditions(history: History, cause: Cause) -> Iterator[Action]:
    """Yield the disturbances that have closed a Pending pod's nodes, or deleted what it needs."""
    plane = history.plane
    found: list[Action | None] = []
    pod = plane.stored_object(Pod.kind, cause.pod) if cause.pod else None
    if missing := _MISSING_OBJECT.search(cause.text):
        found.append(_deletion_of(history, missing[1], missing[2]))
    elif pod and cause.kind is CauseKind.UNSCHEDULABLE:
        nodes = (
            e for e in plane.stored_objects(Node.kind) if matches_required_node_affinity(pod, e)
        )
        found += (_closure_of(history, each, pod) for each in nodes)
    return (each for each in found if each is not None)


def _deletion_of(history: History, kind: str, name: str) -> Action | None:
    for index, write in history.observations(ApiEvent):
        if write.kind.lower() == kind.lower() and write.key.rpartition("/")[2] == name:
            is_gone = history.plane.stored_object(write.kind, write.key) is None
            return history.operation_behind(index, write) if is_gone else None
    return None


def _closure_of(history: History, node: Node, pod: Pod) -> Action | None:
    """Return the disturbance since which a node does not accept a pod, or None."""
    name = node.metadata.name

    def is_connected(plane: ControlPlane) -> bool:
        return name in plane.machines and plane.has_power(name) and name not in plane.cut

    def is_closed(version: Node) -> bool:
        taint = find_untolerated_taint(version.spec.taints, pod.spec.tolerations)
        return version.spec.unschedulable or taint is not None

    if not is_closed(node):
        return None
    if is_node_unreachable(node):
        return history.disturbance_that_changed(is_connected)
    for index, write in history.updates(node):
        if not is_closed(write.before):
            return history.operation_behind(index, write)
    return None
