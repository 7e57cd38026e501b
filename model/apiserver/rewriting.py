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
from wavetank.model.api.kinds import kind_named
from wavetank.model.api.label_validation import named
from wavetank.model.api.meta import key_of
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.service import Service
from wavetank.model.api.validation import not_a_finalizer
from wavetank.model.apiserver.addresses import give_back, give_to
from wavetank.model.apiserver.admission.chain import weighed
from wavetank.model.apiserver.asks import Handler, Part
from wavetank.model.apiserver.change import (
    replaced,
    with_servers_metadata,
    with_servers_part,
    with_status,
)
from wavetank.model.apiserver.definitions import after_the_last, served_as_defined
from wavetank.model.apiserver.errors import conflict, invalid
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.pod_parts import PARTS, with_part
from wavetank.model.apiserver.requests import Removed, Response
from wavetank.model.apiserver.services import with_kept_addresses, without_needless
from wavetank.model.apiserver.terms import Terms
from wavetank.model.apiserver.transaction import Prepared
from wavetank.model.etcd.requests import KeyValue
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
    version: int
    uid: str = ""


Make: TypeAlias = "Callable[[KeyValue], Wanted | Response]"
"""What a client makes of the object that is there, or why it cannot."""


def rewrite(kind: str, key: str, make: Make, terms: Terms, subresource: str = "") -> Handler:
    """Change the object to what is wanted; ``subresource``: only that part, ``status`` say."""

    def decide(found: KeyValue) -> Part:
        wanted = make(found)
        if isinstance(wanted, Response):
            return wanted
        if kind == Service.kind and not subresource:
            return (yield from _service_rewritten(found, wanted, terms))

        def of(obj: Any) -> Prepared | Response:
            return _unexpected(found, wanted) or _rewritten(found, obj, terms, subresource)

        return (yield from weighed(found, wanted.obj, of, terms, subresource))

    answer = yield from guaranteed_update(kind, key, decide, terms)
    if isinstance(answer, Removed):
        yield from after_the_last(terms)
        if kind == Service.kind and not terms.release.looks_at_services_first:
            yield from give_back(answer.obj, terms)
    return answer


def _unexpected(found: KeyValue, wanted: Wanted) -> Response | None:
    """Why this is not what the client has meant to change, None when it is."""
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
    """The transaction that changes the object to what is wanted, or why it cannot be."""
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
        return with_status(found, status_part(stored, obj), terms)
    if subresource in PARTS:
        return with_part(found, obj, subresource, terms)
    return replaced(found, _prepared(stored, obj, terms), terms)


NO_VERSION = Cause("metadata.resourceVersion", INVALID, "must be specified for an update")


def _prepared(stored: Any, obj: Any, terms: Terms) -> Any:
    if isinstance(stored, Namespace):
        obj = evolve(obj, spec=stored.spec)
    if isinstance(stored, CustomResource):  # it is the same object in whatever version
        obj = evolve(obj, api_version=stored.api_version)
    changed = with_servers_part(stored, obj, terms)
    if isinstance(stored, Service):
        return without_needless(stored, changed)
    if isinstance(stored, CustomResourceDefinition):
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
            metadata=evolve(stored.metadata, rest=about),
        )
    changed = with_servers_metadata(
        stored, evolve(stored, status=obj.status, metadata=obj.metadata)
    )
    was = stored.metadata
    if stored.kind == "Pod":
        about = evolve(
            changed.metadata,
            owner_references=was.owner_references,
            deletion_timestamp=was.deletion_timestamp,
        )
        return evolve(changed, metadata=about)
    if stored.kind == "Deployment":
        return evolve(changed, metadata=evolve(changed.metadata, labels=was.labels))
    return changed


def _service_rewritten(found: KeyValue, wanted: Wanted, terms: Terms) -> Part:
    """A Service takes what it needs before it is validated, and gives back before it is written.

    So an attempt that loses its race leaks what it took (``beginUpdate``).
    """
    stored = given = found.value

    def of(obj: Service) -> Part:
        nonlocal given
        obj = with_kept_addresses(stored, with_servers_metadata(stored, obj), terms.release)
        is_early = terms.release.looks_at_services_first
        why = _service_refused(found, evolve(wanted, obj=obj), terms) if is_early else None
        got = why or _unexpected(found, wanted) or (yield from give_to(obj, stored, terms))
        if isinstance(got, Response):
            return got
        given = got
        return replaced(found, _prepared(stored, given, terms), terms)

    decided = yield from weighed(found, wanted.obj, of, terms)
    if isinstance(decided, Prepared):
        yield from give_back(stored, terms, decided.obj)
    else:
        yield from give_back(given, terms, stored)
    return decided
