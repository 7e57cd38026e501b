"""What kubelets also say of pods and nodes, and what nobody inside the model looks at.

Models ``generateAPIPodStatus`` (pkg/kubelet/kubelet_pods.go), ``status/generate.go`` and
``nodestatus/setters.go``. Rules of this file: clients from outside read it, and it follows from
what the model's kubelets do write; it is made when an object is told, and kept by nobody. Only of
pods that a kubelet has taken on, and of nodes that have one.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

ENDED = ("Succeeded", "Failed")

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


def complete(data: dict[str, Any]) -> None:
    """Add it to the JSON data of an object, where it is a pod or a node of a kubelet."""
    status = data.get("status") or {}
    if data["kind"] == "Pod" and status.get("startTime"):
        _complete_pod(data["spec"], status)
    elif data["kind"] == "Node" and any(
        c.get("type") == "Ready" for c in _of(status, "conditions")
    ):
        status.setdefault("capacity", status.get("allocatable", {}))
        status.setdefault("nodeInfo", _NODE_INFO)
        hostname = {"type": "Hostname", "address": data["metadata"]["name"]}
        status.setdefault("addresses", [hostname])


def _of(status: Mapping[str, Any], key: str) -> Iterable[dict[str, Any]]:
    found: Iterable[dict[str, Any]] = status.get(key) or ()
    return found


def _complete_pod(spec: Mapping[str, Any], status: dict[str, Any]) -> None:
    for key in ("initContainerStatuses", "containerStatuses"):
        for each in _of(status, key):
            each["started"] = "running" in each.get("state", {})
    since, has_ended = status["startTime"], status.get("phase") in ENDED
    told = {each.get("type"): each for each in _of(status, "conditions")}
    unready = [each["name"] for each in _of(status, "containerStatuses") if not each["ready"]]
    why: dict[str, Any] = {}
    if unready or has_ended:
        why = {"reason": "PodCompleted" if status.get("phase") == "Succeeded" else _NOT_READY}
        if why["reason"] == _NOT_READY:
            why["message"] = f"containers with unready status: [{' '.join(unready)}]"
    ready = told.pop("Ready", None) or _condition("Ready", False, since)
    if ready.get("status") == "False":
        ready = why | ready
    inner = _condition("ContainersReady", not why, ready.get("lastTransitionTime") or since) | why
    is_begun = all(map(_is_done, _of(status, "initContainerStatuses"))) or has_ended
    scheduled = told.pop("PodScheduled", None) or _condition("PodScheduled", True, since)
    own = [
        _condition("PodReadyToStartContainers", not has_ended, since),
        _condition("Initialized", is_begun, since),
        ready,
        inner,
        scheduled,
    ]
    names = {each["type"] for each in own}
    status["conditions"] = [*own, *(each for name, each in told.items() if name not in names)]


_NOT_READY = "ContainersNotReady"


def _condition(type: str, is_so: bool, since: str) -> dict[str, Any]:
    times = {"lastProbeTime": None, "lastTransitionTime": since}
    return {"type": type, "status": "True" if is_so else "False", **times}


def _is_done(status: Mapping[str, Any]) -> bool:
    """Whether an init container has ended well, or is a sidecar that runs."""
    ended = status.get("state", {}).get("terminated")
    return bool(status["ready"]) if ended is None else ended.get("exitCode", 0) == 0
