"""Runs API server handlers against the atomic store, where every operation completes at once.

This is the specification of how handlers behave on replicated etcd. The store executes one
transaction at a time. Reads, and transactions that write nothing, are invisible to other clients,
so a handler runs straight on to its next write.
"""

from __future__ import annotations

from typing import Any, TypeAlias

from wavetank.model.apiserver.effects import (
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
from wavetank.model.program import ANSWERED_AT_ONCE, Finished, Waiting, resume
from wavetank.model.semantic_types import Moment
from wavetank.model.values import frozen

Running: TypeAlias = Waiting[Ask, Any, Any] | Finished[Any]
"""A handler that is waiting for a result or has returned its response."""

ANSWERED_AT_ONCE.update((AllFromCache, FromCache, NewName, NewUid, SomeFromCache))


@frozen
class Handled:
    """The progress of a handler.

    ``running`` is the handler's state, and ``mint`` the UID and name generator after its steps so
    far.
    """

    running: Running
    mint: Mint


def ask_itself(handled: Handled, cache: WatchCache) -> Handled:
    """Advance the handler for as long as its own server can complete its operations locally."""
    running, mint = handled.running, handled.mint
    while isinstance(running, Waiting) and type(running.asked) in ANSWERED_AT_ONCE:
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
    """Advance the handler until it has written to the store or finished."""
    handled = ask_itself(handled, cache)
    while isinstance(handled.running, Waiting):
        operation = handled.running.asked
        assert not isinstance(operation, AskOfItself)
        after, result = store.do(operation)
        handled = ask_itself(Handled(resume(handled.running, result), handled.mint), cache)
        if after is not store:
            return after, handled
    return store, handled


def before_next_write(store: Store, cache: WatchCache, handled: Handled) -> Handled:
    """Advance the handler until its pending operation would change the store, or it finishes."""
    handled = ask_itself(handled, cache)
    while isinstance(handled.running, Waiting):
        operation = handled.running.asked
        assert not isinstance(operation, AskOfItself)
        after, result = store.do(operation)
        if after is not store:
            break
        handled = ask_itself(Handled(resume(handled.running, result), handled.mint), cache)
    return handled


def to_the_end(store: Store, cache: WatchCache, handled: Handled) -> tuple[Store, Mint, Any]:
    """Run the handler to its response, with no interleaving between its writes."""
    while not isinstance(handled.running, Finished):
        store, handled = to_next_write(store, cache, handled)
    return store, handled.mint, handled.running.result


def handle(
    store: Store, mint: Mint, request: Request, now: Moment, cache: WatchCache | None = None
) -> tuple[Store, Mint, Response]:
    """Handle a whole request without interleaving, on a server with the given watch cache.

    If ``cache`` is None, the cache is up to date. Intended for tests and for creating the objects
    of the initial state.
    """
    if cache is None:
        cache = fill(store.revision, store.keys.values())
    return to_the_end(store, cache, Handled(begun(request, now, cache), mint))


def _unlike_ordinals(prefix: str, cache: WatchCache) -> str:
    """Adjust a name prefix so that counter-based names cannot collide with StatefulSet pod names.

    The random names of a real API server never collide with them.
    """
    for key in cache.objects.get("StatefulSet", ()):
        if f"{key}-".endswith(f"/{prefix}"):
            return f"{prefix}x"
    return prefix
