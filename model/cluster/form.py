"""The form of the control plane: what of it decides how fair rounds go on.

Of uids, generated names, revisions and counts only their order is told; of a time how long ago it
is, within the longest that anybody waits. Etcd's history is looked at only by who is behind, and
which pods there once were by users alone.

Two worlds of one form go on alike as long as nothing is created, which :func:`go_on_alike` asks.
Beyond that they may part, at long intervals: a generated name ends in a number (``web-9`` comes
after ``web-10``), and the ages of pods are compared in powers of two when some are to be deleted.
"""

from __future__ import annotations

import re
from collections.abc import Hashable, Mapping, Sequence
from typing import Any

import attrs

from wavetank.model.apiserver.transaction import Mint
from wavetank.model.apiserver.watch_cache import Change, Window
from wavetank.model.canonical import (
    Form,
    Treatment,
    by_occurrence,
    canonical,
    counted_from,
    in_order,
    left_out,
    values_of,
)
from wavetank.model.cluster.cluster import ControlPlane, Informer
from wavetank.model.controllers.autoscaling.replicas import WINDOW
from wavetank.model.etcd.mvcc import Store
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import (
    Address,
    Generation,
    Mark,
    Moment,
    ProcessName,
    Revision,
    Seconds,
    Since,
    Stamp,
    Steady,
    Unread,
    Version,
    Words,
)

LONGEST_WAIT = 310
"""Seconds after which it no longer matters to any controller how long ago something was, unless an
object says so: expectations and unschedulable pods wait for 300."""

DECIDES_NOTHING = (
    "config",
    "mint",
    "clock",
    "wishes",
    "faults",
    "pods",
    "etcd",
    "applied",
    "sent",
)
"""Fields of the control plane that are no part of its form: the calm changes or spends none of
them, but the clock, from which all times are told. Of a replicated etcd the ``full`` layer tells
what matters."""


def form_of(plane: ControlPlane) -> Form:
    """What of the control plane decides how fair rounds go on."""
    return canonical(without_the_past(plane), treatments_of(plane))


def treatments_of(plane: ControlPlane) -> dict[Any, Treatment]:
    """What is told of the sorts in the control plane."""
    waited = max((LONGEST_WAIT, *values_of(plane.store.keys, Seconds)))
    steady = max((0, *values_of(plane.store.keys, Steady)))
    if plane.objects("HorizontalPodAutoscaler"):
        steady = max(steady, WINDOW)  # it does not count a pod that has just become ready
    return {
        Revision: in_order,
        Version: left_out,
        Generation: in_order,
        Stamp: in_order,
        Moment: counted_from(plane.clock - waited, zero_is_none=False),
        Since: _known_since(plane.clock - steady),
        Mark: by_occurrence,
        Unread: left_out,
        Words: left_out,
        Address: by_occurrence,
        str: without_serials(plane.mint),
    }


def without_the_past(plane: ControlPlane) -> tuple[Any, ...]:
    """The fields of the control plane that decide how fair rounds go on, as far as they do."""
    plane = evolve(plane, store=_store(plane), servers=_servers(plane), informers=_informers(plane))
    fields = attrs.fields(ControlPlane)
    return tuple(getattr(plane, f.name) for f in fields if f.name not in DECIDES_NOTHING)


def _store(plane: ControlPlane) -> Store:
    """The store, of its history what some API server has still to receive."""
    caches = [server.cache for server in plane.servers.values()]
    read = min((cache.revision for cache in caches if cache is not None), default=0)
    store = plane.store
    if read >= store.revision:
        return evolve(store, history=type(store.history)(), compact_revision=0)
    return evolve(store, history=type(store.history)(store.events_after(read)))


def _servers(plane: ControlPlane) -> Any:
    """The API servers, their windows only as far as some watcher has not received what is in them.

    Whether a watcher is too old for its window is told beside the watcher.
    """
    servers = {}
    for name, server in plane.servers.items():
        cache = server.cache
        handling = {
            whose: evolve(each, call="w" if each.call else "")
            for whose, each in server.handling.items()
        }
        server = evolve(server, handling=FrozenMap(handling), listing="l" if server.listing else "")
        if cache is not None:
            pending: dict[str, tuple[Change, ...]] = {}
            for process in (each for each in plane.names if plane.connections[each] == name):
                for stream, watching in plane.informers.items():
                    informer = watching.get(process)
                    if informer is None or plane.next_change(process, stream) is None:
                        continue
                    changes = cache.pending(stream, informer.position)
                    pending[stream] = max(pending.get(stream, ()), changes, key=len)
            windows = FrozenMap({stream: Window(changes) for stream, changes in pending.items()})
            server = evolve(server, cache=evolve(cache, since=0, windows=windows))
        servers[name] = server
    return FrozenMap(servers)


def _informers(plane: ControlPlane) -> Any:
    """The informers; one that has nothing to receive stands where its API server does."""

    def told(informer: Informer, process: ProcessName, stream: str) -> Informer:
        cache = plane.cache_for(process)
        watches = plane.is_watching(process, stream)
        position = informer.position
        if cache is not None and watches and plane.next_change(process, stream) is None:
            position = cache.revision
        return Informer(informer.objects, position, watches)

    return FrozenMap(
        {
            stream: FrozenMap({name: told(each, name, stream) for name, each in watching.items()})
            for stream, watching in plane.informers.items()
        }
    )


def go_on_alike(one: ControlPlane, two: ControlPlane) -> bool:
    """Whether two worlds of one form, the first on the way to the second, go on alike for sure."""
    return one.mint == two.mint


def _known_since(base: int) -> Treatment:
    """As counted from ``base``; but 0, which also stands for not known, is told apart."""
    counted = counted_from(base, zero_is_none=False)

    def treat(values: Sequence[Any]) -> Mapping[Any, Hashable]:
        told = counted(values)
        return {value: told[value] if value else ("none", told[value]) for value in values}

    return treat


def without_serials(mint: Mint) -> Treatment:
    """The treatment of texts: the uids and generated names in them are told by their order."""
    prefixes = "|".join(sorted(map(re.escape, ("uid-", *mint.names)), key=len, reverse=True))
    serial = re.compile(rf"(?<![^/ ])({prefixes})(\d+)(?![^/ ])")

    def treat(texts: Sequence[Any]) -> Mapping[Any, Hashable]:
        given = {found.group(): found[1] for text in texts for found in serial.finditer(text)}
        rank: dict[str, str] = {}
        used: dict[str, int] = {}
        for name in sorted(given):
            prefix = given[name]
            used[prefix] = used.get(prefix, 0) + 1
            rank[name] = f"{prefix}#{used[prefix]}"
        return {text: serial.sub(lambda found: rank[found[0]], text) for text in texts}

    return treat
