"""CustomResourceDefinition lifecycle: establishing a CRD and finalizing its deletion.

Models the ``status``, ``establish`` and ``finalizer`` controllers that run inside the API server
(apiextensions-apiserver/pkg/controller). Here they act immediately. Deleting a CRD deletes all its
custom resources, and the CRD is removed after the last of them. Not modelled: name conflicts
between CRDs, and the other conditions.
"""

from __future__ import annotations

from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.json_mapping import Json
from wavetank.model.api.kinds import defined_kinds, store_prefix
from wavetank.model.api.meta import Unread, key_of
from wavetank.model.api.times import format_time
from wavetank.model.api.untyped_fields import items_of
from wavetank.model.apiserver.admission.chain import weighed_deletion
from wavetank.model.apiserver.admission.lifecycle import ending_definition
from wavetank.model.apiserver.deletion import delete, deleted, precondition_failed
from wavetank.model.apiserver.effects import Handler, Part, read_all
from wavetank.model.apiserver.errors import conflict
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.handler_options import Terms
from wavetank.model.apiserver.requests import Delete, Response
from wavetank.model.apiserver.transaction import Prepared, put_over, remove
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Moment

CLEANUP = "customresourcecleanup.apiextensions.k8s.io"
"""The finalizer that keeps a CRD until its custom resources are deleted."""

_CONDITIONS = (
    ("NamesAccepted", "NoConflicts", "no conflicts found"),
    ("Established", "InitialNamesAccepted", "the initial names have been accepted"),
)


_ENDING = (
    "InstanceDeletionPending",
    "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon",
)
_EMPTYING = ("InstanceDeletionInProgress", "CustomResource deletion is in progress")
_EMPTIED = ("InstanceDeletionCompleted", "removed all instances", "False")
"""The successive reasons and messages of the Terminating condition."""


def established(definition: CustomResourceDefinition, now: Moment) -> CustomResourceDefinition:
    """Return the CRD with the NamesAccepted and Established conditions and its accepted names."""
    for condition in _CONDITIONS:
        definition = _saying(definition, now, *condition)
    return served_as_defined(definition)


def _saying(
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
    others = (each for _, each in items_of(rest, "conditions") if each.get("type") != type)
    last = FrozenMap(condition | {"lastTransitionTime": format_time(now)})
    return evolve(definition, status=Unread(rest.set("conditions", (*others, last))))


def unaccepted(definition: CustomResourceDefinition) -> CustomResourceDefinition:
    """Return the CRD as in the create response, before its names have been accepted."""
    status = served_as_defined(definition).status
    no_names = FrozenMap({"kind": "", "plural": ""})
    return evolve(definition, status=Unread(status.rest.set("acceptedNames", no_names)))


def establish(name: str, now: Moment, terms: Terms) -> Handler:
    """Write the status that establishes a new CRD. Clients watch for this update."""
    return guaranteed_update(
        CustomResourceDefinition.kind,
        name,
        lambda found: put_over(found, established(found.value, now)),
        terms,
    )


def served_as_defined(definition: CustomResourceDefinition) -> CustomResourceDefinition:
    """Return the CRD with ``acceptedNames`` and ``storedVersions`` updated from its spec."""
    status = definition.status.rest
    stored = [each.name for each in definition.spec.versions if each.storage]
    versions = dict.fromkeys((*status.get("storedVersions", ()), *stored))
    updates = {"acceptedNames": _names(definition), "storedVersions": tuple(versions)}
    return evolve(definition, status=evolve(definition.status, rest=status.update(updates)))


def _names(definition: CustomResourceDefinition) -> Json:
    names = definition.spec.names
    accepted: dict[str, Json] = {
        "kind": names.kind,
        "listKind": names.rest.get("listKind"),
        "plural": names.plural,
        "singular": names.singular,
        "shortNames": names.short_names,
        "categories": names.rest.get("categories"),
    }
    return FrozenMap({key: value for key, value in accepted.items() if value})


# -- deletion -----------------------------------------------------------------------------------


def delete_definition(request: Delete, now: Moment, terms: Terms) -> Handler:
    """Delete a CRD: mark it as terminating, delete its custom resources, then remove it."""

    def marked(found: KeyValue) -> Prepared | Response:
        metadata = found.value.metadata
        if why := precondition_failed(found, request):
            return conflict(request.kind, request.key, why)
        if metadata.deletion_timestamp is not None:
            return deleted(found, request, now, terms)
        finalizers = tuple(dict.fromkeys((*metadata.finalizers, CLEANUP)))
        metadata = evolve(metadata, deletion_timestamp=now, finalizers=finalizers)
        ending = _saying(found.value, now, "Terminating", *_ENDING)
        return put_over(found, evolve(ending, metadata=metadata))

    def emptying(found: KeyValue) -> Prepared:
        return put_over(found, _saying(found.value, now, "Terminating", *_EMPTYING))

    response = yield from guaranteed_update(
        request.kind,
        request.key,
        lambda found: weighed_deletion(found, marked(found), terms),
        terms,
    )
    # This is the first delete request.
    if response.ok and response.obj.metadata.deletion_grace_period_seconds is None:
        yield from guaranteed_update(request.kind, request.key, emptying, terms)
        for kv in (yield from _objects_of(response.obj)):
            yield from delete(Delete(kv.value.kind, key_of(kv.value)), now, terms)
        yield from _finish(response.obj, terms)
    return response


def _objects_of(definition: CustomResourceDefinition) -> Part:
    """Read the CRD's custom resources from etcd; none are found if no version is served."""
    for _, row in defined_kinds(definition):
        return (yield from read_all(store_prefix(row.name)))
    return ()


def _finish(definition: CustomResourceDefinition, terms: Terms) -> Part:
    """Drop the cleanup finalizer of an empty CRD, and remove the CRD if it has no other."""

    def decide(found: KeyValue) -> Prepared:
        emptied = _saying(found.value, terms.now, "Terminating", *_EMPTIED)
        left = tuple(each for each in emptied.metadata.finalizers if each != CLEANUP)
        freed = evolve(emptied, metadata=evolve(emptied.metadata, finalizers=left))
        return put_over(found, freed) if left else remove(found, freed)

    if not (yield from _objects_of(definition)):
        yield from guaranteed_update(definition.kind, key_of(definition), decide, terms)


def after_the_last(terms: Terms) -> Part:
    """After a custom resource is removed, finalize its CRD if that is terminating and now empty."""
    if (definition := (yield from ending_definition(terms.row))) is not None:
        yield from _finish(definition, terms)
