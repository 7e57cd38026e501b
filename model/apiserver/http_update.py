"""Update logic for HTTP PUT and PATCH, which submit a whole object even for a status update.

Models ``Store.Update`` with ``UpdatedObject`` (apiserver/pkg/registry/generic/registry) and the
``PrepareForUpdate`` of each kind's strategy. A :data:`Make` callback computes the new object from
the stored one, again on every retry. ``change`` validates the result.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeAlias

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.custom_resources import CustomResource, CustomResourceDefinition
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.label_validation import named
from wavetank.model.api.meta import key_of
from wavetank.model.api.object_codec import as_stored, decode_object
from wavetank.model.api.service import Service
from wavetank.model.api.validation import not_a_finalizer
from wavetank.model.apiserver.admission.chain import weighed
from wavetank.model.apiserver.crd_lifecycle import after_the_last, served_as_defined
from wavetank.model.apiserver.effects import Handler, Part
from wavetank.model.apiserver.errors import conflict, invalid
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.handler_options import Terms
from wavetank.model.apiserver.kubelet_fields import without_derived
from wavetank.model.apiserver.pod_subresources import PARTS, with_part
from wavetank.model.apiserver.rendering import object_data
from wavetank.model.apiserver.requests import Removed, Response
from wavetank.model.apiserver.service_allocation import give_back, give_to
from wavetank.model.apiserver.services import with_kept_addresses, without_needless
from wavetank.model.apiserver.transaction import Prepared
from wavetank.model.apiserver.updates import (
    replaced,
    with_servers_metadata,
    with_servers_part,
    with_status,
    with_stored_finalizers,
)
from wavetank.model.apiserver.wire_format import as_kept
from wavetank.model.etcd.requests import KeyValue
from wavetank.model.evolve import evolve
from wavetank.model.values import frozen

MODIFIED = (
    "the object has been modified; please apply your changes to the latest version and try again"
)


@frozen
class Wanted:
    """The desired result of an update.

    - ``obj``: the complete new object, with defaults applied.
    - ``version``: the resourceVersion that it is based on, or 0 for none.
    - ``uid``: the expected UID, or "" for any.
    """

    obj: Any
    version: int
    uid: str = ""


Make: TypeAlias = "Callable[[KeyValue], Wanted | Response]"
"""A callback that computes the desired object from the stored one, or returns an error response."""


def rewrite(kind: str, key: str, make: Make, terms: Terms, subresource: str = "") -> Handler:
    """Update the object to the result of ``make``, or only a ``subresource`` such as ``status``."""

    def decide(found: KeyValue) -> Part:
        wanted = make(found)
        if isinstance(wanted, Response):
            return wanted
        if kind == Service.kind and not subresource and terms.in_full:
            return (yield from _service_rewritten(found, wanted, terms))

        def of(obj: Any) -> Prepared | Response:
            return _unexpected(found, wanted) or _rewritten(found, obj, terms, subresource)

        return (yield from weighed(found, wanted.obj, of, terms, subresource))

    response = yield from guaranteed_update(kind, key, decide, terms)
    if isinstance(response, Removed):
        yield from after_the_last(terms)
        if kind == Service.kind and not terms.release.looks_at_services_first:
            yield from give_back(response.obj, terms)
    return response


def _unexpected(found: KeyValue, wanted: Wanted) -> Response | None:
    """Return an error response if the UID or resourceVersion precondition fails, otherwise None."""
    stored = found.value
    kind, key = stored.kind, key_of(stored)
    if wanted.uid and wanted.uid != stored.metadata.uid:
        return conflict(kind, key, f"its uid is {stored.metadata.uid}, not {wanted.uid}")
    if not wanted.version and kind_named(kind).conditional:
        return invalid(kind, key, (NO_VERSION,))
    if wanted.version and wanted.version != found.mod_revision:
        return conflict(kind, key, MODIFIED)
    return None


def _rewritten(found: KeyValue, obj: Any, terms: Terms, subresource: str) -> Prepared | Response:
    """Return the transaction that updates the object or its subresource, or a response."""
    stored = found.value
    if subresource == "finalize":
        names = enumerate(obj.spec.finalizers)
        causes = [
            c for n, name in names for c in named(name, not_a_finalizer, f"spec.finalizers[{n}]")
        ]
        if causes:
            return invalid(stored.kind, key_of(stored), tuple(causes))
        return replaced(found, with_servers_part(stored, obj, terms), terms)
    if subresource == "status":
        if terms.in_full and stored.kind in ("Pod", "Node"):
            shown = as_kept(as_stored(decode_object(object_data(stored, 0, "v1", terms.release))))
            obj = evolve(obj, status=without_derived(obj.status, stored.status, shown.status))
        return with_status(found, status_part(stored, obj), terms)
    if subresource in PARTS:
        return with_part(found, obj, subresource, terms)
    return replaced(found, _prepared(stored, obj, terms), terms)


NO_VERSION = Cause("metadata.resourceVersion", INVALID, "must be specified for an update")


def _prepared(stored: Any, obj: Any, terms: Terms) -> Any:
    obj = with_stored_finalizers(stored, obj)
    if isinstance(stored, CustomResource):  # the API version is not part of the change
        obj = evolve(obj, api_version=stored.api_version)
    if stored.kind == "CertificateSigningRequest":  # a change is ignored, not rejected
        obj = evolve(obj, spec=stored.spec)
    changed = with_servers_part(stored, obj, terms)
    if isinstance(stored, Service):
        return without_needless(stored, changed)
    if isinstance(stored, CustomResourceDefinition) and terms.in_full:
        return served_as_defined(changed)
    return changed


def _service_refused(found: KeyValue, wanted: Wanted, terms: Terms) -> Response | None:
    """Validate a Service update as older releases do, before they check its resourceVersion."""
    result = replaced(found, _prepared(found.value, wanted.obj, terms), terms)
    causes = result.causes if isinstance(result, Response) else ()
    if not wanted.version:
        causes = (NO_VERSION, NO_VERSION, *causes)
    return invalid(Service.kind, key_of(found.value), causes) if causes else None


def status_part(stored: Any, obj: Any) -> Any:
    """Return the stored object with the new status and the metadata that a status update may set.

    A status update of a custom resource does not change metadata
    (customresource/status_strategy.go).
    """
    if isinstance(stored, CustomResource):
        managers = obj.metadata.rest.get("managedFields")
        about = stored.metadata.rest.discard("managedFields")
        about = about.set("managedFields", managers) if managers else about
        rest = stored.rest.discard("status")  # an empty status differs from an absent one
        rest = rest.set("status", obj.rest["status"]) if "status" in obj.rest else rest
        return evolve(
            stored,
            status=obj.status,
            rest=rest,
            metadata=evolve(stored.metadata, rest=about),
        )
    changed = with_servers_metadata(
        stored, evolve(stored, status=obj.status, metadata=obj.metadata)
    )
    old = stored.metadata
    if stored.kind == "Pod":
        about = evolve(
            changed.metadata,
            owner_references=old.owner_references,
            deletion_timestamp=old.deletion_timestamp,
        )
        return evolve(changed, metadata=about)
    if stored.kind == "Deployment":
        return evolve(changed, metadata=evolve(changed.metadata, labels=old.labels))
    return changed


def _service_rewritten(found: KeyValue, wanted: Wanted, terms: Terms) -> Part:
    """Update a Service: allocate before validation, and release before the write.

    An attempt whose transaction fails therefore leaks its allocations (``beginUpdate``).
    """
    stored = given = found.value

    def of(obj: Service) -> Part:
        nonlocal given
        obj = with_kept_addresses(stored, with_servers_metadata(stored, obj), terms.release)
        is_early = terms.release.looks_at_services_first
        rejection = _service_refused(found, evolve(wanted, obj=obj), terms) if is_early else None
        result = rejection or _unexpected(found, wanted) or (yield from give_to(obj, stored, terms))
        if isinstance(result, Response):
            return result
        given = result
        return replaced(found, _prepared(stored, given, terms), terms)

    decided = yield from weighed(found, wanted.obj, of, terms)
    if isinstance(decided, Prepared):
        yield from give_back(stored, terms, decided.obj)
    else:
        yield from give_back(given, terms, stored)
    return decided
