"""Lists: of what etcd has now or had once, or of what the server's own cache has.

Models ``GetList`` (apiserver/pkg/storage/etcd3/store.go, storage/cacher) and its resourceVersion
semantics. Rules of this file: without a resourceVersion a list is of now; with one it is at least
as new, or exactly that old; 0 is whatever the cache has. A list in pieces stays at one revision.
"""

from __future__ import annotations

from typing import Any

from attrs import frozen

from wavetank.model.api.causes import Cause
from wavetank.model.api.kinds import kind_named, store_key, store_prefix
from wavetank.model.apiserver.asks import AllFromCache, Handler, Part
from wavetank.model.apiserver.options import EXACT, NOT_OLDER, ListOptions, token_of
from wavetank.model.apiserver.release import Release
from wavetank.model.apiserver.rendering import HttpResponse, failure, object_json
from wavetank.model.apiserver.requests import List, Response
from wavetank.model.apiserver.routes import Route
from wavetank.model.apiserver.watch_cache import NO_OBJECTS, WatchCache
from wavetank.model.etcd.requests import KeyValue, Range, RangeReply, Refused, prefixed
from wavetank.model.evolve import evolve
from wavetank.model.sorts import Revision

TOO_NEW = "Too large resource version: {wanted}, current: {now}"
_TOO_LARGE = Cause("", "ResourceVersionTooLarge", "Too large resource version")
TOO_OLD = "The resourceVersion for the provided list is too old."
TOKEN_TOO_OLD = (
    "The provided continue parameter is too old to display a consistent list result. You can start "
    "a new list without the continue parameter."
)


@frozen
class Listed:
    """What was found: ``found``, ascending by key, at ``revision``. ``next``: the key after which
    there is more, "" for none. ``remaining``: how many more, None when nobody knows."""

    found: tuple[KeyValue, ...]
    revision: int
    next: str = ""
    remaining: int | None = None


def listed(route: Route, options: ListOptions) -> Part:
    """The objects that are asked for: a :class:`Listed`, or the refusal."""
    row, kind = route.row, route.row.name
    prefix = store_prefix(kind) + (f"{route.namespace}/" if route.namespace else "")
    if is_for_the_cache(options):
        cache: WatchCache = yield AllFromCache()
        late = too_new(options.version or 0, cache)
        if late is not None:
            return late
        objects = cache.objects.get(kind, NO_OBJECTS)
        items = (
            KeyValue(store_key(kind, key), each.obj, 0, each.resource_version, 0)
            for key, each in objects.items()
        )
        every = tuple(each for each in items if each.key.startswith(prefix))
        taken = tuple(each for each in every if options.selecting.takes(each.value))
        return Listed(taken, cache.revision)
    if options.selecting.name and not options.start and (route.namespace or not row.namespaced):
        options = evolve(options, limit=0)  # it reads that one key, and no further
    first, last = prefixed(prefix)
    reply: RangeReply | Refused = yield Range(first, last, revision=options.version or 0)
    if isinstance(reply, Refused):
        newest: RangeReply = yield Range(first)
        if (options.version or 0) > newest.revision:
            message = TOO_NEW.format(wanted=options.version, now=newest.revision)
            return failure(504, message, causes=(_TOO_LARGE,))
        return failure(410, TOKEN_TOO_OLD if options.start else TOO_OLD)
    return _piece(reply, options)


def is_for_the_cache(options: ListOptions) -> bool:
    """Whether the server's own cache may answer, however far behind etcd it is.

    Not where the state of now is asked for, nor one of the past.
    """
    return options.version is not None and options.match != EXACT


def too_new(wanted: Revision, cache: WatchCache) -> HttpResponse | None:
    """The refusal of a read at least as new as ``wanted`` by a cache that is older, else None."""
    if wanted <= cache.revision:
        return None

    message = TOO_NEW.format(wanted=wanted, now=cache.revision)
    return failure(504, message, details={"retryAfterSeconds": 1}, causes=(_TOO_LARGE,))


def _piece(reply: RangeReply, options: ListOptions) -> Listed:
    """Of what etcd has found as much as was asked for."""
    revision = options.version or reply.revision
    every = [kv for kv in reply.kvs if kv.key > options.start]
    taken: list[KeyValue] = []
    for place, kv in enumerate(every):
        if options.selecting.takes(kv.value):
            taken.append(kv)
        if options.limit and len(taken) == options.limit and place + 1 < len(every):
            all_count = not options.selecting.labels and not options.selecting.fields
            remaining = len(every) - place - 1 if all_count else None
            return Listed(tuple(taken), revision, kv.key, remaining)
    return Listed(tuple(taken), revision)


def list_all(request: List) -> Handler:
    """What a process of the model is told of a collection."""
    row = kind_named(request.kind)
    route = Route(row, row.api_version, request.key.rstrip("/"))
    match = EXACT if request.exact else NOT_OLDER
    found = yield from listed(route, ListOptions(version=request.resource_version, match=match))
    if isinstance(found, HttpResponse):
        reason = "Expired" if found.code == 410 else "Timeout"
        return Response(found.code, reason, f"{request.kind}: no such resourceVersion")
    return Response(obj=found.found, resource_version=found.revision)


def list_data(route: Route, found: Listed, release: Release) -> dict[str, Any]:
    """The list as JSON data."""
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
