"""A watch as a value: where it stands in the server's cache, and what its client receives next.

Models ``cacheWatcher`` (apiserver/pkg/storage/cacher/cache_watcher.go) and the watch handler. Rules
of this file: a watch holds a position and nothing of the cache, so it can go on at any server that
has come that far; an object that leaves the selectors is DELETED for this client, one that comes
under them ADDED. A position that the cache no longer has ends the watch with an ERROR event.
"""

from __future__ import annotations

from typing import Any

from attrs import frozen

from wavetank.model.api.custom import CustomResourceDefinition
from wavetank.model.api.wire import Json, freeze
from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.asks import FromCache, Part
from wavetank.model.apiserver.converting import why_unconverted
from wavetank.model.apiserver.http import ON_BY_DEFAULT, HttpRequest, find_route
from wavetank.model.apiserver.listing import too_new
from wavetank.model.apiserver.options import (
    Refused,
    flag_in,
    query_of,
    selecting_in,
    version_of,
    wants_initial_events,
)
from wavetank.model.apiserver.reading import Unreadable
from wavetank.model.apiserver.release import CURRENT, Release
from wavetank.model.apiserver.rendering import HttpResponse, failure, object_json
from wavetank.model.apiserver.routes import Route
from wavetank.model.apiserver.selecting import Selecting
from wavetank.model.apiserver.watch_cache import NO_OBJECTS, Change, WatchCache, Window
from wavetank.model.evolve import evolve
from wavetank.model.sorts import Revision

INITIAL_EVENTS_END = "k8s.io/initial-events-end"
"""The annotation of the bookmark after the objects that were there when the watch began."""


@frozen
class WatchEvent:
    """What a client receives: its ``type`` (ADDED, MODIFIED, DELETED, BOOKMARK, ERROR) and the
    ``object`` as frozen JSON, a Status for an ERROR."""

    type: str
    object: Json


@frozen
class Watch:
    """A watch that is open.

    ``route``: of which collection. ``selecting``: which of it. ``position``: the
    resourceVersion up to which all was received. ``release``: as which the server answers.
    ``begins``: what was there at the beginning is still to be told. ``bookmarks``: the client
    takes bookmarks, the first of them after that. ``is_over``: nothing more comes.
    ``admission``: how conversion webhooks behave that do not say it themselves.
    """

    route: Route
    selecting: Selecting
    position: Revision
    release: Release
    begins: bool
    bookmarks: bool
    admission: Admission
    is_over: bool = False


def open_watch(
    request: HttpRequest,
    cache: WatchCache,
    release: Release = CURRENT,
    admission: Admission = ON_BY_DEFAULT,
) -> Watch | HttpResponse:
    """The watch that a request opens at a server with this cache, or its refusal.

    ``admission``: how conversion webhooks behave that do not say it themselves.
    """
    route = _at_once(find_route(request.path, release), cache)
    if route is None:
        return failure(404, "the server could not find the requested resource")
    query = query_of(request.query)
    try:
        selecting = selecting_in(query, route)
        version = version_of(query.get("resourceVersion", ""), "resourceVersion", 500)
        wanted = wants_initial_events(query)
    except Unreadable as error:
        return failure(error.code, str(error))
    except Refused as error:
        return error.answer
    begins = version == 0 if wanted is None else wanted
    if cache.objects.get(route.row.name) and _is_unconverted(route, cache, admission):
        return failure(429, REINITIALIZING, "TooManyRequests", {"retryAfterSeconds": 1})
    bookmarks = flag_in(query, "allowWatchBookmarks")
    return Watch(route, selecting, version or cache.revision, release, begins, bookmarks, admission)


REINITIALIZING = "storage is (re)initializing"
"""What a client is told of a watch whose cache cannot be filled."""


def _is_unconverted(route: Route, cache: WatchCache, admission: Admission) -> bool:
    """Whether objects cannot be had in the version of the route, since nobody converts them."""
    row = route.row
    definitions = cache.objects.get(CustomResourceDefinition.kind, NO_OBJECTS)
    found = definitions.get(f"{row.plural}.{row.group}")
    return found is not None and why_unconverted(found.obj, row.version, admission) is not None


