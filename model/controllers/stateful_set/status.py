"""What a StatefulSet's controller tells of its pods.

Models ``computeReplicaStatus`` and ``completeRollingUpdate`` (pkg/controller/statefulset). Rules of
this file: it counts the pods that the sync began with. An update is over when all pods are of the
wanted version and ready; from then on that is the current one.
"""

from __future__ import annotations

from collections.abc import Sequence

from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod, is_available
from wavetank.model.api.stateful_set import StatefulSet, StatefulSetStatus
from wavetank.model.controllers.revisions import Versions
from wavetank.model.controllers.stateful_set.members import revision_of
from wavetank.model.evolve import evolve


def status_of(
    owner: StatefulSet,
    pods: Sequence[Pod],
    versions: Versions,
    current: ControllerRevision,
    now: int,
) -> StatefulSetStatus:
    """The status after counting these pods."""
    spec = owner.spec
    ready = [pod for pod in pods if pod.status.phase == "Running" and pod.status.ready]
    staying = [revision_of(pod) for pod in pods if not is_deleting(pod)]
    before, wanted = str(current.metadata.name), str(versions.wanted.metadata.name)
    status = evolve(
        owner.status,
        replicas=len(pods),
        ready_replicas=len(ready),
        available_replicas=sum(is_available(pod, spec.min_ready_seconds, now) for pod in ready),
        current_replicas=staying.count(before),
        updated_replicas=staying.count(wanted),
        current_revision=before,
        update_revision=wanted,
        observed_generation=owner.metadata.generation,
        collision_count=versions.collisions,
    )
    if spec.update_strategy.type == "RollingUpdate" and is_complete(status, spec.replicas):
        return evolve(status, current_revision=wanted, current_replicas=status.updated_replicas)
    return status


def is_complete(status: StatefulSetStatus, replicas: int) -> bool:
    """Whether all pods are there, of the wanted version, and ready."""
    return status.updated_replicas == status.replicas == status.ready_replicas == replicas
