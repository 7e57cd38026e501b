"""Informers: what a process learns, one event at a time, and how it lists again.

Models client-go's reflector, store and event handlers (tools/cache). Rules of this file: the
cache changes first, then the handlers see the event: the controller's memory observes it, and the
keys that it concerns join the work queue. There is no order between streams.
"""

from __future__ import annotations

from wavetank.model.apiserver.watch_cache import Cached, Change, kind_and_key
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.index import Cache
from wavetank.model.client.life import notice
from wavetank.model.client.observed import Notified
from wavetank.model.cluster.cluster import ControlPlane, Informer
from wavetank.model.evolve import evolve
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Transition


def receive(plane: ControlPlane, controller: Controller, stream: str) -> Transition[ControlPlane]:
    """The process receives the next change on this stream from its API server."""
    watching = plane.informers[stream]
    change = plane.next_change(controller.name, stream)
    assert change is not None
    objects, event = _apply(watching[controller.name].objects, stream, change)
    received = Informer(objects, change.resource_version)
    informers = plane.informers.set(stream, watching.set(controller.name, received))
    plane = evolve(plane, informers=informers)
    return _notice(plane, controller, stream, () if event is None else (event,))


def _apply(objects: Cache, stream: str, change: Change) -> tuple[Cache, WatchEvent | None]:
    """The cache after the change, and what the handlers are told (nothing, if nothing changed)."""
    version = change.resource_version
    kind, name = kind_and_key(stream, change.key)
    key, cached = change.key, objects.objects.get(change.key)
    old = None if cached is None else cached.obj
    if change.deleted:
        if cached is None:
            return objects, None
        gone = WatchEvent("DELETED", kind, name, change.obj, old, version)
        return objects.discard(key), gone
    word = "ADDED" if cached is None else "MODIFIED"
    objects = objects.set(key, Cached(change.obj, version))
    return objects, WatchEvent(word, kind, name, change.obj, old, version)


def _notice(
    plane: ControlPlane, controller: Controller, stream: str, events: tuple[WatchEvent, ...]
) -> Transition[ControlPlane]:
    """The handlers run: memory observes each event, and the keys concerned join the queue."""
    process = plane.processes[controller.name]
    seen = (Notified(controller.name, stream, events),)
    noticed = notice(controller, process, plane.view(controller), events) if events else process
    if noticed is process:
        return Transition(plane, seen)
    return Transition(evolve(plane, processes=plane.processes.set(process.name, noticed)), seen)


def relist(plane: ControlPlane, controller: Controller, stream: str) -> Transition[ControlPlane]:
    """The process lists the stream and watches from there; the handlers are told the difference.

    The list is what its API server has, which may be behind etcd. What came and went in between is
    never seen; what was deleted and made again under the same name looks like one change.
    """
    cache = plane.cache_for(controller.name)
    if cache is None:
        return Transition(plane)
    watching = plane.informers[stream]
    before = watching[controller.name].objects
    now = Cache.of(cache.list(stream))
    events = [
        WatchEvent(
            "DELETED", *kind_and_key(stream, key), cached.obj, cached.obj, cached.resource_version
        )
        for key, cached in before.items()
        if key not in now
    ]
    for key, cached in now.items():
        old = before.get(key)
        if old is None or old.resource_version != cached.resource_version:
            word, was = ("ADDED", None) if old is None else ("MODIFIED", old.obj)
            kind, name = kind_and_key(stream, key)
            events.append(WatchEvent(word, kind, name, cached.obj, was, cached.resource_version))
    listed = Informer(now, cache.revision)
    informers = plane.informers.set(stream, watching.set(controller.name, listed))
    return _notice(evolve(plane, informers=informers), controller, stream, tuple(events))


def disconnect(
    plane: ControlPlane, process: ProcessName, stream: str, *, forget: bool
) -> ControlPlane:
    """The watch is closed; ``forget``: what the process has received is gone as well."""
    watching = plane.informers[stream]
    before = Informer() if forget else watching[process]
    closed = Informer(before.objects, before.position, connected=False)
    return evolve(plane, informers=plane.informers.set(stream, watching.set(process, closed)))
