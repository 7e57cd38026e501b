"""Fields of pods, nodes and node Leases that a real kubelet reports and the model leaves out.

Models ``generateAPIPodStatus`` (pkg/kubelet/kubelet_pods.go), ``status/generate.go`` and
``nodestatus/setters.go``. These fields are for external clients. They are derived from what the
simulated kubelets write, each time an object is rendered, and are never stored. They are added only
to pods that a kubelet has started to manage and to nodes that have a kubelet.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.model.api.coordination import NODE_LEASE_NAMESPACE
from wavetank.model.api.node import Node
from wavetank.model.api.pod import TERMINAL_PHASES
from wavetank.model.api.times import format_time, parse_time
from wavetank.model.evolve import evolve
from wavetank.model.json_data import value_at_path

_NODE_INFO = {
    "architecture": "amd64",
    "bootID": "",
    "containerRuntimeVersion": "containerd://2.1.0",
    "kernelVersion": "6.12.0",
    "kubeProxyVersion": "",
    "kubeletVersion": "v1.36.0",
    "machineID": "",
    "operatingSystem": "linux",
    "osImage": "wavetank",
    "systemUUID": "",
}


def node_address(index: int) -> str:
    """Return the InternalIP of a node that states none. The first gets 172.18.0.2."""
    return f"172.18.{(index + 2) // 256}.{(index + 2) % 256}"


def internal_address(node: Node, index: int) -> str:
    """Return the InternalIP that a node states, or else that of its position in the cluster."""
    for each in node.status.rest.get("addresses") or ():
        if each.get("type") == "InternalIP":
            return str(each.get("address"))
    return node_address(index)


def add_derived_fields(data: dict[str, Any], address: str = "") -> None:
    """Add the derived fields, in place, to the JSON of a kubelet-managed pod, node or Lease.

    ``address`` is that of the node, if it is known.
    """
    status = data.get("status") or {}
    if data["kind"] == "Pod" and status.get("startTime") and status.get("containerStatuses"):
        _add_derived_pod_status(data["spec"], status)
        if "podIP" in status:
            status.setdefault("podIPs", [{"ip": status["podIP"]}])
        if address:
            status.setdefault("hostIP", address)
            status.setdefault("hostIPs", [{"ip": address}])
    elif data["kind"] == "Node" and any(
        c.get("type") == "Ready" for c in value_at_path(status, "conditions", ())
    ):
        status.setdefault("capacity", status.get("allocatable", {}))
        status.setdefault("nodeInfo", _NODE_INFO)
        hostname = {"type": "Hostname", "address": data["metadata"]["name"]}
        internal = [{"type": "InternalIP", "address": address}] if address else []
        status.setdefault("addresses", [*internal, hostname])
    elif data["kind"] == "Lease":
        _add_lease_times(data["metadata"], data.get("spec") or {})


def without_derived_fields(status: Any, kept: Any, shown: Any) -> Any:
    """Return the ``status`` that a client has written, less the derived parts it sent back.

    ``kept`` is the stored status of the pod or node, and ``shown`` the one that clients read. If
    the derived parts were stored, they would count as the client's own changes and would no longer
    follow the kubelet.
    """
    if shown == kept:
        return status
    # Only a pod's status has a start time; otherwise this is a node's.
    if hasattr(status, "start_time"):
        is_managed = status.start_time is not None and status.container_statuses
    else:
        is_managed = any(each.type == "Ready" for each in status.conditions)
    if not is_managed:
        return status  # nothing will be derived any more
    unchanged = {
        name: getattr(kept, name)
        for name in ("container_statuses", "init_container_statuses", "capacity", "rest")
        if hasattr(kept, name) and getattr(status, name) == getattr(shown, name)
    }
    sent = {each.type: each for each in status.conditions}
    conditions = [
        each if sent[each.type] in shown.conditions else sent[each.type]
        for each in kept.conditions
        if each.type in sent
    ]
    stored_types = {each.type for each in conditions}
    conditions += (
        e for e in sent.values() if e.type not in stored_types and e not in shown.conditions
    )
    return evolve(status, conditions=tuple(conditions), **unchanged)


def _add_lease_times(metadata: Mapping[str, Any], spec: dict[str, Any]) -> None:
    """Set the ``renewTime`` of a node's Lease that was never renewed to its creation time.

    The real node lifecycle controller ignores every renewal of a Lease that it first saw without
    ``renewTime``.
    """
    holder = spec.get("holderIdentity")
    if (
        metadata.get("namespace") == NODE_LEASE_NAMESPACE
        and holder
        and holder == metadata.get("name")
    ):
        created = parse_time(metadata.get("creationTimestamp") or "") or 0
        spec.setdefault("renewTime", format_time(created, micro=True))


def _add_derived_pod_status(spec: Mapping[str, Any], status: dict[str, Any]) -> None:
    """Add each container's ``started`` and the kubelet's standard pod conditions, in place."""
    init_statuses = value_at_path(status, "initContainerStatuses", ())
    app_statuses = status["containerStatuses"]
    for each in (*init_statuses, *app_statuses):
        each.setdefault("started", "running" in each.get("state", {}))
    status.setdefault("observedGeneration", 1)
    start_time, phase = status["startTime"], status.get("phase")
    reported = {each.get("type"): each for each in value_at_path(status, "conditions", ())}
    ready = _build_condition("Ready", False, start_time) | reported.get("Ready", {})
    sidecars = {
        each["name"]
        for each in value_at_path(spec, "initContainers", ())
        if "restartPolicy" in each
    }
    long_running = (*(each for each in init_statuses if each["name"] in sidecars), *app_statuses)
    unready_reason = _false_condition_details(
        _NOT_READY, "unready", [each for each in long_running if not each["ready"]]
    )
    incomplete = [
        each
        for each in init_statuses
        if not each["started" if each["name"] in sidecars else "ready"]
    ]
    has_run = any(
        each.get("lastState") or "waiting" not in each.get("state", {}) for each in app_statuses
    )
    uninitialized_reason = (
        {}
        if has_run
        else _false_condition_details("ContainersNotInitialized", "incomplete", incomplete)
    )
    initialized = (
        _build_condition("Initialized", not uninitialized_reason, start_time) | uninitialized_reason
    )
    terminations = (
        each.get("state", {}).get("terminated", {}) for each in (*init_statuses, *app_statuses)
    )
    has_failed = phase == "Failed" and any(
        e.get("exitCode") and e.get("finishedAt") for e in terminations
    )
    if phase == "Succeeded":
        unready_reason = {"reason": "PodCompleted"}
        initialized |= unready_reason
    elif has_failed or ready.get("reason") == "PodFailed":
        unready_reason = {"reason": "PodFailed"}
    # A client wrote back a derived reason.
    if ready.get("reason") in (_NOT_READY, _GATES_NOT_READY):
        ready = {key: value for key, value in ready.items() if key not in ("reason", "message")}
    if ready["status"] == "False":
        ready = (
            unready_reason or ({"reason": _GATES_NOT_READY} if "readinessGates" in spec else {})
        ) | ready
    containers_ready = _build_condition(
        "ContainersReady", not unready_reason, ready["lastTransitionTime"] or start_time
    )
    written = reported.get("ContainersReady", {})
    if written.get("status") == "False":  # by a client, until the kubelet's next report
        containers_ready |= written
    derived = [
        _build_condition(
            "PodReadyToStartContainers",
            "podIP" in status and phase not in TERMINAL_PHASES,
            start_time,
        ),
        initialized,
        ready,
        containers_ready | unready_reason,
        reported.get("PodScheduled", _build_condition("PodScheduled", True, start_time)),
    ]
    derived_types = {each["type"] for each in derived}
    status["conditions"] = [
        *derived,
        *(each for name, each in reported.items() if name not in derived_types),
    ]


_NOT_READY, _GATES_NOT_READY = "ContainersNotReady", "ReadinessGatesNotReady"


def _false_condition_details(reason: str, state: str, containers: list[Any]) -> dict[str, str]:
    """Return the reason and message of a condition that these containers make false; {} if none."""
    message = f"containers with {state} status: [{' '.join(each['name'] for each in containers)}]"
    return {"reason": reason, "message": message} if containers else {}


def _build_condition(type: str, is_true: bool, since: str) -> dict[str, Any]:
    times = {"lastProbeTime": None, "lastTransitionTime": since}
    return {"type": type, "status": "True" if is_true else "False", **times}
