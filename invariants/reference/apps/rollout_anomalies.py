"""What users expect of a rollout, but real Kubernetes does not guarantee.

Each invariant states one such anomaly, and its ``unless=`` exempts the runs that have the known
cause:

- B8: a rollout deletes an old pod because a stale status counts an unready pod as available.
- B9: terminating pods do not count towards maxSurge.
- B10: no node is left for the surge pod, so the rollout deadlocks.

These rules use the stored state and the running containers, not the controller's cache.

Sources: Kubernetes documentation (Deployments), ``rolling.go``, and the issues that each invariant
cites.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.lookups import (
    objects_selecting,
    pods_selected_by,
)
from wavetank.invariants.kube.oracle.names import (
    DEPLOYMENT_CONTROLLER,
    REPLICA_SET_CONTROLLER,
    SCHEDULER_PROCESS,
)
from wavetank.invariants.kube.oracle.ownership import is_controlled_by, selects_cached_orphan
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.invariants.kube.oracle.rollouts import (
    deployments_affected_by,
    is_scaling_event,
    owned_replica_sets,
    rollout_bounds,
    stored_replica_sets,
)
from wavetank.invariants.kube.oracle.scheduling import is_scheduler, must_be_scheduled
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.invariants.plurals import format_count
from wavetank.invariants.reference.oracle.requests_in_flight import cache_view_of_writer
from wavetank.invariants.statements import stuck
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import UpdateStatus
from wavetank.model.client.observed import ReconcileRan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


def _selected_pods(plane: ControlPlane, owner: Any) -> list[Pod]:
    return [pod for pod in pods_selected_by(plane, owner) if not is_terminal(pod)]


def _ready_after_scaling(plane: ControlPlane, rs: ReplicaSet) -> int:
    """Return how many ready pods the ReplicaSet has once it reaches its desired size."""
    sandboxes = (
        plane.machines[pod.spec.node_name].pods.get(pod.metadata.uid)
        for pod in _selected_pods(plane, rs)
        if is_controlled_by(pod, rs) and pod.spec.node_name in plane.machines
    )
    return min(rs.spec.replicas, sum(each.ready for each in sandboxes if each is not None))


def _deployment_being_rolled(plane: ControlPlane, write: ApiEvent) -> Deployment | None:
    """Return the Deployment for whose rollout the write scales down a ReplicaSet, or None."""
    if (write.by, write.kind, write.verb) != (DEPLOYMENT_CONTROLLER, ReplicaSet.kind, "updated"):
        return None
    if write.obj.spec.replicas >= write.before.spec.replicas:
        return None
    owner = next(
        (d for d in deployments_affected_by(plane, write) if is_controlled_by(write.obj, d)), None
    )
    if owner is None or owner.spec.paused:
        return None
    sets = stored_replica_sets(plane, owner)
    return None if any(is_scaling_event(rs, owner) for rs in sets) else owner


@ghost("kube", start=lambda plane: False, sees=(ApiEvent,), of=(ReplicaSet.kind,))
def scales_down_from_a_stale_cache(
    is_stale: bool, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> bool:
    """Whether the last scale-down of a rollout was based on an outdated spec or available count."""
    owner = _deployment_being_rolled(before, seen)
    if owner is None:
        return is_stale
    running = before.processes[DEPLOYMENT_CONTROLLER].running.values()
    views = [each.waiting.arguments[0] for each in running if each.key == key_of(owner)]
    if not views or getattr(views[0].get(Deployment, key_of(owner)), "spec", None) != owner.spec:
        return True
    if selects_cached_orphan(views[0], owner, ReplicaSet):
        return True  # the sync has adopted them since, and also counts their pods
    cached = owned_replica_sets(owner, views[0].managed_by(ReplicaSet, owner.metadata.uid))
    stored = stored_replica_sets(before, owner)
    return [
        (rs.spec, rs.status.available_replicas, is_scaling_event(rs, owner)) for rs in cached
    ] != [(rs.spec, _ready_after_scaling(before, rs), False) for rs in stored]


@transition(
    "kube",
    source="rolling.go: reconcileOldReplicaSets",
    sees=(ApiEvent,),
    of=(ReplicaSet.kind,),
    anomaly="B8",
    unless=scales_down_from_a_stale_cache,
)
def deployment_ready_pods_respect_max_unavailable(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A rollout removes no ready pod if that leaves fewer ready pods than maxUnavailable allows."""
    for write in observed:
        owner = _deployment_being_rolled(before, write)
        if owner is None:
            continue
        sets = stored_replica_sets(before, owner)
        scaled = [write.obj if key_of(rs) == write.key else rs for rs in sets]
        ready_before, ready_after = (
            sum(_ready_after_scaling(before, rs) for rs in group) for group in (sets, scaled)
        )
        if ready_after < min(ready_before, minimum := rollout_bounds(owner).least):
            yield (
                f"{write.sentence()}: this leaves Deployment {key_of(owner)} with "
                f"{format_count(ready_after, 'ready pod')}, "
                f"but maxUnavailable requires at least {minimum}"
            )


def _exceeds_surge(plane: ControlPlane, owner: Deployment) -> bool:
    """Return whether the Deployment's ReplicaSets ask for more pods than maxSurge allows."""
    sets = stored_replica_sets(plane, owner)
    return sum(rs.spec.replicas for rs in sets) > rollout_bounds(owner).most


