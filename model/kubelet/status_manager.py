"""Kubelet status manager: writes pod status to the API server.

Models pkg/kubelet/status/status_manager.go. A status is written only if it changed. A failed write
is retried with the next heartbeat at the latest (``syncBatch``). ``cluster/blocked_syncs.py`` keeps
a write that hangs from blocking the work on containers.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Request, Response, UpdateStatus
from wavetank.model.client.effects import Effect, Enqueue, Look, Recall, Reconciling, Remember
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.containers import KubeletMemory
from wavetank.model.kubelet.static_pods import has_no_mirror, pod_for_status_write
from wavetank.model.kubelet.status import generate_api_pod_status
from wavetank.model.machines.commands import InspectMachine
from wavetank.model.machines.machine import Sandbox
from wavetank.model.program import Program, program

NO_RESPONSE = Response(503, "ServiceUnavailable", "the kubelet does not wait for the API server")
"""What a pod sync gets in place of the response to a request that is blocked."""


def report_pod_status(pod: Pod, sandbox: Sandbox) -> Program[Effect, Any, Pod]:
    """Write the pod's status if it changed, and return the pod with the new status.

    Readiness gate conditions set by others are never overwritten: for a pod with gates, the write
    fails if the pod has changed.
    """
    new = evolve(pod, status=generate_api_pod_status(pod, sandbox))
    if new.status == pod.status:
        return pod
    if has_no_mirror(pod):
        return new
    if not readiness_gate_types(pod):
        yield from _note_failure(sandbox.key, (yield UpdateStatus(pod_for_status_write(new))))
        return new
    view: View = yield Look()
    if getattr(view.get(Pod, sandbox.key), "status", None) == pod.status:
        yield from _note_failure(sandbox.key, (yield view.update_status(pod_for_status_write(new))))
    return new


def _note_failure(key: str, response: Response) -> Program[Effect, Any, None]:
    """Remember a status that is not stored yet, so that the next heartbeat retries it."""
    if response.ok or not (yield InspectMachine()).precise_outages:
        return
    memory: KubeletMemory = yield Recall()
    yield Remember(evolve(memory, unreported=tuple(sorted({*memory.unreported, key}))))


@program
def finish_write(view: View, key: str, request: Request) -> Reconciling:
    """Wait for a write that the sync of a pod has left behind, and then sync that pod again.

    ``view`` is the one from which the sync computed the write.
    """
    response: Response = yield request
    if response.ok:  # otherwise the key is retried, as after any failed request
        yield Enqueue((key,))
    return None


def readiness_gate_types(pod: Pod) -> list[str]:
    """Return the condition types of the pod's readiness gates."""
    return [each["conditionType"] for each in pod.spec.rest.get("readinessGates", ())]


def has_unmet_readiness_gate(pod: Pod, granted: tuple[str, ...]) -> bool:
    """Return whether a readiness gate is unsatisfied.

    ``granted`` lists the gates that are assumed to be satisfied, as in :class:`Machine`.
    """
    required = {
        each for each in readiness_gate_types(pod) if f"ReadinessGate {each}" not in granted
    }
    return bool(required - {each.type for each in pod.status.conditions if each.status == "True"})


def with_readiness_gates(pod: Pod, sandbox: Sandbox, granted: tuple[str, ...], now: int) -> Sandbox:
    """Return the sandbox with the state of the pod's readiness gates; the same one if unchanged."""
    if has_unmet_readiness_gate(pod, granted) == sandbox.gated:
        return sandbox
    return evolve(sandbox, gated=not sandbox.gated, ready_since=now)
