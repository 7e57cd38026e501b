"""What Deployments, StatefulSets and DaemonSets tell of themselves is what their controllers see.

Sources: the documentation of their status fields, and ``kubernetes_invariants`` names in brackets.
Rules of this file: the numbers are counted here anew, from what the caches of whoever tells them
showed; of ReplicaSets see ``counts.py``, of Jobs ``jobs.py``.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Mapping
from typing import Any, TypeVar

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.daemon_sets import node_of, wants
from wavetank.invariants.kube.pods import has_been_ready_for, has_ended, is_ready
from wavetank.invariants.kube.rollouts import bounds_of, is_of_its_template, owned_by
from wavetank.invariants.selection import selects
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import UpdateStatus
from wavetank.model.client.index import ORPHANS
from wavetank.model.client.observed import Asked
from wavetank.model.client.view import View

Obj = TypeVar("Obj")


def _told(seen: Asked, kind: type[Any]) -> Any:
    """The object of this kind whose status is told, None for other requests."""
    request = seen.request
    if not isinstance(request, UpdateStatus) or not isinstance(request.obj, kind):
        return None
    return None if seen.view.get(kind, str(seen.key)) is None else request.obj


def _differences(seen: Asked, status: Any, counted: Mapping[str, object]) -> Iterable[str]:
    for field, count in counted.items():
        if getattr(status, field) != count:
            yield f"{seen.sentence()}: {field} is {getattr(status, field)}, it sees {count}"


def own_of(view: View, owner: Any, kind: type[Obj]) -> list[Obj]:
    """What it manages, those left out whose labels somebody has taken off."""
    found: list[Any] = [*view.managed_by(kind, owner.metadata.uid)]
    return [obj for obj in found if selects(owner.spec.selector, obj.metadata.labels)]


def has_orphans(view: View, owner: Any, kind: type[Any]) -> bool:
    """Whether there is something that the controller may just have taken in."""
    return any(
        selects(owner.spec.selector, obj.metadata.labels) for obj in view.managed_by(kind, ORPHANS)
    )


@history(
    "kube",
    source="Deployment documentation: status; minimum availability [RS-LIVE, DEP-3]",
    sees=(Asked,),
    by=("deployment-controller",),
)
def a_deployment_tells_what_there_is(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A Deployment's status has the sums of its ReplicaSets, and says whether they are enough."""
    owner = _told(seen, Deployment)
    if owner is None or owner.status.collision_count != _before(seen, Deployment).collision_count:
        return
    if is_deleting(owner) or has_orphans(seen.view, owner, ReplicaSet):
        return
    sets = owned_by(owner, own_of(seen.view, owner, ReplicaSet))
    new = [rs for rs in sets if is_of_its_template(rs, owner)]
    of_making = ("NewReplicaSetCreated", "ReplicaSetCreateError")
    if not new and any(each.reason in of_making for each in owner.status.conditions):
        return  # that is told at once, and nothing else with it
    available = sum(rs.status.available_replicas for rs in sets)
    recreates = owner.spec.strategy.type == "Recreate"
    enough = available >= (owner.spec.replicas if recreates else bounds_of(owner).least)
    told = {each.type: each.status for each in owner.status.conditions}
    if told.get("Available") != str(enough):
        yield f"{seen.sentence()}: {available} pods are available, Available {told}"
    yield from _differences(
        seen,
        owner.status,
        {
            "replicas": sum(rs.status.replicas for rs in sets),
            "updated_replicas": sum(rs.status.replicas for rs in new[:1]),
            "ready_replicas": sum(rs.status.ready_replicas for rs in sets),
            "available_replicas": available,
            "unavailable_replicas": max(0, sum(rs.spec.replicas for rs in sets) - available),
            "observed_generation": owner.metadata.generation,
        },
    )


def _before(seen: Asked, kind: type[Any]) -> Any:
    """The status as it was."""
    was: Any = seen.view.get(kind, str(seen.key))
    return was.status


