"""What users expect of a rollout, but real Kubernetes does not guarantee.

Sources: Kubernetes documentation (Deployments), ``rolling.go``, and the issues that each invariant
cites. These rules use the stored state and the running containers, not the controller's cache.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.names import (
    DEPLOYMENT_CONTROLLER,
    REPLICA_SET_CONTROLLER,
    SCHEDULER_PROCESS,
)
from wavetank.invariants.kube.oracle.ownership import is_controlled_by
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.invariants.kube.oracle.rollouts import is_scaling, owned_replica_sets, rollout_bounds
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.invariants.plurals import format_count
from wavetank.invariants.selection import selector_matches
from wavetank.model.api.meta import controller_of, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.world import Action


def _selected_pods(plane: ControlPlane, owner: Any) -> list[Pod]:
    pods = (pod for pod in plane.objects(Pod.kind) if not is_terminal(pod))
    return [pod for pod in pods if selector_matches(owner.spec.selector, pod.metadata.labels)]


def _ready_after_scaling(plane: ControlPlane, rs: ReplicaSet) -> int:
    """Return how many ready pods the ReplicaSet has once it reaches its desired size."""
    ready = {
        uid
        for machine in plane.machines.values()
        for uid, each in machine.pods.items()
        if each.ready
    }
    pods = (pod for pod in _selected_pods(plane, rs) if is_controlled_by(pod, rs))
    return min(rs.spec.replicas, sum(pod.metadata.uid in ready for pod in pods))


def _rolled_deployment(plane: ControlPlane, seen: ApiEvent) -> Deployment | None:
    """Return the Deployment for whose rollout the write scales down a ReplicaSet, or None."""
    if (seen.by, seen.kind, seen.verb) != (DEPLOYMENT_CONTROLLER, ReplicaSet.kind, "updated"):
        return None
    if seen.obj.spec.replicas >= seen.before.spec.replicas:
        return None
    owner = next((d for d in plane.objects(Deployment.kind) if is_controlled_by(seen.obj, d)), None)
    if owner is None or owner.spec.paused:
        return None
    sets = owned_replica_sets(owner, plane.objects(ReplicaSet.kind))
    return None if any(is_scaling(rs, owner) for rs in sets) else owner


@ghost("kube", start=lambda plane: False, sees=(ApiEvent,), of=(ReplicaSet.kind,))
def scales_down_from_a_stale_cache(
    is_stale: bool, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> bool:
    """Whether the last scale-down of a rollout was based on an outdated spec or available count."""
    owner = _rolled_deployment(before, seen)
    if owner is None:
        return is_stale
    running = before.processes[DEPLOYMENT_CONTROLLER].running.values()
    views = [each.waiting.arguments[0] for each in running if each.key == key_of(owner)]
    if not views or getattr(views[0].get(Deployment, key_of(owner)), "spec", None) != owner.spec:
        return True
    cached = owned_replica_sets(owner, views[0].list(ReplicaSet))
    stored = owned_replica_sets(owner, before.objects(ReplicaSet.kind))
    return [(rs.spec, rs.status.available_replicas, is_scaling(rs, owner)) for rs in cached] != [
        (rs.spec, _ready_after_scaling(before, rs), False) for rs in stored
    ]


@transition(
    "kube",
    source="rolling.go: reconcileOldReplicaSets",
    sees=(ApiEvent,),
    of=(ReplicaSet.kind,),
    anomaly="B8",
    unless=scales_down_from_a_stale_cache,
)
def a_rollout_keeps_enough_pods_ready(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A rollout removes no ready pod if that leaves fewer ready pods than maxUnavailable allows."""
    for seen in observed:
        owner = _rolled_deployment(before, seen)
        if owner is None:
            continue
        sets = owned_replica_sets(owner, before.objects(ReplicaSet.kind))
        scaled = [seen.obj if key_of(rs) == seen.key else rs for rs in sets]
        had, left = (sum(_ready_after_scaling(before, rs) for rs in of) for of in (sets, scaled))
        if left < min(had, least := rollout_bounds(owner).least):
            yield (
                f"{seen.sentence()}: this leaves Deployment {key_of(owner)} with "
                f"{format_count(left, 'ready pod')}, but maxUnavailable requires at least {least}"
            )


@transition(
    "kube",
    source="kubernetes/kubernetes issue 99513; KEP-3973",
    sees=(ApiEvent,),
    anomaly="B9",
)
def pods_on_their_way_out_count_as_surge(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A rollout never has more pods than maxSurge allows, including terminating pods.

    Kubernetes does not count terminating pods in a rolling update. Other hunts check
    ``a_rollout_stays_within_its_surge`` instead.
    """
    for seen in observed:
        for each in after.objects(Deployment.kind) if seen.verb == "created" else ():
            pods, most = _selected_pods(after, each), rollout_bounds(each).most
            if len(pods) > most and len(set(map(controller_of, pods))) > 1:
                yield (
                    f"{seen.sentence()}: Deployment {key_of(each)} now has {len(pods)} pods "
                    f"including terminating ones, but replicas + maxSurge allows only {most}"
                )


@eventually(
    "kube",
    source="kubernetes/kubernetes issue 56539",
    within=rounds_to_converge,
    needs=runs_controllers(DEPLOYMENT_CONTROLLER, REPLICA_SET_CONTROLLER, SCHEDULER_PROCESS),
    anomaly="B10",
)
def what_fits_can_be_rolled_out(plane: ControlPlane) -> Iterator[str]:
    """A Deployment whose pods fit on the nodes can roll out pods with the same requests.

    Kubernetes does not promise that a surge pod can be scheduled. Other hunts check
    ``rollout_completes`` instead.
    """
    for each in plane.objects(Deployment.kind):
        pods = _selected_pods(plane, each)
        waiting = [pod for pod in pods if not pod.spec.node_name]
        if waiting and len(pods) > each.spec.replicas:
            yield (
                f"the rollout of Deployment {key_of(each)} is stuck: surge pod "
                f"{key_of(waiting[0])} cannot be scheduled, and no old pod may be deleted until "
                "it is ready"
            )
