"""A pod sync does not wait for an API server that cannot answer.

A real pod worker hands the status to the status manager, and reads ConfigMaps and Secrets from a
cache. The model's sync makes these requests itself, which costs fewer steps while they are answered
at once. If one is blocked, the sync goes on without its response:

- A write continues beside the sync, which is repeated when the write has ended. A pod has one such
  write at a time. A later write replaces it if it has not been sent, and is dropped otherwise.
- A read fails, if the pod's containers have already run. A new pod waits for what it reads.
"""

from __future__ import annotations

from wavetank.model.api.node import Node
from wavetank.model.apiserver.requests import Get
from wavetank.model.client.controller import Controller
from wavetank.model.client.process import Process, RunningProgram, with_program_fields
from wavetank.model.cluster.cluster import ClusterTransition, ControlPlane
from wavetank.model.cluster.processes import deliver_api_response, resume_unanswered, with_process
from wavetank.model.cluster.request_handling import with_request_handler
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.kubelet import HEARTBEAT_QUEUE_KEY
from wavetank.model.kubelet.starting import has_started_container
from wavetank.model.kubelet.status_manager import NO_RESPONSE, finish_write
from wavetank.model.machines.machine import Machine
from wavetank.model.program import start_program


def can_go_on_without_response(machine: Machine, running: RunningProgram) -> bool:
    """Return whether a kubelet's program is a pod sync that does not depend on its request."""
    if running.beside or running.key == HEARTBEAT_QUEUE_KEY:
        return False
    request = running.request
    if not isinstance(request, Get):
        return getattr(getattr(request, "obj", None), "kind", "") != Node.kind
    if request.kind == Node.kind:  # admission depends on it
        return False
    sandboxes = (each for each in machine.pods.values() if each.key == running.key)
    return any(map(has_started_container, sandboxes))


def earlier_write(process: Process, running: RunningProgram) -> int | None:
    """Return the number of the program whose write must end before this sync's write, or None."""
    if running.beside or isinstance(running.request, Get):
        return None
    writes = (n for n, each in process.running.items() if each.beside and each.key == running.key)
    return next(writes, None)


def continue_sync(plane: ControlPlane, kubelet: Controller, number: int) -> ClusterTransition:
    """Resume the blocked pod sync with this ``number``, without a response."""
    process = plane.processes[kubelet.name]
    sync = process.running[number]
    if isinstance(sync.request, Get):
        plane = with_request_handler(plane, kubelet.name, number, None)
        return deliver_api_response(plane, kubelet, number, NO_RESPONSE)
    write = start_program(finish_write, sync.waiting.arguments[0], str(sync.key), sync.request)
    earlier = earlier_write(process, sync)
    if earlier is None:
        process = with_program_fields(process, number, waiting=write, beside=True)
    else:
        process = evolve(process, running=process.running.discard(number))
        is_handled = (kubelet.name, earlier) in plane.server_of(kubelet.name).handling
        if not process.running[earlier].sent and not is_handled:
            process = with_program_fields(process, earlier, waiting=write)
    return resume_unanswered(with_process(plane, process), kubelet, sync, NO_RESPONSE)
