"""Selects the controllers that cannot have work for a pod's event, so a session need not run them.

Their informers lag until something else wakes them, and catch up before they reconcile.
"""

from __future__ import annotations

from wavetank.model.api.pod import Pod
from wavetank.model.api.volume_attachment import pod_claim_keys
from wavetank.model.apiserver.watch_cache import WatchCache
from wavetank.model.controllers.attach_detach import ATTACH_DETACH_CONTROLLER
from wavetank.model.controllers.daemon_set.controller import DAEMON_SET_CONTROLLER
from wavetank.model.controllers.disruption import DISRUPTION_CONTROLLER
from wavetank.model.controllers.ephemeral_volumes import EPHEMERAL_VOLUME_CONTROLLER
from wavetank.model.controllers.job.controller import JOB_CONTROLLER
from wavetank.model.controllers.persistent_volume import PV_CONTROLLER
from wavetank.model.controllers.replica_set import REPLICATION_MANAGER
from wavetank.model.controllers.stateful_set.controller import STATEFUL_SET_CONTROLLER
from wavetank.model.controllers.volume_protection import PVC_PROTECTION_CONTROLLER
from wavetank.model.semantic_types import ProcessName

_VOLUME_CONTROLLERS = frozenset(
    each.name
    for each in (
        ATTACH_DETACH_CONTROLLER,
        PV_CONTROLLER,
        PVC_PROTECTION_CONTROLLER,
        EPHEMERAL_VOLUME_CONTROLLER,
    )
)
_CONTROLLER_BY_OWNER_KIND = {
    "DaemonSet": DAEMON_SET_CONTROLLER.name,
    "Job": JOB_CONTROLLER.name,
    "PodDisruptionBudget": DISRUPTION_CONTROLLER.name,
    "ReplicationController": REPLICATION_MANAGER.name,
    "StatefulSet": STATEFUL_SET_CONTROLLER.name,
}

SKIPPABLE_CONTROLLERS = _VOLUME_CONTROLLERS.union(_CONTROLLER_BY_OWNER_KIND.values())
"""The controllers whose pod informers may have to relist before they work."""


def controllers_idle_for_pod(pod: Pod, cache: WatchCache | None) -> frozenset[ProcessName]:
    """Return the controllers that have nothing to reconcile for this pod or its volume claims."""
    idle = frozenset() if any(pod_claim_keys(pod)) else _VOLUME_CONTROLLERS
    if cache is None or pod.metadata.finalizers:  # the Job controller releases orphaned pods
        return idle
    return idle.union(
        [name for kind, name in _CONTROLLER_BY_OWNER_KIND.items() if not cache.objects.get(kind)]
    )
