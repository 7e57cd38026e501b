"""The conditions of a Node as clients read them: their order, reasons, messages and times.

Models pkg/kubelet/nodestatus/setters.go, ``defaultNodeStatusFuncs`` (kubelet_node_status.go) and
``tryUpdateNodeHealth`` (node_lifecycle_controller.go). Only a realistic cluster has all of this.
"""

from __future__ import annotations

from wavetank.model.api.meta import Condition, condition
from wavetank.model.api.node import READY, Node
from wavetank.model.api.times import format_time, parse_time
from wavetank.model.evolve import evolve

STATUS_REPORT_SECONDS = 300
"""The default ``nodeStatusReportFrequency``, after which a kubelet posts an unchanged status."""

_HEARTBEAT = "lastHeartbeatTime"

_KUBELET_ORDER = ("MemoryPressure", "DiskPressure", "PIDPressure", READY)

_MESSAGES_BY_REASON = {
    "KubeletHasSufficientMemory": "kubelet has sufficient memory available",
    "KubeletHasInsufficientMemory": "kubelet has insufficient memory available",
    "KubeletHasNoDiskPressure": "kubelet has no disk pressure",
    "KubeletHasDiskPressure": "kubelet has disk pressure",
    "KubeletHasSufficientPID": "kubelet has sufficient PID available",
    "KubeletHasInsufficientPID": "kubelet has insufficient PID available",
    "KubeletReady": "kubelet is posting ready status",
    "NodeStatusUnknown": "Kubelet stopped posting node status.",
}

_READY_REASONS = {"True": "KubeletReady", "Unknown": "NodeStatusUnknown"}


def as_first_posted(node: Node, now: int) -> Node:
    """Return a new node with the kubelet's conditions in its order, after any others."""
    places = {type: place for place, type in enumerate(_KUBELET_ORDER, 1)}
    ordered = sorted(node.status.conditions, key=lambda each: places.get(each.type, 0))
    return as_posted(evolve(node, status=evolve(node.status, conditions=tuple(ordered))), now)


def as_posted(node: Node, now: int) -> Node:
    """Return the node with its conditions as a kubelet posts them at this time."""
    conditions = (_described(each, format_time(now), now) for each in node.status.conditions)
    return evolve(node, status=evolve(node.status, conditions=tuple(conditions)))


def as_unheard(conditions: tuple[Condition, ...], node: Node, now: int) -> tuple[Condition, ...]:
    """Describe the new conditions of a silent node. They keep the time of its last heartbeat."""
    heartbeat = _last_heartbeat(node) or format_time(node.metadata.creation_timestamp or now)
    return tuple(_described(each, heartbeat, now) for each in conditions)


def is_report_due(node: Node, now: int) -> bool:
    """Return whether the kubelet has to post the status, even if that is unchanged."""
    posted = parse_time(_last_heartbeat(node))
    return posted is None or now - posted >= STATUS_REPORT_SECONDS


def _last_heartbeat(node: Node) -> str:
    ready = condition(node.status.conditions, READY)
    return "" if ready is None else str(ready.rest.get(_HEARTBEAT) or "")


def _described(found: Condition, heartbeat: str, now: int) -> Condition:
    if found.type not in _KUBELET_ORDER:
        return found
    reason = _READY_REASONS.get(found.status, found.reason) if found.type == READY else found.reason
    since = found.last_transition_time
    return evolve(
        found,
        reason=reason,
        message=_MESSAGES_BY_REASON.get(reason, found.message),
        last_transition_time=now if since is None else since,
        rest=found.rest.set(_HEARTBEAT, heartbeat),
    )
