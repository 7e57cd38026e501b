"""The volumes of claims: a pod starts when they are attached to its node.

Models the volume manager (pkg/kubelet/volumemanager). Rules of this file: a kubelet first says that
it uses a volume, then sees whether it is attached, and only then mounts it, so that nobody takes it
away in between. It says so until nothing of the pod is left on the machine.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.attachment import attached_to, claims_of, in_use_on, with_in_use
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.apiserver.requests import Get, Response, UpdateStatus
from wavetank.model.client.asks import Ask
from wavetank.model.evolve import evolve
from wavetank.model.machines.commands import Inspect, Note
from wavetank.model.machines.machine import Machine
from wavetank.model.program import Program


def mount(pod: Pod) -> Program[Ask, Any, str]:
    """Have the volumes of the pod's claims. Gives what is missing, in words, "" for nothing."""
    volumes = []
    for key in claims_of(pod):
        found: Response = yield Get(PersistentVolumeClaim.kind, key)
        name = key.partition("/")[2]
        if not found.ok:
            return f'persistentvolumeclaim "{name}" not found'
        if found.obj.status.phase != "Bound":
            return f'persistentvolumeclaim "{name}" is not bound'
        volumes.append(found.obj.spec.rest["volumeName"])
    if not volumes:
        return ""
    machine: Machine = yield Inspect()
    sandbox = machine.pods.get(pod.metadata.uid)
    if sandbox is not None:
        yield Note(evolve(sandbox, volumes=tuple(volumes)))
    found = yield Get(Node.kind, machine.name)
    if found.ok and not set(volumes) <= set(in_use_on(found.obj)):
        used = {*in_use_on(found.obj), *volumes}
        found = yield UpdateStatus(with_in_use(found.obj, used), found.resource_version)
    if not found.ok:
        return f"node {machine.name}: {found.reason}"
    late = [name for name in volumes if name not in attached_to(found.obj)]
    return f"volume {late[0]} is not attached yet" if late else ""
