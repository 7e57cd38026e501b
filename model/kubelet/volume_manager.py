"""Kubelet volume manager: a pod starts only once its claims' volumes are attached to the node.

Models pkg/kubelet/volumemanager. The kubelet first reports a volume as in use, then checks that it
is attached, and only then mounts it, so that it cannot be detached in between. The volume is
reported as in use until the pod is completely removed from the machine.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.api.volume_attachment import (
    pod_claim_keys,
    volumes_attached_to,
    volumes_in_use_on,
    with_volumes_in_use,
)
from wavetank.model.apiserver.requests import Get, Response, UpdateStatus
from wavetank.model.client.effects import Effect
from wavetank.model.evolve import evolve
from wavetank.model.machines.commands import InspectMachine, UpdateSandbox
from wavetank.model.machines.machine import Machine
from wavetank.model.program import Program


def mount_pod_volumes(pod: Pod) -> Program[Effect, Any, str]:
    """Mount the volumes of the pod's claims. Return a message about what is missing, or ""."""
    volumes = []
    for key in pod_claim_keys(pod):
        response: Response = yield Get(PersistentVolumeClaim.kind, key)
        name = key.partition("/")[2]
        if not response.ok:
            return f'persistentvolumeclaim "{name}" not found'
        if response.obj.status.phase != "Bound":
            return f'persistentvolumeclaim "{name}" is not bound'
        volumes.append(response.obj.spec.rest["volumeName"])
    if not volumes:
        return ""
    machine: Machine = yield InspectMachine()
    sandbox = machine.pods.get(pod.metadata.uid)
    if sandbox is not None:
        yield UpdateSandbox(evolve(sandbox, volumes=tuple(volumes)))
    response = yield Get(Node.kind, machine.name)
    if response.ok and not set(volumes) <= set(volumes_in_use_on(response.obj)):
        used = {*volumes_in_use_on(response.obj), *volumes}
        response = yield UpdateStatus(
            with_volumes_in_use(response.obj, used), response.resource_version
        )
    if not response.ok:
        return f"node {machine.name}: {response.reason}"
    unattached = [name for name in volumes if name not in volumes_attached_to(response.obj)]
    return f"volume {unattached[0]} is not attached yet" if unattached else ""
