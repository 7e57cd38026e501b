"""Selects the controllers that cannot have work for a pod's event, so a session need not run them.

Their informers lag until something else wakes them, and catch up before they reconcile.
"""

from __future__ import annotations

from wavetank.model.api.pod import Pod
from wavetank.model.api.volume_attachment import claims_of
from wavetank.model.apiserver.watch_cache import WatchCache
from wavetank.model.controllers.attach_detach import ATTACH_DETACH
from wavetank.model.controllers.daemon_set.controller import DAEMON_SET
from wavetank.model.controllers.disruption import DISRUPTION
from wavetank.model.controllers.ephemeral_volumes import EPHEMERAL_VOLUMES
from wavetank.model.controllers.job.controller import JOB
from wavetank.model.controllers.persistent_volume import BINDER
from wavetank.model.controllers.replica_set import REPLICATION
from wavetank.model.controllers.stateful_set.controller import STATEFUL_SET
from wavetank.model.controllers.volume_protection import CLAIM_PROTECTION
from wavetank.model.semantic_types import ProcessName

_OF_VOLUMES = frozenset(
    each.name for each in (ATTACH_DETACH, BINDER, CLAIM_PROTECTION, EPHEMERAL_VOLUMES)
)
_BY_KIND = {
    "DaemonSet": DAEMON_SET.name,
    "Job": JOB.name,
    "PodDisruptionBudget": DISRUPTION.name,
    "ReplicationController": REPLICATION.name,
    "StatefulSet": STATEFUL_SET.name,
}

MAY_LAG = _OF_VOLUMES.union(_BY_KIND.values())
"""The controllers whose pod informers may have to relist before they work."""


def idle_for(pod: Pod, cache: WatchCache | None) -> frozenset[ProcessName]:
    """Return the controllers that have nothing to reconcile for this pod or its volume claims."""
    idle = frozenset() if any(claims_of(pod)) else _OF_VOLUMES
    if cache is None or pod.metadata.finalizers:  # the Job controller releases orphaned pods
        return idle
    return idle.union([name for kind, name in _BY_KIND.items() if not cache.objects.get(kind)])
