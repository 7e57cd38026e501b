"""LIST requests, served from etcd at the current or a past revision, or from the watch cache.

Models ``GetList`` (apiserver/pkg/storage/etcd3/store.go, storage/cacher) and its resourceVersion
semantics. Without a resourceVersion, a list returns the most recent state. With one, it returns a
state that is not older, or exactly that state; 0 means whatever the cache has. All pages of a
paginated list use the same revision.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from wavetank.model.api.causes import Cause
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.kinds import kind_named, store_key, store_prefix
from wavetank.model.apiserver.effects import AllFromCache, Handler, Part
from wavetank.model.apiserver.options import EXACT, NOT_OLDER, ListOptions, token_of
from wavetank.model.apiserver.release import Release
from wavetank.model.apiserver.rendering import HttpResponse, failure, object_json
from wavetank.model.apiserver.requests import List, Response
from wavetank.model.apiserver.routes import Route
from wavetank.model.apiserver.watch_cache import NO_OBJECTS, WatchCache
from wavetank.model.etcd.requests import KeyValue, Range, RangeReply, Refused, prefixed
from wavetank.model.evolve import evolve
from wavetank.model.semantic_types import Revision
from wavetank.model.values import frozen

TOO_NEW = "Too large resource version: {wanted}, current: {now}"
_TOO_LARGE = Cause("", "ResourceVersionTooLarge", "Too large resource version")
TOO_OLD = "The resourceVersion for the provided list is too old."
TOKEN_TOO_OLD = (
    "The provided continue parameter is too old to display a consistent list result. You can start "
    "a new list without the continue parameter, or go on with the one of this answer."
)


@frozen
class Listed:
    """The result of a list, or one page of it.

    - ``found``: the items, sorted by key.
    - ``revision``: the revision at which they were read.
    - ``next``: the key after which the next page starts, or "" on the last page.
    - ``remaining``: the number of remaining items, or None if unknown.
    """

    found: tuple[KeyValue, ...]
    revision: int
    next: str = ""
    remaining: int | None = None


def listed(route: Route, options: ListOptions) -> Part:
    """List the requested objects; return a :class:`Listed` or an error response."""
    row, kind = route.row, route.row.name
    prefix = store_prefix(kind) + (f"{route.namespace}/" if route.namespace else "")
    wanted = options.version or 0
    if options.selecting.name and (route.namespace or not row.namespaced):
        options = evolve(options, limit=0)  # a single-key read is not paginated
    if is_for_the_cache(options):
        cache: WatchCache = yield AllFromCache()
        error = too_new(wanted, cache.revision)
        if error is not None:
            return error
        objects = cache.objects.get(kind, NO_OBJECTS)
        items = (
            KeyValue(store_key(kind, key), each.obj, 0, each.resource_version, 0)
            for key, each in objects.items()
        )
        in_range = (each for each in items if each.key.startswith(prefix))
        return _piece(in_range, cache.revision, options)
    first, last = prefixed(prefix)
    reply: RangeReply | Refused = yield Range(first, last, revision=wanted)
    if isinstance(reply, Refused):
        newest: RangeReply = yield Range(first)
        if wanted > newest.revision:
            message = TOO_NEW.format(wanted=wanted, now=newest.revision)
            return failure(504, message, causes=(_TOO_LARGE,))
        return _too_old(options.start)
    return _piece(reply.kvs, wanted or reply.revision, options)


def _too_old(start: str) -> HttpResponse:
    """Return 410 Expired; a paginated list gets a token to continue at the current revision."""
    if not start:
        return failure(410, TOO_OLD)
    response = failure(410, TOKEN_TOO_OLD)
    return evolve(
        response, body=response.body.set("metadata", freeze({"continue": token_of(0, start)}))
    )


def is_for_the_cache(options: ListOptions) -> bool:
    """Return whether the list may be served from the watch cache, which may lag behind etcd.

    Requests for the most recent state or for an exact revision go to etcd.
    """
    return options.version is not None and options.match != EXACT


def too_new(wanted: Revision, now: Revision) -> HttpResponse | None:
    """Return a 504 response if revision ``wanted`` is newer than ``now``, otherwise None."""
    if wanted <= now:
        return None

    message = TOO_NEW.format(wanted=wanted, now=now)
    return failure(504, message, details={"retryAfterSeconds": 1}, causes=(_TOO_LARGE,))


def _piece(found: Iterable[KeyValue], revision: Revision, options: ListOptions) -> Listed:
    """Return one page of the items, applying the start key, the selectors and the limit."""
    candidates = [kv for kv in found if kv.key > options.start]
    taken: list[KeyValue] = []
    for index, kv in enumerate(candidates):
        if options.selecting.takes(kv.value):
            taken.append(kv)
        if options.limit and len(taken) == options.limit and index + 1 < len(candidates):
            is_unfiltered = not options.selecting.labels and not options.selecting.fields
            remaining = len(candidates) - index - 1 if is_unfiltered else None
            return Listed(tuple(taken), revision, kv.key, remaining)
    return Listed(tuple(taken), revision)


def list_all(request: List) -> Handler:
    """Handle a typed list request from a simulated client."""
    if request.exact and not request.resource_version:
        return Response(422, "Invalid", f"{request.kind}: {EXACT} needs a resourceVersion above 0")
    row = kind_named(request.kind)
    route = Route(row, row.api_version, request.key.rstrip("/"))
    match = EXACT if request.exact else NOT_OLDER
    found = yield from listed(route, ListOptions(version=request.resource_version, match=match))
    if isinstance(found, HttpResponse):
        reason = "Expired" if found.code == 410 else "Timeout"
        return Response(found.code, reason, f"{request.kind}: no such resourceVersion")
    return Response(obj=found.found, resource_version=found.revision)


def list_data(route: Route, found: Listed, release: Release) -> dict[str, Any]:
    """Return the list as JSON data."""
    metadata: dict[str, Any] = {"resourceVersion": str(found.revision)}
    if route.row.schema is not None:
        metadata["continue"] = ""
    if found.next:
        metadata["continue"] = token_of(found.revision, found.next)
    if found.remaining is not None:
        metadata["remainingItemCount"] = found.remaining
    version, schema = route.api_version, route.row.schema
    items = [
        object_json(kv.value, kv.mod_revision, version, release, schema, item=True)
        for kv in found.found
    ]
    kind = f"{route.row.kind}List"
    return {"kind": kind, "apiVersion": version, "metadata": metadata, "items": items}
