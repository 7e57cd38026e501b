"""An operator of a kind of one's own, as there are hundreds: databases, each with its volumes.

Models what operators of Cassandra, RabbitMQ or ZooKeeper have in common: a custom resource says how
many members a database has and how large their volumes are; each member is a pod and a claim. What
the operator does wrong in the bank (A10, A12, A13, A14) each of those has done once (Sieve, OSDI
2022). Rules of this file: it decides from what there is, never from what it has seen happen; an
object is its uid, not its name. It runs only where a world's ``controllers`` name it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.custom import CustomResource
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, controller_of, is_deleting
from wavetank.model.api.pod import Container, Pod, PodSpec, ResourceRequirements
from wavetank.model.api.storage import PersistentVolumeClaim, PersistentVolumeClaimSpec
from wavetank.model.api.wire import Rest
from wavetank.model.apiserver.requests import Create, Delete, List, Request, Response, Update
from wavetank.model.client.asks import (
    Ask,
    Reconciled,
    Reconciling,
    again_after,
    has_failed,
    try_again,
)
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program, program
from wavetank.model.sorts import ProcessName

DATABASE = "Database.example.com"
"""The custom kind, as its objects are called in a world."""

VOLUMES = "example.com/volumes"
"""The finalizer by which a database waits until its volumes are gone."""

LABEL = "database"
"""On pods and claims: the name of the database whose they are."""

GIB = 1024**3


def database(name: str, members: int, gigabytes: int) -> CustomResource:
    """A database of so many members, each with a volume of this size."""
    spec = FrozenMap({"members": members, "gigabytes": gigabytes})
    return CustomResource("Database", ObjectMeta(name), spec, api_version="example.com/v1")


def members_of(it: CustomResource) -> tuple[str, ...]:
    """The names of its members: of their pods and of their claims."""
    return tuple(f"{it.metadata.name}-{nth}" for nth in range(it.spec["members"]))


def _labelled(view: View, kind: Any, it: CustomResource) -> dict[str, Any]:
    """By name, what bears the label of the database."""
    return {
        obj.metadata.name: obj
        for obj in view.list(kind, it.metadata.namespace)
        if obj.metadata.labels.get(LABEL) == it.metadata.name
    }


def _is_of(obj: Any, it: CustomResource) -> bool:
    owner = controller_of(obj)
    return owner is not None and owner.uid == it.metadata.uid


def _metadata(it: CustomResource, name: str) -> ObjectMeta:
    labels = FrozenMap({LABEL: it.metadata.name})
    return ObjectMeta(name, it.metadata.namespace, labels=labels, owner_references=(owner_of(it),))


def _claim(it: CustomResource, name: str) -> PersistentVolumeClaim:
    size = ResourceRequirements(FrozenMap({"storage": it.spec["gigabytes"] * GIB}))
    spec = PersistentVolumeClaimSpec(size, rest=Rest({"accessModes": ("ReadWriteOnce",)}))
    return PersistentVolumeClaim(_metadata(it, name), spec)


def _pod(it: CustomResource, name: str) -> Pod:
    return Pod(_metadata(it, name), PodSpec((Container("db", "db:1"),)))


# -- what is easily got wrong -------------------------------------------------------------------


def written_back(view: View, it: CustomResource) -> Update:
    """The database with what the operator notes on it: refused if a user has changed it since."""
    return view.update(it)


def hold(view: View, it: CustomResource) -> Program[Ask, Response, Response]:
    """The finalizer is written, before anything is made that it is there for."""
    finalizers = (*it.metadata.finalizers, VOLUMES)
    return (
        yield written_back(view, evolve(it, metadata=evolve(it.metadata, finalizers=finalizers)))
    )


def deletion_of(view: View, obj: Any) -> Delete:
    """The deletion of this very object, not of a later one of its name."""
    return view.delete(obj)


def may_go(pod: Pod | None) -> bool:
    """Whether the claim of a member that is wanted no longer can go: when its pod is gone."""
    return pod is None


def is_too_small(it: CustomResource, claim: PersistentVolumeClaim) -> bool:
    """Whether the claim has still to grow, by what it says itself."""
    wanted: int = it.spec["gigabytes"] * GIB
    return claim.spec.resources.requests.get("storage", 0) < wanted


# -- the operator -------------------------------------------------------------------------------


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Bring the pods and claims of one database to where it wants them."""
    it = view.get(DATABASE, key)
    if it is None:
        return None
    if is_deleting(it):
        return (yield from _let_go(view, it))
    if VOLUMES not in it.metadata.finalizers:
        yield from hold(view, it)
        return None
    for request in steps(view, it):
        answer: Response = yield request
        if has_failed(answer) and answer.reason != "AlreadyExists":
            return again_after(answer)
    return None


def steps(view: View, it: CustomResource) -> Iterator[Request]:
    """What is to be written, in this order: the size is told, then claims and pods follow."""
    claims, pods = _labelled(view, PersistentVolumeClaim, it), _labelled(view, Pod, it)
    wanted = members_of(it)
    growing = [each for each in claims.values() if is_too_small(it, each)]
    told = FrozenMap({"gigabytes": it.spec["gigabytes"]})
    if it.status != told:
        yield view.update_status(evolve(it, status=told))
    for claim in growing:
        size = _claim(it, claim.metadata.name).spec.resources
        yield view.update(evolve(claim, spec=evolve(claim.spec, resources=size)))
    for name in wanted:
        if name not in claims:
            yield Create(_claim(it, name))
        if name not in pods:
            yield Create(_pod(it, name))
    for name, pod in pods.items():
        if name not in wanted and not is_deleting(pod):
            yield deletion_of(view, pod)
    for name, claim in claims.items():
        if name not in wanted and may_go(pods.get(name)):
            yield deletion_of(view, claim)


def _let_go(view: View, it: CustomResource) -> Reconciling:
    """Nobody wants the database any more: its pods and claims go, then it goes itself."""
    there = (
        *_labelled(view, Pod, it).values(),
        *_labelled(view, PersistentVolumeClaim, it).values(),
    )
    for obj in there:
        if _is_of(obj, it) and not is_deleting(obj):
            answer: Response = yield deletion_of(view, obj)
            if has_failed(answer):
                return again_after(answer)
    for kind in (Pod.kind, PersistentVolumeClaim.kind):
        left: Response = yield List(kind, f"{it.metadata.namespace}/")
        if not left.ok:
            return try_again(left.reason)
        if any(_is_of(kv.value, it) for kv in left.obj):
            return Reconciled(LOOK_AGAIN, "something of it is left")
    finalizers = tuple(each for each in it.metadata.finalizers if each != VOLUMES)
    answer = yield view.update(evolve(it, metadata=evolve(it.metadata, finalizers=finalizers)))
    return again_after(answer) if has_failed(answer) else None


LOOK_AGAIN = 10
"""Seconds until it is looked again whether all that a database had is gone."""


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    """The database itself, or that whose label the object bears."""
    if event.kind == DATABASE:
        return (event.key,)
    name = event.obj.metadata.labels.get(LABEL)
    return () if name is None else (f"{event.obj.metadata.namespace}/{name}",)


DATABASES = Controller(
    name=ProcessName("database-operator"),
    watches=(DATABASE, PersistentVolumeClaim.kind, Pod.kind),
    reconcile=reconcile,
    keys=_keys,
)