@history(
    "kube",
    source="StatefulSet documentation: status, rolling updates [STS-LIVE]",
    sees=(Asked,),
    by=("statefulset-controller",),
)
def a_stateful_set_tells_what_there_is(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A StatefulSet's status has the numbers of its pods, and says when an update is over."""
    owner = _told(seen, StatefulSet)
    if owner is None or has_orphans(seen.view, owner, Pod):
        return
    pods, now = own_of(seen.view, owner, Pod), seen.view.now
    ready = [pod for pod in pods if pod.status.phase == "Running" and is_ready(pod)]
    seconds, status = owner.spec.min_ready_seconds, owner.status
    versions = [
        pod.metadata.labels.get("controller-revision-hash") for pod in pods if not is_deleting(pod)
    ]
    yield from _differences(
        seen,
        status,
        {
            "replicas": len(pods),
            "ready_replicas": len(ready),
            "available_replicas": sum(has_been_ready_for(pod, seconds, now) for pod in ready),
            "updated_replicas": versions.count(status.update_revision),
            "current_replicas": versions.count(status.current_revision),
            "observed_generation": owner.metadata.generation,
        },
    )
    is_over = versions.count(status.update_revision) == len(pods) == len(ready)
    is_over &= len(pods) == owner.spec.replicas
    rolls = owner.spec.update_strategy.type == "RollingUpdate"
    if rolls and is_over and status.current_revision != status.update_revision:
        yield f"{seen.sentence()}: all its pods are updated, and it tells of two versions"
    was = _before(seen, StatefulSet).current_revision
    if (
        not (rolls and is_over)
        and was
        and status.current_revision
        not in (
            was,
            status.update_revision if not is_kept(seen.view, owner, was) else was,
        )
    ):
        yield f"{seen.sentence()}: its update is over, though not all of its pods are"


def is_kept(view: View, owner: StatefulSet, version: str) -> bool:
    """Whether the version is still there to be made again, and not a predecessor's."""
    own = view.managed_by("ControllerRevision", owner.metadata.uid)
    return any(each.metadata.name == version for each in own)


@history(
    "kube",
    source="DaemonSet documentation: status [DS-1]",
    sees=(Asked,),
    by=("daemonset-controller",),
)
def a_daemon_set_tells_what_there_is(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """A DaemonSet's status has the numbers of nodes that want its pod, have it, and can use it.

    Of several pods on a node the one that is on it counts, then the oldest.
    """
    owner = _told(seen, DaemonSet)
    if owner is None:
        return
    template = owner.spec.template.spec
    if template.affinity is not None or template.node_name:
        return
    view, now, seconds = seen.view, seen.view.now, owner.spec.min_ready_seconds
    if has_orphans(view, owner, Pod):
        return
    nodes = {node.metadata.name: wants(owner, node)[0] for node in view.list(Node)}
    first: dict[str, Pod] = {}
    for pod in sorted(own_of(view, owner, Pod), key=_age):
        if not (has_ended(pod) and is_deleting(pod)):
            first.setdefault(node_of(pod), pod)
    counted = [pod for name, pod in first.items() if nodes.get(name)]
    ready = [pod for pod in counted if is_ready(pod)]
    available = sum(has_been_ready_for(pod, seconds, now) for pod in ready)
    wanted = sum(nodes.values())
    yield from _differences(
        seen,
        owner.status,
        {
            "desired_number_scheduled": wanted,
            "current_number_scheduled": len(counted),
            "number_misscheduled": sum(nodes.get(name) == 0 for name in first),
            "number_ready": len(ready),
            "number_available": available,
            "number_unavailable": wanted - available,
            "observed_generation": owner.metadata.generation,
        },
    )


def _age(pod: Pod) -> tuple[bool, int, str]:
    return not pod.spec.node_name, pod.metadata.creation_timestamp, pod.metadata.name
