"""A pod in one line: how many of its containers are ready, and what it is doing.

Models ``printPod`` (pkg/printers/internalversion/printers.go). Rules of this file: it reads JSON
data, whoever has written it.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from wavetank.serve.ages import age

Data = Mapping[str, Any]


def _why(state: Data) -> str:
    """Why a container does not run, "" when it does."""
    waiting, terminated = state.get("waiting") or {}, state.get("terminated") or {}
    if waiting.get("reason"):
        return str(waiting["reason"])
    if terminated.get("reason"):
        return str(terminated["reason"])
    if terminated.get("signal"):
        return f"Signal:{terminated['signal']}"
    return f"ExitCode:{terminated.get('exitCode', 0)}" if terminated else ""


def _initialising(pod: Data) -> str:
    """How far the init containers are, "" when they are done."""
    statuses = pod["status"].get("initContainerStatuses") or ()
    for number, each in enumerate(statuses):
        terminated = each.get("state", {}).get("terminated")
        if terminated is not None and terminated.get("exitCode", 0) == 0:
            continue
        why = _why(each.get("state", {}))
        if why and why != "PodInitializing":
            return f"Init:{why}"
        return f"Init:{number}/{len(pod['spec'].get('initContainers') or ())}"
    return ""


def _is_ready(pod: Data) -> bool:
    conditions = pod["status"].get("conditions") or ()
    return any(each["type"] == "Ready" and each.get("status") == "True" for each in conditions)


def state_of(pod: Data) -> str:
    """``Running``, ``ContainerCreating``, ``CrashLoopBackOff``, ``Terminating``..."""
    status = pod.get("status") or {}
    said = status.get("reason") or status.get("phase") or "Unknown"
    gated = any(each.get("reason") == "SchedulingGated" for each in status.get("conditions") or ())
    if gated:
        said = "SchedulingGated"
    initialising = _initialising(pod)
    if initialising:
        said = initialising
    else:
        running = False
        for each in reversed(status.get("containerStatuses") or ()):
            said = _why(each.get("state") or {}) or said
            running = running or bool(each.get("ready"))
        if said == "Completed" and running:
            said = "Running" if _is_ready(pod) else "NotReady"
    if pod["metadata"].get("deletionTimestamp"):
        return "Unknown" if status.get("reason") == "NodeLost" else "Terminating"
    return str(said)


def ready_of(pod: Data) -> str:
    """``1/2``."""
    statuses = (pod.get("status") or {}).get("containerStatuses") or ()
    first = pod["spec"].get("initContainers") or ()
    sidecars = [each["name"] for each in first if each.get("restartPolicy") == "Always"]
    beside = (pod.get("status") or {}).get("initContainerStatuses") or ()
    counted = (*statuses, *(each for each in beside if each.get("name") in sidecars))
    ready = sum(bool(each.get("ready")) for each in counted)
    return f"{ready}/{len(pod['spec'].get('containers') or ()) + len(sidecars)}"


def restarts_of(pod: Data, now: int) -> str:
    """``0``, ``3 (5m ago)``."""
    statuses = (pod.get("status") or {}).get("containerStatuses") or ()
    count = sum(each.get("restartCount", 0) for each in statuses)
    ended = [
        (each.get("lastState") or {}).get("terminated", {}).get("finishedAt") for each in statuses
    ]
    last = max((each for each in ended if each), default=None)
    return f"{count} ({age(last, now)} ago)" if count and last else str(count)
