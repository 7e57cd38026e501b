"""The Ready, Status and Restarts cells of ``kubectl get pods``.

Models ``printPod`` (pkg/printers/internalversion/printers.go). It works on a pod's JSON data,
whichever client wrote it.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.programs.serve.ages import format_age

PodJson = Mapping[str, Any]


def _not_running_reason(state: PodJson) -> str:
    """Return the reason why a container is not running, or "" if it is."""
    waiting, terminated = state.get("waiting") or {}, state.get("terminated") or {}
    if waiting.get("reason"):
        return str(waiting["reason"])
    if terminated.get("reason"):
        return str(terminated["reason"])
    if terminated.get("signal"):
        return f"Signal:{terminated['signal']}"
    return f"ExitCode:{terminated.get('exitCode', 0)}" if terminated else ""


def _init_container_status(pod: PodJson) -> str:
    """Return the init containers' progress, or "" if they have finished."""
    statuses = pod["status"].get("initContainerStatuses") or ()
    for number, each in enumerate(statuses):
        terminated = each.get("state", {}).get("terminated")
        if terminated is not None and terminated.get("exitCode", 0) == 0:
            continue
        reason = _not_running_reason(each.get("state", {}))
        if reason and reason != "PodInitializing":
            return f"Init:{reason}"
        return f"Init:{number}/{len(pod['spec'].get('initContainers') or ())}"
    return ""


def _is_ready(pod: PodJson) -> bool:
    conditions = pod["status"].get("conditions") or ()
    return any(each["type"] == "Ready" and each.get("status") == "True" for each in conditions)


def format_pod_status(pod: PodJson) -> str:
    """Return the pod's status, such as ``Running``, ``CrashLoopBackOff`` or ``Terminating``."""
    status = pod.get("status") or {}
    reason = status.get("reason") or status.get("phase") or "Unknown"
    gated = any(each.get("reason") == "SchedulingGated" for each in status.get("conditions") or ())
    if gated:
        reason = "SchedulingGated"
    initialising = _init_container_status(pod)
    if initialising:
        reason = initialising
    else:
        running = False
        for each in reversed(status.get("containerStatuses") or ()):
            reason = _not_running_reason(each.get("state") or {}) or reason
            running = running or bool(each.get("ready"))
        if reason == "Completed" and running:
            reason = "Running" if _is_ready(pod) else "NotReady"
    if pod["metadata"].get("deletionTimestamp"):
        return "Unknown" if status.get("reason") == "NodeLost" else "Terminating"
    return str(reason)


def format_pod_ready(pod: PodJson) -> str:
    """Return the ready and total container counts, including sidecars: ``1/2``."""
    statuses = (pod.get("status") or {}).get("containerStatuses") or ()
    init_containers = pod["spec"].get("initContainers") or ()
    sidecars = [each["name"] for each in init_containers if each.get("restartPolicy") == "Always"]
    init_statuses = (pod.get("status") or {}).get("initContainerStatuses") or ()
    counted = (*statuses, *(each for each in init_statuses if each.get("name") in sidecars))
    ready = sum(bool(each.get("ready")) for each in counted)
    return f"{ready}/{len(pod['spec'].get('containers') or ()) + len(sidecars)}"


def format_pod_restarts(pod: PodJson, now: int) -> str:
    """Return the restart count and the age of the last restart: ``0``, ``3 (5m ago)``."""
    statuses = (pod.get("status") or {}).get("containerStatuses") or ()
    count = sum(each.get("restartCount", 0) for each in statuses)
    ended = [
        (each.get("lastState") or {}).get("terminated", {}).get("finishedAt") for each in statuses
    ]
    last = max((each for each in ended if each), default=None)
    return f"{count} ({format_age(last, now)} ago)" if count and last else str(count)
