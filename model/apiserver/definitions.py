"""What the API server makes of a CustomResourceDefinition: its kind is served, and in the end gone.

Models the controllers that run within the API server (apiextensions-apiserver/pkg/controller):
``status``, ``establish`` and ``finalizer``. Rules of this file: they act at once here. A definition
goes when its last object has gone, and they all go with it. Left out: names that two definitions
claim, and the other conditions.
"""

from __future__ import annotations

from wavetank.model.api.carried import items_of
from wavetank.model.api.custom import CustomResourceDefinition
from wavetank.model.api.kinds import defined_kinds, store_prefix
from wavetank.model.api.meta import Unread, key_of
from wavetank.model.api.times import format_time
from wavetank.model.api.wire import Json
from wavetank.model.apiserver.admission.chain import weighed_deletion
from wavetank.model.apiserver.admission.lifecycle import ending_definition
from wavetank.model.apiserver.asks import Handler, Part, read_all
from wavetank.model.apiserver.deletion import delete, deleted, precondition_failed
from wavetank.model.apiserver.errors import conflict
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.requests import Delete, Response
from wavetank.model.apiserver.terms import Terms
from wavetank.model.apiserver.transaction import Prepared, put_over, remove
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Moment

CLEANUP = "customresourcecleanup.apiextensions.k8s.io"
"""The finalizer of a definition whose objects are still there."""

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
"""What the condition Terminating says, one after the other."""


def established(definition: CustomResourceDefinition, now: Moment) -> CustomResourceDefinition:
    """The definition with a status that says that its kind is served."""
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
    """The definition with this as its last condition."""
    said = {"type": type, "status": status, "reason": reason, "message": message}
    rest = definition.status.rest
    others = (each for _, each in items_of(rest, "conditions") if each.get("type") != type)
    last = FrozenMap(said | {"lastTransitionTime": format_time(now)})
    return evolve(definition, status=Unread(rest.set("conditions", (*others, last))))


def unaccepted(definition: CustomResourceDefinition) -> CustomResourceDefinition:
    """The definition as its maker is told it: nobody has looked at its names yet."""
    status = served_as_defined(definition).status
    none = FrozenMap({"kind": "", "plural": ""})
    return evolve(definition, status=Unread(status.rest.set("acceptedNames", none)))


def establish(name: str, now: Moment, terms: Terms) -> Handler:
    """The write by which a new definition is established; clients watch for it."""
    return guaranteed_update(
        CustomResourceDefinition.kind,
        name,
        lambda found: put_over(found, established(found.value, now)),
        terms,
    )


def served_as_defined(definition: CustomResourceDefinition) -> CustomResourceDefinition:
    """The definition with its names accepted, and all versions that its objects were kept in."""
    status = definition.status.rest
    stored = [each.name for each in definition.spec.versions if each.storage]
    versions = dict.fromkeys((*status.get("storedVersions", ()), *stored))
    said = {"acceptedNames": _names(definition), "storedVersions": tuple(versions)}
    return evolve(definition, status=evolve(definition.status, rest=status.update(said)))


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


# -- the end ------------------------------------------------------------------------------------


def delete_definition(request: Delete, now: Moment, terms: Terms) -> Handler:
    """Delete a definition: it waits for its objects, which are deleted first."""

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

    answer = yield from guaranteed_update(
        request.kind,
        request.key,
        lambda found: weighed_deletion(found, marked(found), terms),
        terms,
    )
    if answer.ok and answer.obj.metadata.deletion_grace_period_seconds is None:  # the first time
        yield from guaranteed_update(request.kind, request.key, emptying, terms)
        for kv in (yield from _objects_of(answer.obj)):
            yield from delete(Delete(kv.value.kind, key_of(kv.value)), now, terms)
        yield from _finish(answer.obj, terms)
    return answer


def _objects_of(definition: CustomResourceDefinition) -> Part:
    """As etcd has them; none are known while no version is served."""
    for _, row in defined_kinds(definition):
        return (yield from read_all(store_prefix(row.name)))
    return ()


def _finish(definition: CustomResourceDefinition, terms: Terms) -> Part:
    """Without objects the definition goes, or waits for other finalizers."""

    def decide(found: KeyValue) -> Prepared:
        emptied = _saying(found.value, terms.now, "Terminating", *_EMPTIED)
        left = tuple(each for each in emptied.metadata.finalizers if each != CLEANUP)
        freed = evolve(emptied, metadata=evolve(emptied.metadata, finalizers=left))
        return put_over(found, freed) if left else remove(found, freed)

    if not (yield from _objects_of(definition)):
        yield from guaranteed_update(definition.kind, key_of(definition), decide, terms)


def after_the_last(terms: Terms) -> Part:
    """An object of a custom kind has gone: so does its definition, where it has waited for it."""
    if (definition := (yield from ending_definition(terms.row))) is not None:
        yield from _finish(definition, terms)
