"""Kubelet status manager: writes pod status to the API server.

Models pkg/kubelet/status/status_manager.go. A status is written only if it changed.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import UpdateStatus
from wavetank.model.client.effects import Ask, Look
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.static_pods import has_no_mirror, told
from wavetank.model.kubelet.status import reported_status
from wavetank.model.machines.machine import Sandbox
from wavetank.model.program import Program


def report(pod: Pod, sandbox: Sandbox) -> Program[Ask, Any, Pod]:
    """Write the pod's status if it changed, and return the pod with the new status.

    Readiness gate conditions set by others are never overwritten: for a pod with gates, the write
    fails if the pod has changed.
    """
    new = evolve(pod, status=reported_status(pod, sandbox))
    if new.status == pod.status:
        return pod
    if has_no_mirror(pod):
        return new
    if not gates_of(pod):
        yield UpdateStatus(told(new))
        return new
    view: View = yield Look()
    if getattr(view.get(Pod, sandbox.key), "status", None) == pod.status:
        yield view.update_status(told(new))
    return new


def gates_of(pod: Pod) -> list[str]:
    """Return the condition types of the pod's readiness gates."""
    return [each["conditionType"] for each in pod.spec.rest.get("readinessGates", ())]


def has_a_shut_gate(pod: Pod, granted: tuple[str, ...]) -> bool:
    """Return whether a readiness gate is unsatisfied; ``granted`` is as in :class:`Machine`."""
    required = {each for each in gates_of(pod) if f"ReadinessGate {each}" not in granted}
    return bool(required - {each.type for each in pod.status.conditions if each.status == "True"})


def with_gates(pod: Pod, sandbox: Sandbox, granted: tuple[str, ...], now: int) -> Sandbox:
    """Return the sandbox with the state of the pod's readiness gates; the same one if unchanged."""
    if has_a_shut_gate(pod, granted) == sandbox.gated:
        return sandbox
    return evolve(sandbox, gated=not sandbox.gated, ready_since=now)
