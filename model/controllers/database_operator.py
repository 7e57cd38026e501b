"""Example operator for a Database custom resource with one pod and one PVC per member.

Models the pattern shared by the Cassandra, RabbitMQ and ZooKeeper operators: a custom resource
specifies the number of members and their volume size. Its entries in the bug catalogue are bugs
that were found in those operators (Sieve, OSDI 2022): an unconditional update (A10), a deletion
based on a stale cache (A12), a missed terminating state (A13) and a resize that is lost in a crash
(A14).

The operator is level-triggered: it acts on the current state, never on observed events. It
identifies objects by UID, not by name. It runs only if the configuration lists it in
``controllers``. The parameters ``it`` and ``db`` are the Database.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, is_deleting
from wavetank.model.api.pod import Container, Pod, PodSpec, ResourceRequirements
from wavetank.model.api.storage import PersistentVolumeClaim, PersistentVolumeClaimSpec
from wavetank.model.apiserver.requests import Create, Delete, List, Request, Response, Update
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.effects import (
    Effect,
    Reconciled,
    Reconciling,
    is_error_except_not_found,
    requeue_after_error,
    try_again,
)
from wavetank.model.client.view import View
from wavetank.model.controllers.expectations import controller_uid_of
from wavetank.model.controllers.writes import send_writes
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program, program
from wavetank.model.semantic_types import ProcessName

DATABASE_KIND = "Database.example.com"
"""Qualified kind name of the custom resource."""

VOLUMES_FINALIZER = "example.com/volumes"
"""Finalizer that keeps a database until its volumes are deleted."""

DATABASE_LABEL = "database"
"""Label on pods and claims that holds the name of their database."""

GIB = 1024**3


def new_database(name: str, members: int, gigabytes: int) -> CustomResource:
    """Build a Database with ``members`` members, each with a volume of ``gigabytes`` GiB."""
    spec = FrozenMap({"members": members, "gigabytes": gigabytes})
    return CustomResource("Database", ObjectMeta(name), spec, api_version="example.com/v1")


def database_member_names(it: CustomResource) -> tuple[str, ...]:
    """Return the member names, which are also the names of their pods and claims."""
    return tuple(f"{it.metadata.name}-{nth}" for nth in range(it.spec["members"]))


def _objects_with_database_label(view: View, kind: Any, db: CustomResource) -> dict[str, Any]:
    """Return the objects of ``kind`` that carry the database's label, by name."""
    return {
        obj.metadata.name: obj
        for obj in view.list(kind, db.metadata.namespace)
        if obj.metadata.labels.get(DATABASE_LABEL) == db.metadata.name
    }


def _is_owned_by(obj: Any, db: CustomResource) -> bool:
    return controller_uid_of(obj) == db.metadata.uid


def _member_metadata(db: CustomResource, name: str) -> ObjectMeta:
    labels = FrozenMap({DATABASE_LABEL: db.metadata.name})
    return ObjectMeta(name, db.metadata.namespace, labels=labels, owner_references=(owner_of(db),))


def _member_pvc(db: CustomResource, name: str) -> PersistentVolumeClaim:
    size = ResourceRequirements(FrozenMap({"storage": db.spec["gigabytes"] * GIB}))
    spec = PersistentVolumeClaimSpec(size, rest=UntypedFields({"accessModes": ("ReadWriteOnce",)}))
    return PersistentVolumeClaim(_member_metadata(db, name), spec)


def _member_pod(db: CustomResource, name: str) -> Pod:
    return Pod(_member_metadata(db, name), PodSpec((Container("db", "db:1"),)))


# -- error-prone steps --------------------------------------------------------------------------


def optimistic_update(view: View, it: CustomResource) -> Update:
    """Return an update of the database that fails with a conflict if it changed since the read."""
    return view.update(it)


def add_volumes_finalizer(view: View, it: CustomResource) -> Program[Effect, Response, Response]:
    """Add the finalizer. This must happen before any resource that it protects is created."""
    finalizers = (*it.metadata.finalizers, VOLUMES_FINALIZER)
    return (
        yield optimistic_update(
            view, evolve(it, metadata=evolve(it.metadata, finalizers=finalizers))
        )
    )


