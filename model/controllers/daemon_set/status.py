"""DaemonSet status calculation.

Models ``updateDaemonSetStatus`` (pkg/controller/daemon). The counts are of nodes; of several pods
on a node, only the oldest counts.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.api.daemon_set import DaemonSet, DaemonSetStatus
from wavetank.model.api.node import Node
from wavetank.model.api.pod import is_available
from wavetank.model.controllers.daemon_set.nodes import node_should_run_daemon_pod
from wavetank.model.controllers.daemon_set.planning import PodsByNode
from wavetank.model.controllers.revisions import REVISION_HASH_LABEL
from wavetank.model.evolve import evolve


def compute_daemon_set_status(
    owner: DaemonSet,
    nodes: Iterable[Node],
    pods: PodsByNode,
    hashed: str,
    collisions: int,
    now: int,
) -> DaemonSetStatus:
    """Compute the status from the pods; ``hashed`` is the hash of the desired revision."""
    eligible = {
        str(node.metadata.name) for node in nodes if node_should_run_daemon_pod(owner, node)[0]
    }
    node_names = {str(node.metadata.name) for node in nodes}
    counted = [node_pods[0] for name, node_pods in pods.items() if name in eligible]
    seconds = owner.spec.min_ready_seconds
    available = sum(is_available(pod, seconds, now) for pod in counted)
    return evolve(
        owner.status,
        desired_number_scheduled=len(eligible),
        current_number_scheduled=len(counted),
        number_misscheduled=sum(name in node_names and name not in eligible for name in pods),
        number_ready=sum(pod.status.ready for pod in counted),
        number_available=available,
        number_unavailable=len(eligible) - available,
        updated_number_scheduled=sum(
            pod.metadata.labels.get(REVISION_HASH_LABEL) == hashed for pod in counted
        ),
        observed_generation=owner.metadata.generation,
        collision_count=collisions,
    )
