"""Dispatch of typed requests to the handlers of the API server, the only client of etcd.

A handler is a program that yields operations and receives their results
(:mod:`wavetank.model.apiserver.effects`), so other events can interleave between any two operations. A
handler has no clock: ``now`` is the server's time in seconds when the request arrived. Transactions
provide optimistic concurrency: each compares the ``mod_revision`` that was read.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.account import ServiceAccount
from wavetank.model.api.custom_resources import CustomResource, CustomResourceDefinition
from wavetank.model.api.kinds import kind_named, store_key
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.quota import LimitRange, PriorityClass, ResourceQuota
from wavetank.model.api.runtime_class import RuntimeClass
from wavetank.model.api.service import Service
from wavetank.model.api.untyped_fields import items_of
from wavetank.model.api.webhooks import (
    MutatingWebhookConfiguration,
    ValidatingWebhookConfiguration,
)
from wavetank.model.apiserver.admission.chain import weighed_post
from wavetank.model.apiserver.admission.config import (
    GOVERNED,
    POD_SECURITY,
    SERVICE_ACCOUNT,
    UNGOVERNED,
    Admission,
)
from wavetank.model.apiserver.admission.pod_security import ENFORCE_LABEL
from wavetank.model.apiserver.creation import create
from wavetank.model.apiserver.custom_resources import as_defined, row_of_kind
from wavetank.model.apiserver.deletion import delete
from wavetank.model.apiserver.effects import Ask, Handler, Part, read
from wavetank.model.apiserver.errors import not_found
from wavetank.model.apiserver.eviction import evict
from wavetank.model.apiserver.guaranteed_update import guaranteed_update
from wavetank.model.apiserver.handler_options import IN_WORLDS, Terms
from wavetank.model.apiserver.listing import list_all
from wavetank.model.apiserver.namespaces import delete_namespace, finalize_conflict, finalized
from wavetank.model.apiserver.range_allocator import RangeAllocation, rewritten
from wavetank.model.apiserver.release import CURRENT
from wavetank.model.apiserver.requests import (
    Bind,
    Create,
    Delete,
    Evict,
    Finalize,
    Get,
    List,
    Patch,
    Request,
    Response,
    Update,
    UpdateStatus,
    target_of,
)
from wavetank.model.apiserver.updates import bind, update, update_status
from wavetank.model.apiserver.watch_cache import WatchCache
from wavetank.model.evolve import evolve
from wavetank.model.program import Finished, Waiting, begin, program
from wavetank.model.semantic_types import Moment


@program
def handler(request: Request, now: Moment) -> Handler:
    """Handle a request in a cluster that has no objects that configure admission."""
    return (yield from _handled(request, now, IN_WORLDS))


@program
def governed_handler(request: Request, now: Moment) -> Handler:
    """Handle a request in a cluster with limits, quotas, classes, webhooks or CRDs."""
    request, terms = yield from _as_defined(request, Terms(admission=GOVERNED))
    return (yield from _handled(request, now, terms))


@program
def accounting_handler(request: Request, now: Moment) -> Handler:
    """Handle the creation of a pod whose ServiceAccount must exist."""
    admission = evolve(GOVERNED, plugins=(*GOVERNED.plugins, SERVICE_ACCOUNT))
    return (yield from _handled(request, now, Terms(admission=admission)))


@program
def securing_handler(request: Request, now: Moment, plugins: tuple[str, ...]) -> Handler:
    """Handle a write of a pod under Pod Security admission and these other plugins."""
    admission = evolve(GOVERNED, plugins=(*plugins, POD_SECURITY))
    return (yield from _handled(request, now, Terms(admission=admission)))


@program
def complete_handler(request: Request, now: Moment, admission: Admission, manager: str) -> Handler:
    """Handle a write in a complete cluster, by the field manager ``manager``."""
    terms = Terms(admission=admission, now=now, manager=manager)
    request, terms = yield from _as_defined(request, terms)
    return (yield from _handled(request, now, terms))


@program
def intercepted_handler(request: Bind | Evict, now: Moment) -> Handler:
    """Handle a binding or an eviction in a cluster that has webhooks for subresources."""
    terms, name = Terms(admission=GOVERNED), "binding" if isinstance(request, Bind) else "eviction"
    rejection: Response | None = yield from weighed_post(request.key, name, terms)
    return rejection or (yield from _handled(request, now, terms))


@program
def addressing_handler(request: Request, now: Moment) -> Handler:
    """Handle a request for a Service in a cluster that allocates Service addresses."""
    return (yield from _handled(request, now, _WITH_ADDRESSES))


@program
def upgraded_addressing_handler(request: Request, now: Moment) -> Handler:
    """Handle a request for a Service on an API server that keeps an IPAddress per address."""
    return (yield from _handled(request, now, _WITH_IP_ADDRESSES))


_WITH_ADDRESSES = Terms(release=evolve(CURRENT, keeps_ip_addresses=False), in_full=True)
"""Allocation from ranges only, as before 1.33. With IPAddress objects, repair cannot go wrong."""
_WITH_IP_ADDRESSES = Terms(in_full=True)


def _handled(request: Request, now: Moment, terms: Terms) -> Handler:
    match request:
        case Create():
            return (yield from create(request, now, terms))
        case Update(obj=RangeAllocation()):
            return (yield from rewritten(request))
        case Update():
            return (yield from update(request, terms))
        case UpdateStatus():
            return (yield from update_status(request, terms))
        case Patch():
            # Imported on demand: most runs send no patch, and the HTTP layer is slow to import.
            from wavetank.model.apiserver.typed_patch import patch

            return (yield from patch(request, now, terms))
        case Delete(kind=Namespace.kind):
            return (yield from delete_namespace(request, now, terms))
        case Delete():
            return (yield from delete(request, now, terms))
        case Bind():
            return (yield from bind(request, now))
        case Evict():
            return (yield from evict(request, now))
        case Get():
            return (yield from get(request))
        case List():
            return (yield from list_all(request))
        case Finalize():
            return (yield from finalize(request))


def begun(
    request: Request, now: Moment, cache: WatchCache, is_upgraded: bool = False
) -> Waiting[Ask, Any, Response] | Finished[Response]:
    """Select and start the handler for a simulated client's request, based on the watch cache.

    ``is_upgraded`` is true if the server runs 1.33 or later; it matters only if Service addresses
    are allocated.
    """
    objects = cache.objects
    if RangeAllocation.kind in objects and target_of(request)[0] == Service.kind:
        return begin(
            upgraded_addressing_handler if is_upgraded else addressing_handler, request, now
        )
    needs_account = ServiceAccount.kind in objects and _needs_an_account(request, cache)
    is_governed = not _GOVERNING.isdisjoint(objects) and any(map(objects.get, _GOVERNING))
    if Namespace.kind in objects and _is_under_pod_security(request, cache):
        plugins = (GOVERNED if is_governed or needs_account else UNGOVERNED).plugins
        return begin(securing_handler, request, now, plugins + (SERVICE_ACCOUNT,) * needs_account)
    if needs_account:
        return begin(accounting_handler, request, now)
    if is_governed and isinstance(request, Bind | Evict) and _intercepts_subresources(cache):
        return begin(intercepted_handler, request, now)
    return begin(governed_handler if is_governed else handler, request, now)


def _is_under_pod_security(request: Request, cache: WatchCache) -> bool:
    """Return whether the request writes a pod's spec in a namespace that enforces a level."""
    if not isinstance(request, Create | Update | Patch):
        return False
    kind, key = target_of(request)
    cached = cache.objects[Namespace.kind].get(key.partition("/")[0]) if kind == "Pod" else None
    return cached is not None and ENFORCE_LABEL in cached.obj.metadata.labels