def delete_with_precondition(view: View, obj: Any) -> Delete:
    """Return a delete request that cannot hit a recreated object of the same name."""
    return view.delete(obj)


def can_delete_claim(pod: Pod | None) -> bool:
    """Return whether a removed member's claim can be deleted, which requires its pod to be gone."""
    return pod is None


def is_claim_undersized(it: CustomResource, claim: PersistentVolumeClaim) -> bool:
    """Return whether the claim's own storage request is below the database's volume size."""
    wanted: int = it.spec["gigabytes"] * GIB
    return claim.spec.resources.requests.get("storage", 0) < wanted


# -- the operator -------------------------------------------------------------------------------


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Reconcile the pods and claims of one database with its spec."""
    db = view.get(DATABASE_KIND, key)
    if db is None:
        return None
    if is_deleting(db):
        return (yield from _finalize_database(view, db))
    if VOLUMES_FINALIZER not in db.metadata.finalizers:
        yield from add_volumes_finalizer(view, db)
        return None
    for request in planned_writes(view, db):
        response: Response = yield request
        if is_error_except_not_found(response) and response.reason != "AlreadyExists":
            return requeue_after_error(response)
    return None


def planned_writes(view: View, it: CustomResource) -> Iterator[Request]:
    """Yield the writes in order: the size in the status first, then claims and pods."""
    claims = _objects_with_database_label(view, PersistentVolumeClaim, it)
    pods = _objects_with_database_label(view, Pod, it)
    members = database_member_names(it)
    undersized = [each for each in claims.values() if is_claim_undersized(it, each)]
    status = FrozenMap({"gigabytes": it.spec["gigabytes"]})
    if it.status != status:
        yield view.update_status(evolve(it, status=status))
    for claim in undersized:
        size = _member_pvc(it, claim.metadata.name).spec.resources
        yield view.update(evolve(claim, spec=evolve(claim.spec, resources=size)))
    for name in members:
        if name not in claims:
            yield Create(_member_pvc(it, name))
        if name not in pods:
            yield Create(_member_pod(it, name))
    for name, pod in pods.items():
        if name not in members and not is_deleting(pod):
            yield delete_with_precondition(view, pod)
    for name, claim in claims.items():
        if name not in members and can_delete_claim(pods.get(name)):
            yield delete_with_precondition(view, claim)


def _finalize_database(view: View, db: CustomResource) -> Reconciling:
    """Finalize a deleted database: delete its pods and claims, then remove the finalizer."""
    labelled = (
        *_objects_with_database_label(view, Pod, db).values(),
        *_objects_with_database_label(view, PersistentVolumeClaim, db).values(),
    )
    owned = (obj for obj in labelled if _is_owned_by(obj, db) and not is_deleting(obj))
    if failure := (yield from send_writes(delete_with_precondition(view, obj) for obj in owned)):
        return requeue_after_error(failure)
    for kind in (Pod.kind, PersistentVolumeClaim.kind):
        remaining: Response = yield List(kind, f"{db.metadata.namespace}/")
        if not remaining.ok:
            return try_again(remaining.reason)
        if any(_is_owned_by(kv.value, db) for kv in remaining.obj):
            return Reconciled(
                FINALIZE_POLL_SECONDS, "waiting for its pods and claims to be deleted"
            )
    finalizers = tuple(each for each in db.metadata.finalizers if each != VOLUMES_FINALIZER)
    response = yield view.update(evolve(db, metadata=evolve(db.metadata, finalizers=finalizers)))
    return requeue_after_error(response) if is_error_except_not_found(response) else None


FINALIZE_POLL_SECONDS = 10
"""Seconds between checks that a deleted database's pods and claims are gone."""


def _keys_for_event(view: View, event: WatchEvent) -> tuple[str, ...]:
    """Return the key of the changed database, or of the database named by the object's label."""
    if event.kind == DATABASE_KIND:
        return (event.key,)
    name = event.obj.metadata.labels.get(DATABASE_LABEL)
    return () if name is None else (f"{event.obj.metadata.namespace}/{name}",)


DATABASE_OPERATOR = Controller(
    name=ProcessName("database-operator"),
    watches=(DATABASE_KIND, PersistentVolumeClaim.kind, Pod.kind),
    reconcile=reconcile,
    keys=_keys_for_event,
)
