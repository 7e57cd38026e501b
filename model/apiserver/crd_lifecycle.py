"""CustomResourceDefinition lifecycle: establishing a CRD and finalizing its deletion.

Models the ``status``, ``establish`` and ``finalizer`` controllers that run inside the API
server (apiextensions-apiserver/pkg/controller). Here they act immediately. Deleting a CRD deletes
all its custom resources, and the CRD is removed after the last of them. If the finalizer controller
is backing off then, ``controllers/crd_finalizer.py`` removes the CRD later. Not modelled: name
conflicts between CRDs, and the other conditions.
"""

from __future__ import annotations

from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.json_mapping import FrozenJson
from wavetank.model.api.kinds import kinds_from_crd, store_prefix
from wavetank.model.api.meta import UntypedStruct, key_of
from wavetank.model.api.times import format_time
from wavetank.model.api.untyped_fields import enumerate_list_field
from wavetank.model.apiserver.admission.chain import admit_deletion
from wavetank.model.apiserver.admission.lifecycle import terminating_crd_of
from wavetank.model.apiserver.deletion import (
    delete_precondition_error,
    handle_delete,
    prepare_deletion,
)
from wavetank.model.apiserver.effects import Handler, Subroutine, etcd_get_prefix
from wavetank.model.apiserver.errors import conflict
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.handler_options import HandlerOptions
from wavetank.model.apiserver.requests import Delete, Response
from wavetank.model.apiserver.transaction import PreparedTxn, prepare_delete_txn, prepare_update_txn
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Moment

CRD_CLEANUP_FINALIZER = "customresourcecleanup.apiextensions.k8s.io"
"""The finalizer that keeps a CRD until its custom resources are deleted."""

_ESTABLISHED_CONDITIONS = (
    ("NamesAccepted", "NoConflicts", "no conflicts found"),
    ("Established", "InitialNamesAccepted", "the initial names have been accepted"),
)


_INSTANCE_DELETION_PENDING = (
    "InstanceDeletionPending",
    "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon",
)
_INSTANCE_DELETION_IN_PROGRESS = (
    "InstanceDeletionInProgress",
    "CustomResource deletion is in progress",
)
_INSTANCE_DELETION_CHECK = (
    "InstanceDeletionCheck",
    "could not confirm zero CustomResources remaining: context deadline exceeded",
)
_INSTANCE_DELETION_COMPLETED = ("InstanceDeletionCompleted", "removed all instances", "False")
"""The successive reasons and messages of the Terminating condition."""

_POLL_INTERVAL = 5
_POLL_SECONDS = 60
_FIRST_BACK_OFF = 0.005
_RESYNC_PERIOD = 300


def with_established_status(
    definition: CustomResourceDefinition, now: Moment
) -> CustomResourceDefinition:
    """Return the CRD with the NamesAccepted and Established conditions and its accepted names."""
    for condition in _ESTABLISHED_CONDITIONS:
        definition = _with_crd_condition(definition, now, *condition)
    return with_status_from_spec(definition)


def _with_crd_condition(
    definition: CustomResourceDefinition,
    now: Moment,
    type: str,
    reason: str,
    message: str,
    status: str = "True",
) -> CustomResourceDefinition:
    """Return the CRD with this condition last, replacing any of the same type."""
    condition = {"type": type, "status": status, "reason": reason, "message": message}
    rest = definition.status.rest
    others = (
        each for _, each in enumerate_list_field(rest, "conditions") if each.get("type") != type
    )
    last = FrozenMap(condition | {"lastTransitionTime": format_time(now)})
    return evolve(definition, status=UntypedStruct(rest.set("conditions", (*others, last))))


def without_accepted_names(definition: CustomResourceDefinition) -> CustomResourceDefinition:
    """Return the CRD as in the create response, before its names have been accepted."""
    status = with_status_from_spec(definition).status
    no_names = FrozenMap({"kind": "", "plural": ""})
    return evolve(definition, status=UntypedStruct(status.rest.set("acceptedNames", no_names)))


def establish_crd(name: str, now: Moment, terms: HandlerOptions) -> Handler:
    """Write the status that establishes a new CRD. Clients watch for this update."""
    return guaranteed_update(
        CustomResourceDefinition.kind,
        name,
        lambda found: prepare_update_txn(found, with_established_status(found.value, now)),
        terms,
    )


def with_status_from_spec(definition: CustomResourceDefinition) -> CustomResourceDefinition:
    """Return the CRD with ``acceptedNames`` and ``storedVersions`` updated from its spec."""
    status = definition.status.rest
    stored = [each.name for each in definition.spec.versions if each.storage]
    versions = dict.fromkeys((*status.get("storedVersions", ()), *stored))
    updates = {"acceptedNames": _accepted_names(definition), "storedVersions": tuple(versions)}
    return evolve(definition, status=evolve(definition.status, rest=status.update(updates)))


def _accepted_names(definition: CustomResourceDefinition) -> FrozenJson:
    names = definition.spec.names
    accepted: dict[str, FrozenJson] = {
        "kind": names.kind,
        "listKind": names.rest.get("listKind"),
        "plural": names.plural,
        "singular": names.singular,
        "shortNames": names.short_names,
        "categories": names.rest.get("categories"),
    }
    return FrozenMap({key: value for key, value in accepted.items() if value})


