"""Canonical form of the control plane: the part of its state that determines fair rounds.

UIDs, generated names, revisions and counters are reduced to their order. A timestamp is reduced to
its age, capped at the longest time that any process waits. etcd's history matters only to readers
that are behind, and the list of past pods only to users.

Two states with the same form behave identically as long as no object is created, which
:func:`behave_identically` checks. Otherwise they can occasionally diverge: a generated name ends in
a number (``web-9`` sorts after ``web-10``), and pod ages are compared in powers of two when
choosing pods to delete.
"""

from __future__ import annotations

import re
from collections.abc import Hashable, Mapping, Sequence
from typing import Any

import attrs

from wavetank.model.api.meta import condition
from wavetank.model.apiserver.transaction import IdGenerator
from wavetank.model.apiserver.watch_cache import EventWindow, WatchCacheEvent
from wavetank.model.canonical import (
    CanonicalForm,
    Normalizer,
    canonicalize,
    distinct_values_of_type,
    ignore_values,
    number_by_occurrence,
    number_by_rank,
    offset_normalizer,
)
from wavetank.model.cluster.cluster import ControlPlane, Informer
from wavetank.model.controllers.autoscaling.replicas import CPU_SAMPLE_WINDOW
from wavetank.model.controllers.deployment import DEPLOYMENT_CONTROLLER
from wavetank.model.controllers.deployment_conditions import NEW_RS_AVAILABLE_REASON
from wavetank.model.etcd.mvcc import Store
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.grouping import group_by
from wavetank.model.semantic_types import (
    Generation,
    Mark,
    Moment,
    Revision,
    Seconds,
    Since,
    Stamp,
    Steady,
    Unread,
    Version,
    Words,
)

MAX_RELEVANT_AGE_SECONDS = 310
"""Age in seconds beyond which no controller distinguishes timestamps, unless an object sets a
longer time. Expectations and unschedulable pods wait for 300.
"""

EXCLUDED_FIELDS = (
    "config",
    "admission",
    "mint",
    "clock",
    "user_operations_left",
    "faults",
    "pods",
    "etcd",
    "applied",
    "sent",
    "etcd_snapshots",
)
"""Fields of the control plane that are excluded from its form.

The recovery phase neither changes nor consumes them, except the clock, to which all times are made
relative. The ``full`` model adds the relevant state of a replicated etcd.
"""

_GENERATED_POD_IP = re.compile(r"10\.244\.\d+\.\d+")


def cluster_canonical_form(plane: ControlPlane) -> CanonicalForm:
    """Return the canonical form of the control plane."""
    return canonicalize(relevant_state_fields(plane), normalizers_for(plane))


def cluster_form_outline(plane: ControlPlane) -> Hashable:
    """Return a few features that the canonical form determines, mainly the times until timers."""
    clock = plane.clock
    return len(plane.store.keys), *(
        (len(each.queue), len(each.running), *[max(due - clock, 0) for due, _ in each.later])
        for each in _without_spent_timers(plane).values()
    )


def normalizers_for(plane: ControlPlane) -> dict[Any, Normalizer]:
    """Return how the canonical form normalizes each type of value in the control plane."""
    max_age = max((MAX_RELEVANT_AGE_SECONDS, *distinct_values_of_type(plane.store.keys, Seconds)))
    max_stable_age = max((0, *distinct_values_of_type(plane.store.keys, Steady)))
    if plane.objects("HorizontalPodAutoscaler"):
        # The autoscaler ignores a pod that has just become ready.
        max_stable_age = max(max_stable_age, CPU_SAMPLE_WINDOW)
    return {
        Revision: number_by_rank,
        Version: ignore_values,
        Generation: number_by_rank,
        Stamp: number_by_rank,
        Moment: offset_normalizer(plane.clock - max_age, zero_is_none=False),
        Since: _nonzero_offset_normalizer(plane.clock - max_stable_age),
        Mark: number_by_occurrence,
        Unread: ignore_values,
        Words: ignore_values,
        str: _text_normalizer(plane.mint),
    }


def relevant_state_fields(plane: ControlPlane) -> tuple[Any, ...]:
    """Return the control plane's fields that determine fair rounds, trimmed of history."""
    plane = evolve(
        plane,
        store=_trimmed_store(plane),
        servers=_trimmed_api_servers(plane),
        informers=_normalized_informers(plane),
        processes=_without_spent_timers(plane),
    )
    fields = attrs.fields(ControlPlane)
    return tuple(getattr(plane, f.name) for f in fields if f.eq and f.name not in EXCLUDED_FIELDS)


def _without_spent_timers(plane: ControlPlane) -> Any:
    """Return the processes without the progress deadlines of rollouts that have completed.

    Such a timer stays queued for ten minutes, and its reconcile changes nothing. The retry of a
    failed write is also in ``Process.retries``, so leaving that out makes no false cycle.
    """
    processes = plane.processes
    for name, process in plane.processes.items():
        if process.later and name.startswith(DEPLOYMENT_CONTROLLER.name):
            kept = (
                (due, key) for due, key in process.later if not _has_rolled_out(plane, str(key))
            )
            processes = processes.set(name, evolve(process, later=tuple(kept)))
    return processes


