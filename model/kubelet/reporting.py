"""The kubelet tells the API what has become of a pod.

Models the status manager (pkg/kubelet/status/status_manager.go). Rules of this file: a status is
written only where it has changed.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import UpdateStatus
from wavetank.model.client.asks import Ask, Look
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.static_pods import told
from wavetank.model.kubelet.status import reported_status
from wavetank.model.machines.machine import Sandbox
from wavetank.model.program import Program


def report(pod: Pod, sandbox: Sandbox) -> Program[Ask, Any, Pod]:
    """Write the pod's status, where it has changed. Gives the pod as it is told.

    What others say of its readiness gates is not overwritten: the write fails if there is news.
    """
    new = evolve(pod, status=reported_status(pod, sandbox))
    if new.status == pod.status:
        return pod
    if not gates_of(pod):
        yield UpdateStatus(told(new))
        return new
    view: View = yield Look()
    if getattr(view.get(Pod, sandbox.key), "status", None) == pod.status:
        yield view.update_status(told(new))
    return new


def gates_of(pod: Pod) -> list[str]:
    """The conditions that others have to make true before the pod is ready."""
    return [each["conditionType"] for each in pod.spec.rest.get("readinessGates", ())]


def has_a_shut_gate(pod: Pod, granted: tuple[str, ...]) -> bool:
    """Whether a readiness gate is shut; ``granted``: as of a machine."""
    shut = {each for each in gates_of(pod) if f"ReadinessGate {each}" not in granted}
    return bool(shut - {each.type for each in pod.status.conditions if each.status == "True"})