# -- deletion -----------------------------------------------------------------------------------


def delete_crd(request: Delete, now: Moment, terms: HandlerOptions) -> Handler:
    """Delete a CRD: mark it as terminating, delete its custom resources, then remove it."""

    def marked(found: KeyValue) -> PreparedTxn | Response:
        metadata = found.value.metadata
        if error := delete_precondition_error(found, request):
            return conflict(request.kind, request.key, error)
        if metadata.deletion_timestamp is not None:
            return prepare_deletion(found, request, now, terms)
        finalizers = tuple(dict.fromkeys((*metadata.finalizers, CRD_CLEANUP_FINALIZER)))
        metadata = evolve(metadata, deletion_timestamp=now, finalizers=finalizers)
        terminating = _with_crd_condition(
            found.value, now, "Terminating", *_INSTANCE_DELETION_PENDING
        )
        return prepare_update_txn(found, evolve(terminating, metadata=metadata))

    def emptying(found: KeyValue) -> PreparedTxn:
        return prepare_update_txn(
            found,
            _with_crd_condition(found.value, now, "Terminating", *_INSTANCE_DELETION_IN_PROGRESS),
        )

    response = yield from guaranteed_update(
        request.kind,
        request.key,
        lambda found: admit_deletion(found, marked(found), terms),
        terms,
    )
    # This is the first delete request.
    if response.ok and response.obj.metadata.deletion_grace_period_seconds is None:
        yield from guaranteed_update(request.kind, request.key, emptying, terms)
        for kv in (yield from _list_custom_resources(response.obj)):
            # deleteInstances passes no options, so an earlier deletion keeps its policy.
            deletion = Delete(kv.value.kind, key_of(kv.value), propagation=None)
            yield from handle_delete(deletion, now, terms)
        yield from _remove_cleanup_finalizer(response.obj, terms)
    return response


def _list_custom_resources(definition: CustomResourceDefinition) -> Subroutine:
    """Read the CRD's custom resources from etcd; none are found if no version is served."""
    for _, kind_info in kinds_from_crd(definition):
        return (yield from etcd_get_prefix(store_prefix(kind_info.name)))
    return ()


def remaining_back_off(definition: CustomResourceDefinition, now: Moment) -> int:
    """Return the seconds until the finalizer controller looks at a terminating CRD again.

    ``deleteInstances`` polls for a minute and then fails, so the work queue backs off. The resync
    of the informer ends a longer wait. A wait that is no longer than one poll counts as 0.
    """
    deleted_at = definition.metadata.deletion_timestamp
    waited = 0 if deleted_at is None else now - deleted_at
    back_off = _FIRST_BACK_OFF
    while waited >= _POLL_SECONDS:
        pause = min(int(back_off), _RESYNC_PERIOD - _POLL_SECONDS)
        waited -= _POLL_SECONDS + pause
        if waited < 0 and pause > _POLL_INTERVAL:
            return -waited
        back_off = min(2 * back_off, _RESYNC_PERIOD)
    return 0


def is_left_for_retry(definition: CustomResourceDefinition) -> bool:
    """Return whether a CRD has lost its last object during a back-off, and is not finalized."""
    reason, _ = _INSTANCE_DELETION_CHECK
    conditions = enumerate_list_field(definition.status.rest, "conditions")
    has_waited = any(each.get("reason") == reason for _, each in conditions)
    return has_waited and CRD_CLEANUP_FINALIZER in definition.metadata.finalizers


def without_cleanup_finalizer(
    definition: CustomResourceDefinition, now: Moment
) -> CustomResourceDefinition:
    """Return an empty CRD as the finalizer controller leaves it."""
    emptied = _with_crd_condition(definition, now, "Terminating", *_INSTANCE_DELETION_COMPLETED)
    remaining = tuple(each for each in emptied.metadata.finalizers if each != CRD_CLEANUP_FINALIZER)
    return evolve(emptied, metadata=evolve(emptied.metadata, finalizers=remaining))


def _remove_cleanup_finalizer(
    definition: CustomResourceDefinition, options: HandlerOptions
) -> Subroutine:
    """Drop the cleanup finalizer of an empty CRD, and remove the CRD if it has no other."""

    def decide(found: KeyValue) -> PreparedTxn:
        if remaining_back_off(found.value, options.now):
            waiting = _with_crd_condition(
                found.value, options.now, "Terminating", *_INSTANCE_DELETION_CHECK
            )
            return prepare_update_txn(found, waiting)
        finalized = without_cleanup_finalizer(found.value, options.now)
        return (
            prepare_update_txn(found, finalized)
            if finalized.metadata.finalizers
            else prepare_delete_txn(found, finalized)
        )

    if not (yield from _list_custom_resources(definition)):
        yield from guaranteed_update(definition.kind, key_of(definition), decide, options)


def finalize_crd_if_empty(terms: HandlerOptions) -> Subroutine:
    """After a custom resource is removed, finalize its CRD if that is terminating and now empty."""
    if (definition := (yield from terminating_crd_of(terms.row))) is not None:
        yield from _remove_cleanup_finalizer(definition, terms)