def _intercepts_subresources(cache: WatchCache) -> bool:
    """Return whether any webhook has a rule for a subresource."""
    return any(
        "/" in resource
        for kind in (MutatingWebhookConfiguration.kind, ValidatingWebhookConfiguration.kind)
        for configuration in cache.some(kind, "")
        for _, hook in items_of(configuration.rest, "webhooks")
        for _, rule in items_of(hook, "rules")
        for resource in rule.get("resources") or ()
    )


def _needs_an_account(request: Request, cache: WatchCache) -> bool:
    """Return whether the request creates a pod in a namespace with a ``default`` ServiceAccount."""
    if not isinstance(request, Create) or request.obj.kind != "Pod":
        return False
    return f"{request.obj.metadata.namespace}/default" in cache.objects[ServiceAccount.kind]


_GOVERNING = frozenset(
    kind.kind
    for kind in (
        CustomResourceDefinition,
        LimitRange,
        PriorityClass,
        ResourceQuota,
        RuntimeClass,
        MutatingWebhookConfiguration,
        ValidatingWebhookConfiguration,
    )
)
"""Kinds whose objects affect the admission or validation of other objects."""


def _as_defined(request: Request, terms: Terms) -> Part:
    """Prune and default a request's custom resource by its CRD, and add that kind to the terms."""
    if isinstance(request, Patch) and kind_named(request.kind).cls is CustomResource:
        return request, evolve(terms, row=(yield from row_of_kind(request.kind)))
    if not isinstance(request, Create | Update | UpdateStatus):
        return request, terms
    if not isinstance(request.obj, CustomResource):
        return request, terms
    row = yield from row_of_kind(request.obj.kind)
    if row is None:
        return request, terms
    return evolve(request, obj=as_defined(request.obj, row)), evolve(terms, row=row)


def get(request: Get) -> Handler:
    """Return the current object from etcd."""
    found = yield from read(store_key(request.kind, request.key))
    if found is None:
        return not_found(request.kind, request.key)
    return Response(obj=found.value, resource_version=found.mod_revision)


def finalize(request: Finalize) -> Handler:
    """Set a namespace's ``spec.finalizers``; a terminating namespace with none left is removed."""
    return guaranteed_update(
        request.kind,
        request.key,
        lambda found: finalize_conflict(found, request) or finalized(found, request.finalizers),
    )
