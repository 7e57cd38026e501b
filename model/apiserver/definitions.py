"""What the API server makes of a CustomResourceDefinition: its kind is served, and in the end gone.

Models the controllers that run within the API server (apiextensions-apiserver/pkg/controller):
``status``, ``establish`` and ``finalizer``. Rules of this file: they act at once here. A definition
goes when its last object has gone, and they all go with it. Left out: names that two definitions
claim, and the other conditions.
"""

from __future__ import annotations

from wavetank.model.api.custom import CustomResourceDefinition
from wavetank.model.api.kinds import defined_kinds, store_prefix
from wavetank.model.api.meta import Unread, key_of
from wavetank.model.api.times import format_time
from wavetank.model.api.wire import Json, Rest, freeze
from wavetank.model.apiserver.asks import Handler, Part, SomeFromCache, read_all
from wavetank.model.apiserver.deletion import delete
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


def established(definition: CustomResourceDefinition, now: Moment) -> CustomResourceDefinition:
    """The definition with a status that says that its kind is served."""
    conditions = [
        {
            "type": type,
            "status": "True",
            "reason": reason,
            "message": message,
            "lastTransitionTime": format_time(now),
        }
        for type, reason, message in _CONDITIONS
    ]
    status: Rest = FrozenMap({"conditions": freeze(conditions)})
    return served_as_defined(evolve(definition, status=Unread(status)))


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
    versions = dict.fromkeys((*(status.get("storedVersions") or ()), *stored))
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
    found = yield from guaranteed_update(
        request.kind, request.key, lambda found: _waits(found, now), terms
    )
    if not found.ok or terms.dry_run:
        return found
    kind = _kind_of(found.obj)
    if kind is not None:
        for kv in (yield from read_all(store_prefix(kind))):
            yield from delete(Delete(kind, key_of(kv.value)), now, terms)
    return (yield from _finished(found.obj, terms)) or found


def _waits(found: KeyValue, now: Moment) -> Prepared | Response:
    metadata = found.value.metadata
    if metadata.deletion_timestamp is not None:
        return Response(obj=found.value, resource_version=found.mod_revision)
    finalizers = tuple(dict.fromkeys((*metadata.finalizers, CLEANUP)))
    marked = evolve(metadata, deletion_timestamp=now, finalizers=finalizers)
    return put_over(found, evolve(found.value, metadata=marked))


def _kind_of(definition: CustomResourceDefinition) -> str | None:
    """What its objects call themselves inside a world; None when no version is served."""
    return next((row.name for _, row in defined_kinds(definition)), None)


def _finished(definition: CustomResourceDefinition, terms: Terms) -> Part:
    """The answer when the definition has gone, or waits for others; None while it has objects."""
    kind = _kind_of(definition)
    if kind is not None and (yield from read_all(store_prefix(kind))):
        return None

    def decide(found: KeyValue) -> Prepared | Response:
        metadata = found.value.metadata
        left = tuple(each for each in metadata.finalizers if each != CLEANUP)
        freed = evolve(found.value, metadata=evolve(metadata, finalizers=left))
        return put_over(found, freed) if left else remove(found, freed)

    return (yield from guaranteed_update(definition.kind, key_of(definition), decide, terms))


def after_the_last(kind: str, terms: Terms) -> Part:
    """An object of a custom kind has gone: so does its definition, where it has waited for it."""
    definitions = yield SomeFromCache(CustomResourceDefinition.kind)
    for each in definitions:
        if each.metadata.deletion_timestamp is not None and _kind_of(each) == kind:
            yield from _finished(each, terms)
    return None
