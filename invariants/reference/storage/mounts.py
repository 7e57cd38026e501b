"""A kubelet's writes of ``volumesInUse`` list every volume that it has mounted.

Source: ``pkg/kubelet/volumemanager``.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.names import KUBELET_PREFIX
from wavetank.invariants.kube.storage.attachments import (
    volumes_in_use,
)
from wavetank.invariants.kube.storage.mounts import VOLUME_MANAGER_SOURCE, mounted_volumes
from wavetank.invariants.topics import Only
from wavetank.model.api.kinds import store_key
from wavetank.model.api.node import Node
from wavetank.model.apiserver.requests import UpdateStatus
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Action


@transition(
    "kube",
    source=VOLUME_MANAGER_SOURCE,
    sees=(Asked,),
    by=(KUBELET_PREFIX,),
    only=Only(requests=(UpdateStatus,)),
)
def volumes_in_use_keeps_mounted_volume(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Asked, ...]
) -> Iterator[str]:
    """A kubelet does not remove a volume from volumesInUse while a running container has it.

    An update of an outdated version of the Node is exempt, because it fails with a conflict.
    """
    for event in observed:
        request = event.request
        if not isinstance(request, UpdateStatus) or not isinstance(request.obj, Node):
            continue
        name = request.obj.metadata.name
        if event.process != KUBELET_PREFIX + name or name not in after.machines:
            continue
        entry = after.store.keys.get(store_key(Node.kind, name))
        if entry is None or request.resource_version not in (None, entry.mod_revision):
            continue
        mounted = mounted_volumes(after.machines[name])
        unlisted = volumes_in_use(entry.value) - volumes_in_use(request.obj)
        for volume in sorted(unlisted & mounted.keys()):
            yield (
                f"{event.sentence()}: it removes volume {volume} from volumesInUse, although pod "
                f"{mounted[volume]} is still running with it"
            )
