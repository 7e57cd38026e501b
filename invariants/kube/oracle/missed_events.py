"""Ghost variables for changes that real Kubernetes components can also miss.

A controller that misses one waits for a resync, which comes hours later. Invariants exempt the
affected objects.

Sources: client-go's reflector (a relist reports only differences), and deployment_controller.go (it
handles no pod event except deletion).
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.kube.oracle.endpoints import managing_service
from wavetank.invariants.kube.oracle.names import (
    DEPLOYMENT_CONTROLLER,
    ENDPOINT_SLICE_CONTROLLER,
    ENDPOINTS_CONTROLLER,
    GARBAGE_COLLECTORS,
    JOB_CONTROLLER,
    NAMESPACE_CONTROLLER,
    REPLICA_SET_CONTROLLER,
    SERVICE_ACCOUNT_CONTROLLER,
    STATEFUL_SET_CONTROLLER,
)
from wavetank.invariants.kube.oracle.ownership import has_controller_uid
from wavetank.invariants.kube.oracle.pods import is_active, is_terminal
from wavetank.invariants.kube.oracle.set_syncs import DAEMON_SET_CONTROLLER
from wavetank.invariants.kube.oracle.state import was_fault_injected
from wavetank.invariants.selection import selector_matches
from wavetank.invariants.topics import Only
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.observed import Notified, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import ProcessName

MissedKeys = frozenset[tuple[str, str]]
"""Pairs of (controller, work queue key)."""

_MAY_MISS_CHANGES = (
    DAEMON_SET_CONTROLLER,
    DEPLOYMENT_CONTROLLER,
    ENDPOINT_SLICE_CONTROLLER,
    ENDPOINTS_CONTROLLER,
    JOB_CONTROLLER,
    NAMESPACE_CONTROLLER,
    REPLICA_SET_CONTROLLER,
    SERVICE_ACCOUNT_CONTROLLER,
    STATEFUL_SET_CONTROLLER,
)


@ghost(
    "kube",
    start=lambda plane: MissedKeys(),
    sees=(ApiEvent, Notified, ReconcileBegan),
    only=Only(streams=("Pod", "ReplicaSet", "ControllerRevision")),
    by=_MAY_MISS_CHANGES,
)
def unwoken(
    keys: MissedKeys,
    before: ControlPlane,
    seen: ApiEvent | Notified | ReconcileBegan,
    after: ControlPlane,
) -> MissedKeys:
    """The keys that a controller has not synced since a change that may never enqueue them."""
    if isinstance(seen, ReconcileBegan):
        return keys - {(seen.process, str(seen.key))} if keys else keys
    if isinstance(seen, ApiEvent):
        if seen.verb == "created" and NAMESPACE_CONTROLLER in after.processes:
            keys = keys.union(_created_while_terminating(after, seen))
        if seen.kind == "EndpointSlice":
            return keys.union(_slice_lost_before_observed(after, seen))
        if seen.verb == "deleted":
            keys = keys.union(_deleted_before_observed(after, seen))
        elif seen.before is None or (
            seen.before.metadata.owner_references is seen.obj.metadata.owner_references
        ):
            return keys
        return _with_restored_owners(keys, after, seen).union(_lost_before_observed(after, seen))
    for event in seen.events:
        if event.old is not None and event.old.metadata.uid != event.obj.metadata.uid:
            keys = keys.union(_owners_missing_an_orphan(after, seen.process, event))
    if seen.process == DEPLOYMENT_CONTROLLER and seen.stream == "Pod":
        return keys.union(_unblocked_recreates(after, seen))
    return keys


def _with_restored_owners(keys: MissedKeys, plane: ControlPlane, seen: ApiEvent) -> MissedKeys:
    """Track an object whose ownerReferences change back to those that a collector has cached.

    After a relist, the collector finds no difference (``graph_builder.go``), although it may have
    removed these references in between. The next change to them ends that.
    """
    references = seen.obj.metadata.owner_references
    if seen.verb == "updated" and references == seen.before.metadata.owner_references:
        return keys
    for name, informer in plane.informers.get(seen.kind, FrozenMap()).items():
        if name in GARBAGE_COLLECTORS:
            key, shown = {(name, f"{seen.kind} {seen.key}")}, informer.objects.get(seen.key)
            is_same = shown is not None and shown.obj.metadata.owner_references == references
            keys = keys | key if is_same and references and seen.verb == "updated" else keys - key
    return keys


def _deleted_before_observed(plane: ControlPlane, seen: ApiEvent) -> Iterator[tuple[str, str]]:
    """Yield the key for an object without an owner that is deleted before its controller saw it."""
    namespace = seen.obj.metadata.namespace
    if seen.kind == "ServiceAccount":
        controller, key = SERVICE_ACCOUNT_CONTROLLER, namespace
    elif seen.kind == "Endpoints":
        controller, key = ENDPOINTS_CONTROLLER, seen.key
    else:
        return
    informer = plane.informers[seen.kind].get(controller) if seen.kind in plane.informers else None
    if informer is None:
        return
    shown = informer.objects.get(seen.key)
    if shown is None or shown.obj.metadata.uid != seen.uid:
        yield controller, key


_ADOPTERS = {
    ("Deployment", "ReplicaSet"): DEPLOYMENT_CONTROLLER,
    ("ReplicaSet", "Pod"): REPLICA_SET_CONTROLLER,
    ("StatefulSet", "Pod"): STATEFUL_SET_CONTROLLER,
    ("DaemonSet", "Pod"): DAEMON_SET_CONTROLLER,
    ("DaemonSet", "ControllerRevision"): DAEMON_SET_CONTROLLER,
    ("Job", "Pod"): JOB_CONTROLLER,
}
"""The controllers that adopt, by the kinds of owner and dependent."""

_WITHOUT_EXPECTATIONS = (DEPLOYMENT_CONTROLLER, STATEFUL_SET_CONTROLLER)


def _lost_before_observed(plane: ControlPlane, seen: ApiEvent) -> Iterator[tuple[str, str]]:
    """Yield an owner whose dependent is deleted or released before its cache showed it as owned.

    A relist then reports nothing, or an object that the owner never had. If the controller expects
    a creation, the expiry of that expectation triggers a sync. Nothing does for an adoption.
    """
    owner = controller_of(seen.before or seen.obj)
    controller = owner and _ADOPTERS.get((owner.kind, seen.kind))
    if not owner or not controller or (seen.verb != "deleted" and controller_of(seen.obj) == owner):
        return
    informer = plane.informers.get(seen.kind, FrozenMap()).get(ProcessName(controller))
    if informer is None:
        return
    shown = informer.objects.get(seen.key)
    if shown is None or shown.obj.metadata.uid != seen.uid:
        is_missed = controller in _WITHOUT_EXPECTATIONS
    else:
        is_missed = not has_controller_uid(shown.obj, owner.uid)
    if is_missed:
        yield controller, f"{seen.obj.metadata.namespace}/{owner.name}"


def _created_while_terminating(plane: ControlPlane, seen: ApiEvent) -> Iterator[tuple[str, str]]:
    """Yield the terminating namespace of a new object. Its controller does not watch contents."""
    namespace = plane.object("Namespace", seen.obj.metadata.namespace)
    if namespace is not None and is_deleting(namespace):
        yield NAMESPACE_CONTROLLER, namespace.metadata.name


def _slice_lost_before_observed(plane: ControlPlane, seen: ApiEvent) -> Iterator[tuple[str, str]]:
    """Yield the Service of a slice that is deleted or relabelled before its controller saw it."""
    service = seen.before and managing_service(seen.before)
    informer = plane.informers.get(seen.kind, FrozenMap()).get(ENDPOINT_SLICE_CONTROLLER)
    is_lost = seen.verb == "deleted" or managing_service(seen.obj) != service
    if service and is_lost and informer is not None:
        shown = informer.objects.get(seen.key)
        if shown is None or managing_service(shown.obj) != service:
            yield ENDPOINT_SLICE_CONTROLLER, service


def _unblocked_recreates(plane: ControlPlane, seen: Notified) -> Iterator[tuple[str, str]]:
    """Yield each Recreate Deployment whose old pod terminated or was released but still exists."""
    for event in seen.events:
        if event.type != "MODIFIED" or is_terminal(event.old):
            continue
        if is_terminal(event.obj) or controller_of(event.obj) is None:
            rs = _controlling_workload(plane, event.old)
            owner = None if rs is None or rs.spec.replicas else _controlling_workload(plane, rs)
            if owner and owner.kind == "Deployment" and owner.spec.strategy.type == "Recreate":
                yield DEPLOYMENT_CONTROLLER, key_of(owner)


def _owners_missing_an_orphan(
    plane: ControlPlane, controller: str, event: WatchEvent
) -> Iterator[tuple[str, str]]:
    """Yield each workload that selects an orphan which replaced an orphan of the same name.

    A relist reports that as an update, and the handlers compare only labels and controllers.
    """
    obj, old = event.obj, event.old
    if controller_of(obj) or controller_of(old) or obj.metadata.labels != old.metadata.labels:
        return
    for (owner_kind, kind), adopter in _ADOPTERS.items():
        for owner in plane.objects(owner_kind) if (adopter, kind) == (controller, obj.kind) else ():
            if selector_matches(owner.spec.selector, obj.metadata.labels):
                yield controller, key_of(owner)


def _controlling_workload(plane: ControlPlane, obj: Any) -> Any:
    owner = controller_of(obj)
    if owner is None or owner.kind not in ("Deployment", "ReplicaSet"):
        return None
    return plane.stored_object(owner.kind, f"{obj.metadata.namespace}/{owner.name}")


@ghost("kube", start=lambda plane: frozenset[str](), sees=(ReconcileBegan,), by=("kubelet-",))
def ends_that_were_forgotten(
    uids: frozenset[str], before: ControlPlane, seen: ReconcileBegan, after: ControlPlane
) -> frozenset[str]:
    """The UIDs of pods that a kubelet may run or reject again, from an outdated version of them.

    This happens to terminal pods after a node loses power. It also happens after a kubelet crash,
    if its first list is stale (kubernetes issue 59848).
    """
    if seen.process[:8] != "kubelet-":
        return uids
    if not seen.memory.has_begun:
        uids = uids.union(_lost_in_a_stale_list(before, seen, after))
    if not was_fault_injected(after, "crash node"):
        return uids
    key = str(seen.key)
    pod, shown = after.object(Pod.kind, key), seen.view.get(Pod, key)
    is_stale = pod is not None and shown is not None and is_terminal(pod) and not is_terminal(shown)
    return uids | {pod.metadata.uid} if is_stale else uids


def _lost_in_a_stale_list(
    before: ControlPlane, seen: ReconcileBegan, after: ControlPlane
) -> Iterator[str]:
    """Yield the pods whose progress neither a starting kubelet's list nor its node will show.

    The kubelet removes the containers of a pod that is not listed. A pod that has ended may have
    none left, or be rejected: ``HandlePodAdditions`` skips admission only for terminal pods.
    """
    machine, rejected = (
        before.machines[seen.process[8:]],
        after.processes[seen.process].memory.refused,
    )
    for pod in after.objects(Pod.kind):
        if pod.spec.node_name != machine.name:
            continue
        uid, listed = pod.metadata.uid, seen.view.get(Pod, key_of(pod))
        if listed is None or listed.metadata.uid != uid:
            if pod.status.start_time is not None:
                yield uid
        elif uid not in machine.pods or uid in rejected:
            has_ended = is_terminal(pod) and not is_terminal(listed)
            if has_ended or (is_deleting(pod) and is_active(listed)):
                yield uid