def _has_rolled_out(plane: ControlPlane, key: str) -> bool:
    deployment = plane.stored_object("Deployment", key)
    progress = deployment and condition(deployment.status.conditions, "Progressing")
    return progress is not None and progress.reason == NEW_RS_AVAILABLE_REASON


def _trimmed_store(plane: ControlPlane) -> Store:
    """Return the store with only the history that some API server has yet to receive."""
    caches = [server.cache for server in plane.servers.values()]
    oldest_revision = min((cache.revision for cache in caches if cache is not None), default=0)
    store = plane.store
    if oldest_revision >= store.revision:
        return evolve(store, history=type(store.history)(), compact_revision=0)
    return evolve(store, history=type(store.history)(store.events_after(oldest_revision)))


def _trimmed_api_servers(plane: ControlPlane) -> Any:
    """Return the API servers with their windows reduced to events that a watcher has not received.

    Whether a watcher has fallen out of its window is recorded with the watcher.
    """
    servers = {}
    for name, server in plane.servers.items():
        cache = server.cache
        # The ID of an etcd call does not matter, only whether one is pending.
        handling = {
            request_id: evolve(each, call="w" if each.call else "")
            for request_id, each in server.handling.items()
        }
        server = evolve(server, handling=FrozenMap(handling), listing="l" if server.listing else "")
        if cache is not None:
            pending: dict[str, tuple[WatchCacheEvent, ...]] = {}
            for stream, informers in plane.informers.items():
                for process, informer in informers.items():
                    is_served = plane.connections[process] == name
                    if not is_served or plane.next_change(process, stream) is None:
                        continue
                    changes = cache.pending(stream, informer.position)
                    pending[stream] = max(pending.get(stream, ()), changes, key=len)
            windows = FrozenMap(
                {stream: EventWindow(changes) for stream, changes in pending.items()}
            )
            server = evolve(server, cache=evolve(cache, since=0, windows=windows))
        servers[name] = server
    return FrozenMap(servers)


def _normalized_informers(plane: ControlPlane) -> Any:
    """Return the informers, with each caught-up one moved to its API server's resourceVersion."""
    return FrozenMap(
        {
            stream: FrozenMap(
                {
                    name: Informer(
                        each.objects, plane.synced(name, stream), plane.is_watching(name, stream)
                    )
                    for name, each in informers.items()
                }
            )
            for stream, informers in plane.informers.items()
        }
    )


def behave_identically(one: ControlPlane, two: ControlPlane) -> bool:
    """Return whether two states with the same form are certain to behave identically.

    ``one`` must be a predecessor of ``two`` in the same run.
    """
    return one.mint == two.mint


def _nonzero_offset_normalizer(base: int) -> Normalizer:
    """Return a normalizer that counts from ``base``, but keeps 0 distinct.

    The value 0 also means unknown.
    """
    to_offsets = offset_normalizer(base, zero_is_none=False)

    def normalize(values: Sequence[Any]) -> Mapping[Any, Hashable]:
        offsets = to_offsets(values)
        return {value: offsets[value] if value else ("none", offsets[value]) for value in values}

    return normalize


def _text_normalizer(mint: IdGenerator) -> Normalizer:
    """Return a normalizer for UIDs, generated names and pod IPs.

    A pod IP is recognized by its value, because untyped fields such as ``podIPs`` repeat it.
    """
    rank_ids = generated_id_normalizer(mint)

    def normalize(texts: Sequence[Any]) -> Mapping[Any, Hashable]:
        addresses = enumerate(filter(_GENERATED_POD_IP.fullmatch, texts))
        return {**rank_ids(texts), **{text: ("pod IP", number) for number, text in addresses}}

    return normalize


def generated_id_normalizer(mint: IdGenerator) -> Normalizer:
    """Return a normalizer for strings that replaces UIDs and generated names by their rank.

    ``mint`` is the generator that issued them, and gives the name prefixes.
    """
    prefixes = "|".join(sorted(map(re.escape, ("uid-", *mint.names)), key=len, reverse=True))
    # A prefix and its counter, delimited by slashes, spaces or the ends of the string.
    serial = re.compile(rf"(?<![^/ ])({prefixes})(\d+)(?![^/ ])")

    def normalize(texts: Sequence[Any]) -> Mapping[Any, Hashable]:
        serials = {text: serial.findall(text) for text in texts}
        prefix_by_name = {
            prefix + number: prefix for found in serials.values() for prefix, number in found
        }
        names_by_prefix = group_by(sorted(prefix_by_name), prefix_by_name.__getitem__)
        ranked_names = {
            name: f"{prefix}#{rank}"
            for prefix, names in names_by_prefix.items()
            for rank, name in enumerate(names, 1)
        }
        return {
            text: serial.sub(lambda found: ranked_names[found[0]], text) if found else text
            for text, found in serials.items()
        }

    return normalize
