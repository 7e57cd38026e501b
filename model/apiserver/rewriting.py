"""PUT and PATCH of an object or of its status, as a client sends them: the whole of it comes back.

Models ``Store.Update`` with ``UpdatedObject`` (apiserver/pkg/registry/generic/registry) and the
``PrepareForUpdate`` of the kinds' strategies. Rules of this file: what is to be written is made of
what is there (a :data:`Make`), as often as it takes; whether it may be is decided in ``change``.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeAlias

from attrs import frozen

from wavetank.model.api.causes import INVALID, Cause
from wavetank.model.api.custom import CustomResource, CustomResourceDefinition
from wavetank.model.api.kinds import kind_named, store_key
from wavetank.model.api.meta import key_of
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.service import Service
from wavetank.model.api.wire import NOTHING
from wavetank.model.apiserver.addresses import give_back, give_to
from wavetank.model.apiserver.admission.chain import weighed
from wavetank.model.apiserver.asks import Handler, Part, read
from wavetank.model.apiserver.change import (
    replaced,
    with_servers_metadata,
    with_servers_part,
    with_status,
)
from wavetank.model.apiserver.definitions import after_the_last, served_as_defined
from wavetank.model.apiserver.errors import conflict, invalid, not_found
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.pod_parts import PARTS, with_part
from wavetank.model.apiserver.requests import Removed, Response
from wavetank.model.apiserver.services import with_kept_addresses
from wavetank.model.apiserver.terms import Terms
from wavetank.model.apiserver.transaction import Prepared, put_over, respond
from wavetank.model.etcd.requests import KeyValue, TxnReply
from wavetank.model.evolve import evolve

MODIFIED = (
    "the object has been modified; please apply your changes to the latest version and try again"
)


@frozen
class Wanted:
    """What an object is to become.

    ``obj``: all of it, its defaults filled in. ``version``: the resourceVersion that it was made
    from, 0 for none. ``uid``: of the object that is meant, "" for any.
    """

    obj: Any
    version: int = 0
    uid: str = ""


Make: TypeAlias = "Callable[[KeyValue], Wanted | Response]"
"""What a client makes of the object that is there, or why it cannot."""


def rewrite(kind: str, key: str, make: Make, terms: Terms, subresource: str = "") -> Handler:
    """Change the object to what is wanted; ``subresource``: only that part, ``status`` say."""

    def decide(found: KeyValue) -> Part:
        wanted = make(found)
        if isinstance(wanted, Response):
            return wanted
        return (
            yield from weighed(
                found,
                wanted.obj,
                lambda obj: rewritten(found, evolve(wanted, obj=obj), terms, subresource),
                terms,
                subresource,
            )
        )

    if kind == Service.kind and not subresource:
        return (yield from _rewrite_service(key, decide, terms))
    answer = yield from guaranteed_update(kind, key, decide, terms)
    if isinstance(answer, Removed):
        yield from after_the_last(terms)
    return answer


def rewritten(
    found: KeyValue, wanted: Wanted, terms: Terms, subresource: str = ""
) -> Prepared | Response:
    """The transaction that changes the object to what is wanted, or why it cannot be."""
    stored, obj = found.value, wanted.obj
    kind, key = stored.kind, key_of(stored)
    early = (
        isinstance(stored, Service) and terms.release.looks_at_services_first and not subresource
    )
    if wanted.uid and wanted.uid != stored.metadata.uid and not early:
        return conflict(kind, key, f"its uid is {stored.metadata.uid}, not {wanted.uid}")
    if early:
        refused = _service_refused(found, wanted, terms)
        if refused is not None:
            return refused
    if not wanted.version and kind_named(kind).conditional:
        return invalid(kind, key, (NO_VERSION,))
    if wanted.version and wanted.version != found.mod_revision:
        return conflict(kind, key, MODIFIED)
    if subresource == "status":
        return with_status(found, status_part(stored, obj), terms)
    if subresource in PARTS:
        return with_part(found, obj, subresource, terms)
    return replaced(found, _prepared(stored, obj, terms), terms)


NO_VERSION = Cause("metadata.resourceVersion", INVALID, "must be specified for an update")


def _prepared(stored: Any, obj: Any, terms: Terms) -> Any:
    if isinstance(stored, Service):
        obj = with_kept_addresses(stored, obj, terms.release)
    if isinstance(stored, Namespace):
        obj = evolve(obj, spec=stored.spec)
    if isinstance(stored, CustomResource):  # it is the same object in whatever version
        obj = evolve(obj, api_version=stored.api_version)
    changed = with_servers_part(stored, obj, terms)
    if isinstance(stored, Service) and obj.spec.type != "LoadBalancer":
        status = changed.status
        changed = evolve(changed, status=evolve(status, rest=status.rest.discard("loadBalancer")))
    if isinstance(stored, CustomResourceDefinition) and terms.in_full:
        return served_as_defined(changed)
    return changed


def _service_refused(found: KeyValue, wanted: Wanted, terms: Terms) -> Response | None:
    """What an older release has against a Service before it looks at its version."""
    answer = replaced(found, _prepared(found.value, wanted.obj, terms), terms)
    causes = answer.causes if isinstance(answer, Response) else ()
    if not wanted.version:
        causes = (NO_VERSION, NO_VERSION, *causes)
    return invalid(Service.kind, key_of(found.value), causes) if causes else None


def status_part(stored: Any, obj: Any) -> Any:
    """What is there with the status that is wanted, and with metadata as far as they come along.

    Of a custom resource they do not (customresource/status_strategy.go).
    """
    if isinstance(stored, CustomResource):
        managers = obj.metadata.rest.get("managedFields")
        about = stored.metadata.rest.discard("managedFields")
        about = about.set("managedFields", managers) if managers else about
        rest = stored.rest.discard("status")  # an empty one is told from none
        rest = rest.set("status", obj.rest["status"]) if "status" in obj.rest else rest
        return evolve(
            stored,
            status=obj.status,
            rest=rest,
            metadata=evolve(stored.metadata, rest=about or NOTHING),
        )
    changed = with_servers_metadata(
        stored, evolve(stored, status=obj.status, metadata=obj.metadata)
    )
    was = stored.metadata
    if stored.kind == "Pod":
        return evolve(
            changed, metadata=evolve(changed.metadata, owner_references=was.owner_references)
        )
    if stored.kind == "Deployment":
        return evolve(changed, metadata=evolve(changed.metadata, labels=was.labels))
    return changed


def _rewrite_service(key: str, decide: Callable[[KeyValue], Part], terms: Terms) -> Handler:
    """A Service that changes may need another address, or have one that it needs no longer."""
    while True:
        found = yield from read(store_key(Service.kind, key))
        if found is None:
            return not_found(Service.kind, key)
        decided = yield from decide(found)
        if isinstance(decided, Response):
            return decided
        if decided.verb == "updated":
            given = yield from give_to(decided.obj, found.value, terms)
            if isinstance(given, Response):
                return given
            decided = put_over(found, given)
        if terms.dry_run:
            return Response(obj=decided.obj, resource_version=found.mod_revision)
        result: TxnReply = yield decided.txn
        if result.succeeded and decided.verb == "updated":
            yield from give_back(found.value, terms.release, decided.obj)
        elif result.succeeded and not terms.release.looks_at_services_first:
            yield from give_back(found.value, terms.release)
        if result.succeeded:
            return respond(decided, result, terms)