def _is_scaling_on_fresh_state(before: ControlPlane, write: ApiEvent, owner: Deployment) -> bool:
    """Return whether the controller wrote an owned ReplicaSet from an up-to-date cache."""
    view = cache_view_of_writer(before, write) if write.by == DEPLOYMENT_CONTROLLER else None
    if view is None or write.kind != ReplicaSet.kind:
        return False
    if write.before is not None and controller_of(write.before) != controller_of(write.obj):
        return False
    cached, stored = (
        [rs.spec for rs in owned_replica_sets(owner, sets)]
        for sets in (
            view.managed_by(ReplicaSet, owner.metadata.uid),
            stored_replica_sets(before, owner),
        )
    )
    cached_owner = view.get(Deployment, key_of(owner))
    return cached == stored and cached_owner is not None and cached_owner.spec == owner.spec


def _deployments_over_surge(
    plane: ControlPlane, pod: Pod
) -> Iterator[tuple[Deployment, list[Pod]]]:
    """Yield each Deployment of this pod with too many pods of several revisions, and those pods."""
    for each in objects_selecting(plane, Deployment.kind, pod):
        pods = _selected_pods(plane, each)
        if len(pods) > rollout_bounds(each).most and len(set(map(controller_of, pods))) > 1:
            yield each, pods


def _has_uncounted_pods(plane: ControlPlane, owner: Deployment, pods: list[Pod]) -> bool:
    """Return whether a pod is terminating, foreign, or beyond its ReplicaSet's replicas."""
    sets = stored_replica_sets(plane, owner)
    live = [pod for pod in pods if not is_deleting(pod)]
    counted = (min(rs.spec.replicas, sum(is_controlled_by(p, rs) for p in live)) for rs in sets)
    return sum(counted) < len(pods)


@trigger(
    "kube",
    sees=(ApiEvent,),
    of=(Pod.kind, ReplicaSet.kind, Deployment.kind),
    initially=lambda plane: [
        each.metadata.uid for each in plane.objects(Deployment.kind) if _exceeds_surge(plane, each)
    ],
)
def deployment_surge_has_uncounted_pods(
    before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """A Deployment exceeds its surge with pods that the sizes of its ReplicaSets do not count.

    Or those sizes exceed it through a user's change, an adoption or a stale cache.
    """
    if seen.kind == Pod.kind:
        return seen.verb == "created" and [
            each.metadata.uid
            for each, pods in _deployments_over_surge(after, seen.obj)
            if _has_uncounted_pods(after, each, pods)
        ]
    if isinstance(seen.request, UpdateStatus):
        return False
    return [
        each.metadata.uid
        for each in deployments_affected_by(after, seen)
        if _exceeds_surge(after, each) and not _is_scaling_on_fresh_state(before, seen, each)
    ]


@transition(
    "kube",
    source="kubernetes/kubernetes issue 99513; KEP-3973",
    sees=(ApiEvent,),
    of=(Pod.kind,),
    only=Only(verbs=("created",)),
    anomaly="B9",
    unless=deployment_surge_has_uncounted_pods,
)
def deployment_max_surge_includes_terminating_pods(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A rollout never has more pods than maxSurge allows, including terminating pods.

    Kubernetes does not count terminating pods in a rolling update.
    """
    for event in observed:
        for each, pods in _deployments_over_surge(after, event.obj):
            max_pods = rollout_bounds(each).most
            yield with_subject(
                each.metadata.uid,
                f"{event.sentence()}: Deployment {key_of(each)} now has {len(pods)} pods including "
                f"terminating ones, but replicas + maxSurge allows only {max_pods}",
            )


def _unplaced_pod_keys(plane: ControlPlane) -> Iterator[str]:
    """Yield the keys of the pods that a scheduler failed to place, or that await a plugin."""
    for name in filter(is_scheduler, plane.names):
        memory = plane.processes[name].memory
        yield from memory.failed
        yield from (key for key, each in memory.assumed.items() if each.waits_for)


@trigger("kube", sees=(ReconcileRan,), by=(SCHEDULER_PROCESS,), initially=_unplaced_pod_keys)
def no_node_was_available(
    before: ControlPlane, seen: ReconcileRan, after: ControlPlane
) -> TriggerResult:
    """The scheduler fails to place a pod, or has to wait for a plugin before binding it."""
    return _unplaced_pod_keys(after)


@eventually(
    "kube",
    source="kubernetes/kubernetes issue 56539",
    within=rounds_to_converge,
    needs=runs_controllers(DEPLOYMENT_CONTROLLER, REPLICA_SET_CONTROLLER, SCHEDULER_PROCESS),
    anomaly="B10",
    unless=no_node_was_available,
)
def deployment_that_fits_can_roll_out(plane: ControlPlane) -> Iterator[str]:
    """A Deployment whose pods fit on the nodes can roll out pods with the same requests.

    Kubernetes does not promise that a surge pod can be scheduled.
    """
    if all(pod.spec.node_name for pod in plane.objects(Pod.kind)):
        return
    for each in plane.objects(Deployment.kind):
        pods = _selected_pods(plane, each)
        waiting = [pod for pod in pods if must_be_scheduled(plane, pod)]
        if waiting and len(pods) > each.spec.replicas:
            yield with_subject(
                key_of(waiting[0]),
                stuck(
                    each,
                    f"the rollout of Deployment {key_of(each)} is stuck: surge pod "
                    f"{key_of(waiting[0])} cannot be scheduled, and no old pod may be deleted "
                    "until it is ready",
                ),
            )
