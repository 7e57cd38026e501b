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
    if data["kind"] == "Pod" and status.get("startTime") and status.get("containerStatuses"):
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
    inits, mains = _of(status, "initContainerStatuses"), status["containerStatuses"]
    for each in (*inits, *mains):
        each.setdefault("started", "running" in each.get("state", {}))
    since, phase = status["startTime"], status.get("phase")
    told = {each.get("type"): each for each in _of(status, "conditions")}
    ready = _condition("Ready", False, since) | told.get("Ready", {})
    sidecars = {each["name"] for each in _of(spec, "initContainers") if "restartPolicy" in each}
    served = (*(each for each in inits if each["name"] in sidecars), *mains)
    why = _because(_NOT_READY, "unready", [each for each in served if not each["ready"]])
    undone = [
        each for each in inits if not each["started" if each["name"] in sidecars else "ready"]
    ]
    has_run = any(each.get("lastState") or "waiting" not in each.get("state", {}) for each in mains)
    not_yet = {} if has_run else _because("ContainersNotInitialized", "incomplete", undone)
    initialized = _condition("Initialized", not not_yet, since) | not_yet
    ends = (each.get("state", {}).get("terminated", {}) for each in (*inits, *mains))
    has_failed = phase == "Failed" and any(e.get("exitCode") and e.get("finishedAt") for e in ends)
    if phase == "Succeeded":
        why = {"reason": "PodCompleted"}
        initialized |= why
    elif has_failed or ready.get("reason") == "PodFailed":
        why = {"reason": "PodFailed"}
    if ready.get("reason") in (_NOT_READY, _GATED):  # a client has written back what it had read
        ready = {key: said for key, said in ready.items() if key not in ("reason", "message")}
    if ready["status"] == "False":
        ready = (why or ({"reason": _GATED} if "readinessGates" in spec else {})) | ready
    own = [
        _condition("PodReadyToStartContainers", "podIP" in status and phase not in ENDED, since),
        initialized,
        ready,
        _condition("ContainersReady", not why, ready["lastTransitionTime"] or since) | why,
        told.get("PodScheduled", _condition("PodScheduled", True, since)),
    ]
    names = {each["type"] for each in own}
    status["conditions"] = [*own, *(each for name, each in told.items() if name not in names)]


_NOT_READY, _GATED = "ContainersNotReady", "ReadinessGatesNotReady"


def _because(reason: str, word: str, containers: list[Any]) -> dict[str, str]:
    """Why a condition is false for the sake of these containers; nothing where there are none."""
    message = f"containers with {word} status: [{' '.join(each['name'] for each in containers)}]"
    return {"reason": reason, "message": message} if containers else {}


def _condition(type: str, is_so: bool, since: str) -> dict[str, Any]:
    times = {"lastProbeTime": None, "lastTransitionTime": since}
    return {"type": type, "status": "True" if is_so else "False", **times}