def _at_once(part: Part, cache: WatchCache) -> Any:
    """The result of a part of a handler that asks the cache alone."""
    answer = None
    while True:
        try:
            asked = part.send(answer)
        except StopIteration as end:
            return end.value
        assert isinstance(asked, FromCache)
        answer = cache.objects.get(asked.kind, NO_OBJECTS).get(asked.key)


def next_events(watch: Watch, cache: WatchCache) -> tuple[Watch, tuple[WatchEvent, ...]]:
    """The watch after all that the cache has for it, and those events, in order.

    Where they cannot be converted it is over, without a word.
    """
    if watch.is_over:
        return watch, ()
    further, events = _what_is_there(watch, cache)
    if events and _is_unconverted(watch.route, cache, watch.admission):
        return evolve(watch, is_over=True), ()
    return further, events


def _what_is_there(watch: Watch, cache: WatchCache) -> tuple[Watch, tuple[WatchEvent, ...]]:
    kind = watch.route.row.name
    if watch.begins:
        if late := too_new(watch.position, cache.revision):
            return _ended(watch, late)
        events = [
            _event(watch, "ADDED", each.obj, each.resource_version)
            for each in cache.objects.get(kind, NO_OBJECTS).values()
            if _takes(watch, each.obj)
        ]
        if watch.bookmarks:
            events.append(bookmark(watch, cache.revision, {INITIAL_EVENTS_END: "true"}))
        return evolve(watch, begins=False, position=cache.revision), tuple(events)
    if cache.is_too_old(kind, watch.position) or _is_before_its_kind(watch, cache):
        what = f"too old resource version: {watch.position} ({cache.revision})"
        return _ended(watch, failure(410, what))
    window: Window = cache.windows.get(kind, Window())
    found = tuple(
        event
        for change in window.changes_after(watch.position)
        if (event := _as_seen(watch, change)) is not None
    )
    position = max(watch.position, cache.revision)
    return (watch if position == watch.position else evolve(watch, position=position)), found


def _ended(watch: Watch, why: HttpResponse) -> tuple[Watch, tuple[WatchEvent, ...]]:
    return evolve(watch, is_over=True), (WatchEvent("ERROR", why.body),)


def _is_before_its_kind(watch: Watch, cache: WatchCache) -> bool:
    """Whether it stands before the definition, with which the cache of a custom kind begins."""
    row, window = watch.route.row, cache.windows.get(CustomResourceDefinition.kind)
    return window is not None and any(
        change.previous is None and change.key == f"{row.plural}.{row.group}"
        for change in window.changes_after(watch.position)
    )


def bookmark(watch: Watch, revision: int, annotations: dict[str, str] | None = None) -> WatchEvent:
    """Tells a client that it has received everything up to this resourceVersion."""
    metadata: dict[str, Any] = {"resourceVersion": str(revision)}
    if annotations:
        metadata["annotations"] = annotations
    head = {"kind": watch.route.row.kind, "apiVersion": watch.route.api_version}
    return WatchEvent("BOOKMARK", freeze(head | {"metadata": metadata}))


def _takes(watch: Watch, obj: Any) -> bool:
    """Whether the object is one that the client wants to hear of."""
    route, metadata = watch.route, obj.metadata
    if route.namespace and metadata.namespace != route.namespace:
        return False
    return watch.selecting.takes(obj)


def _as_seen(watch: Watch, change: Change) -> WatchEvent | None:
    """What the client hears of a change, None when it is nothing to it."""
    before = change.obj if change.deleted else change.previous
    was = before is not None and _takes(watch, before)
    now = not change.deleted and _takes(watch, change.obj)
    if not was and not now:
        return None
    kind = ("MODIFIED" if was else "ADDED") if now else "DELETED"
    return _event(watch, kind, change.obj if now else before, change.resource_version)


def _event(watch: Watch, type: str, obj: Any, version: int) -> WatchEvent:
    route = watch.route
    told = object_json(obj, version, route.api_version, watch.release, route.row.schema)
    return WatchEvent(type, told)
