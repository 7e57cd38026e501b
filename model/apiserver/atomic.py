"""The API server over an atomic store: every ask is answered at once.

The specification of what handlers do over a replicated etcd. Rules of this file: a store is one
transaction at a time; reads and transactions that write nothing are seen by nobody, so a handler
goes straight on to its next write.
"""

from __future__ import annotations

from typing import Any, TypeAlias

from attrs import frozen

from wavetank.model.apiserver.asks import (
    AllFromCache,
    Ask,
    AskOfItself,
    FromCache,
    NewName,
    NewUid,
    SomeFromCache,
)
from wavetank.model.apiserver.requests import Request, Response
from wavetank.model.apiserver.server import begun
from wavetank.model.apiserver.transaction import Mint
from wavetank.model.apiserver.watch_cache import NO_OBJECTS, WatchCache, fill
from wavetank.model.etcd.mvcc import Store
from wavetank.model.program import Finished, Waiting, resume
from wavetank.model.sorts import Moment

Running: TypeAlias = Waiting[Ask, Any, Any] | Finished[Any]
"""A handler that waits for an answer, or has come to its response."""


@frozen
class Handled:
    """How far a handler has come.

    ``running``: where it stands; ``mint``: what is left to be given out after it.
    """

    running: Running
    mint: Mint


def ask_itself(handled: Handled, cache: WatchCache) -> Handled:
    """The handler, gone on for as long as its own server can answer what it asks."""
    running, mint = handled.running, handled.mint
    while isinstance(running, Waiting):
        match running.asked:
            case FromCache(kind, key):
                running = resume(running, cache.objects.get(kind, NO_OBJECTS).get(key))
            case SomeFromCache(kind, namespace):
                running = resume(running, cache.some(kind, namespace))
            case AllFromCache():
                running = resume(running, cache)
            case NewUid():
                uid, mint = mint.uid()
                running = resume(running, uid)
            case NewName(prefix):
                name, mint = mint.name(_unlike_ordinals(prefix, cache))
                running = resume(running, name)
            case _:
                break
    return handled if running is handled.running else Handled(running, mint)


def to_next_write(store: Store, cache: WatchCache, handled: Handled) -> tuple[Store, Handled]:
    """The handler, gone on until it has written, or has come to its end."""
    handled = ask_itself(handled, cache)
    while isinstance(handled.running, Waiting):
        asked = handled.running.asked
        assert not isinstance(asked, AskOfItself)
        after, answer = store.do(asked)
        handled = ask_itself(Handled(resume(handled.running, answer), handled.mint), cache)
        if after is not store:
            return after, handled
    return store, handled


def to_the_end(store: Store, cache: WatchCache, handled: Handled) -> tuple[Store, Mint, Any]:
    """The handler, gone on to its response, all its writes in one go."""
    while not isinstance(handled.running, Finished):
        store, handled = to_next_write(store, cache, handled)
    return store, handled.mint, handled.running.result


def handle(
    store: Store, mint: Mint, request: Request, now: Moment, cache: WatchCache | None = None
) -> tuple[Store, Mint, Response]:
    """The whole of a request, all its writes in one go, by a server with this cache.

    Without one it has seen everything. For tests, and for objects that exist from the start.
    """
    if cache is None:
        cache = fill(store.revision, store.keys.values())
    return to_the_end(store, cache, Handled(begun(request, now, cache), mint))


def _unlike_ordinals(prefix: str, cache: WatchCache) -> str:
    """Random names never are those of a StatefulSet's pods, and counted ones must not be."""
    for key in cache.objects.get("StatefulSet", ()):
        if f"{key}-".endswith(f"/{prefix}"):
            return f"{prefix}x"
    return prefix
