"""Invariants of etcd watches: ordered, unique, atomic, reliable and bookmarkable.

Source: etcd documentation, "Watch API guarantees". Each guarantee is one invariant. All read one
ghost variable, which records what was written and what each client has received. The "resumable"
guarantee is part of each: a client opens its next watch at the revision up to which it has received
everything, and the checks continue from there.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from itertools import pairwise

from attrs import frozen

from wavetank.invariants.differences import describe_differences
from wavetank.invariants.etcd.consistency import initial_key_space, was_rejected_early
from wavetank.invariants.etcd.servers import etcd_liveness_rounds, servers_and_disks
from wavetank.invariants.etcd.specification import KeySpace, apply_with_changes, is_in_range
from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, history, sometimes
from wavetank.model.etcd.cluster import EtcdState
from wavetank.model.etcd.mvcc import Event
from wavetank.model.etcd.observed import (
    Executed,
    ProgressSeen,
    WatchCancelled,
    Watched,
    WatchOpened,
)
from wavetank.model.etcd.requests import Request
from wavetank.model.etcd.watch import has_lost_history
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Observation

WATCH_GUARANTEES_DOCS = "etcd Watch API guarantees"


@frozen
class WatchProgress:
    """The progress of one client's watch.

    - ``prefix``: the watched key prefix.
    - ``upto``: the revision up to which it has delivered everything.
    - ``last_batch``: the revision of the most recently delivered events.
    - ``filters``: the event types that it filters out.
    - ``range_end``: if not None, it watches the range from ``prefix`` to here.
    """

    prefix: str
    upto: int
    last_batch: int = 0
    filters: tuple[str, ...] = ()
    range_end: str | None = None

    def wanted(self, events: tuple[Event, ...]) -> tuple[Event, ...]:
        """Return the events that match the watch's keys and filters."""
        return tuple([e for e in events if self._has_key(e.key) and e.kind not in self.filters])

    def _has_key(self, key: str) -> bool:
        if self.range_end is None:
            return key.startswith(self.prefix)
        return is_in_range(key, self.prefix, self.range_end)


@frozen
class WatchHistory:
    """The history of all writes and the progress of all watches.

    - ``state``: the specification's state after the log entry ``index``. The expected events come
      from the specification, not from the model's store.
    - ``written``: the events of each revision.
    - ``watches``: the progress of each watch, by client and watch ID.
    """

    state: KeySpace
    index: int = 0
    written: FrozenMap[int, tuple[Event, ...]] = FrozenMap()
    watches: FrozenMap[tuple[str, str], WatchProgress] = FrozenMap()

    def missed(self, watch: WatchProgress, upto: int) -> tuple[int, ...]:
        """Return the revisions up to ``upto`` with events that the watch has yet to deliver."""
        return tuple(
            revision
            for revision, events in self.written.items_between(watch.upto + 1, upto + 1)
            if watch.wanted(events)
        )

    def after(self, seen: Observation) -> WatchHistory:
        """Return the history updated with the observation ``seen``."""
        if isinstance(seen, Executed):
            is_new = seen.index > self.index and not was_rejected_early(seen.result)
            return self.with_request(seen.index, seen.request.request) if is_new else self
        if isinstance(seen, WatchOpened):
            return self._with_progress(
                seen, WatchProgress(seen.prefix, seen.after, 0, seen.filters, seen.range_end)
            )
        if isinstance(seen, WatchCancelled):
            return evolve(self, watches=self.watches.discard((seen.client, seen.watch)))
        if isinstance(seen, Watched):
            watch = self.watches[seen.client, seen.watch]
            revision = seen.events[0].revision
            return self._with_progress(
                seen, evolve(watch, upto=max(watch.upto, revision), last_batch=revision)
            )
        if isinstance(seen, ProgressSeen):
            watch = self.watches[seen.client, seen.watch]
            return self._with_progress(seen, evolve(watch, upto=max(watch.upto, seen.revision)))
        return self

    def _with_progress(
        self, seen: WatchOpened | Watched | ProgressSeen, watch: WatchProgress
    ) -> WatchHistory:
        return evolve(self, watches=self.watches.set((seen.client, seen.watch), watch))

    def with_request(self, index: int, request: Request) -> WatchHistory:
        """Return the history after applying the request at this log index."""
        state, _, changes = apply_with_changes(self.state, request)
        revision = state.revision
        events = tuple([Event(kind, revision, kv, before) for kind, kv, before in changes])
        written = self.written.set(revision, events) if events else self.written
        return evolve(self, state=state, index=index, written=written)


@ghost(
    "watch",
    start=lambda state: WatchHistory(initial_key_space(state)),
    sees=(Executed, WatchOpened, WatchCancelled, Watched, ProgressSeen),
)
def watches(
    watch_log: WatchHistory, before: EtcdState, observation: Observation, after: EtcdState
) -> WatchHistory:
    """All events written so far, and the progress of each client's watch."""
    return watch_log.after(observation)


MonitorStep = Generator[str]
"""The return type of a history monitor without state: it only yields evidence."""


@history(
    "watch",
    source=f"{WATCH_GUARANTEES_DOCS}: ordered; etcd issues 15271, 20221",
    sees=(Watched,),
    ghosts=(watches,),
)
def etcd_watch_events_are_ordered(nothing: None, seen: Watched, had: WatchHistory) -> MonitorStep:
    """A watch delivers events in revision order, and none from before its start revision."""
    watch = had.watches[seen.client, seen.watch]
    revision = seen.events[0].revision
    if revision <= watch.upto and revision != watch.last_batch:
        yield (
            f"{seen.sentence()}, out of order: the watch had already advanced to revision "
            f"{watch.upto}"
        )


@history("watch", source=f"{WATCH_GUARANTEES_DOCS}: unique", sees=(Watched,), ghosts=(watches,))
def etcd_watch_events_are_unique(nothing: None, seen: Watched, had: WatchHistory) -> MonitorStep:
    """A watch never delivers an event twice."""
    if seen.events[0].revision == had.watches[seen.client, seen.watch].last_batch:
        yield (
            f"{seen.sentence()}, but the watch had already delivered revision "
            f"{seen.events[0].revision}"
        )
    elif _has_repeated_event(seen.events):
        yield f"{seen.sentence()}: the watch response contains the same key twice"


def _has_repeated_event(events: tuple[Event, ...]) -> bool:
    # A transaction puts a key at most once. Open-ended deletes may precede and follow that put.
    for key in {event.key for event in events}:
        kinds = [event.kind for event in events if event.key == key]
        if kinds.count("put") > 1 or any(one == other for one, other in pairwise(kinds)):
            return True
    return False


@history("watch", source=f"{WATCH_GUARANTEES_DOCS}: atomic", sees=(Watched,), ghosts=(watches,))
def etcd_watch_delivers_revisions_atomically(
    nothing: None, seen: Watched, had: WatchHistory
) -> MonitorStep:
    """A watch delivers exactly the matching events of a revision, unchanged and in one response."""
    written = had.written.get(seen.events[0].revision, ())
    expected = had.watches[seen.client, seen.watch].wanted(written)
    if seen.events != expected:
        expected_text = ", ".join(f"{e.kind} {e.key}@{e.revision}" for e in expected) or "none"
        actual_text = ", ".join(f"{e.kind} {e.key}@{e.revision}" for e in seen.events)
        # If both lists print alike, the message names the fields that differ.
        pairs = zip(seen.events, expected, strict=True) if actual_text == expected_text else ()
        details = "".join(f" ({e.key}: {describe_differences(d, e)})" for d, e in pairs if d != e)
        yield (
            f"{seen.sentence()}, but the matching events "
            f"of revision {seen.events[0].revision} "
            f"are: {expected_text}{details}"
        )


@history(
    "watch",
    source=f"{WATCH_GUARANTEES_DOCS}: reliable; etcd issues 17529, 18089, 19179",
    sees=(Watched, WatchCancelled),
    ghosts=(watches,),
)
def etcd_watch_skips_no_event(
    nothing: None, seen: Watched | WatchCancelled, had: WatchHistory
) -> MonitorStep:
    """A watch skips no event, and is cancelled only if events that it needs have been compacted."""
    watch = had.watches.get((seen.client, seen.watch))
    if watch is None:
        return
    if isinstance(seen, Watched):
        missed = had.missed(watch, seen.events[0].revision - 1)
        if missed:
            yield (f"{seen.sentence()}, but the watch skipped the events of revision {missed[0]}")
    elif seen.compact_revision <= watch.upto + 1:
        yield (
            f"{seen.sentence()}, but the watch had "
            f"reached revision {watch.upto} and needs no "
            "compacted event"
        )
    elif seen.compact_revision > had.state.compact_revision:
        yield (
            f"{seen.sentence()}, but the store's compact revision is only "
            f"{had.state.compact_revision}"
        )


@history(
    "watch",
    source=f"{WATCH_GUARANTEES_DOCS}: bookmarkable; etcd issue 15220",
    sees=(ProgressSeen,),
    ghosts=(watches,),
)
def etcd_watch_progress_follows_its_events(
    nothing: None, seen: ProgressSeen, had: WatchHistory
) -> MonitorStep:
    """A progress notification follows all events up to its revision and never moves backwards."""
    watch = had.watches[seen.client, seen.watch]
    missed = had.missed(watch, seen.revision)
    if missed:
        yield (
            f"{seen.sentence()}, but the watch has not delivered the events of revision {missed[0]}"
        )
    if seen.revision < watch.upto:
        yield f"{seen.sentence()}, but the watch is already at the later revision {watch.upto}"


@sometimes("watch", source="etcd API: a watch delivers events", when=servers_and_disks)
def etcd_watch_response_in_flight(state: EtcdState) -> bool:
    """A watch stream holds a response that the client has not yet received."""
    return any(watch.stream for _, server in state.servers() for watch in server.watches.values())


@sometimes(
    "watch",
    source="etcd API: compaction; a watch is cancelled with compact_revision",
    when=servers_and_disks,
)
def etcd_watch_behind_compaction(state: EtcdState) -> bool:
    """A watch is about to be cancelled because it lags behind a compaction."""
    return any(
        has_lost_history(watch.sent, server.store.compact_revision)
        for _, server in state.servers()
        if server.store.compact_revision
        for watch in server.watches.values()
    )


def _rounds_to_catch_up(state: EtcdState) -> int:
    """Return the number of recovery rounds within which every watch must catch up.

    Each round drains one full stream, and each request so far may have added a revision.
    """
    return etcd_liveness_rounds(state) + state.asked // state.config.stream_capacity


@eventually(
    "watch",
    source="etcd API: a watch delivers every event",
    within=_rounds_to_catch_up,
    ghosts=(watches,),
)
def etcd_watches_catch_up(state: EtcdState, had: WatchHistory) -> Iterator[str]:
    """Every watch on a running server eventually delivers all of that server's events."""
    for (client, watch_id), watch in had.watches.items():
        # The result starts with the server of the watch.
        found = state.watch_of(client, watch_id)
        if found and (missed := had.missed(watch, found[0].store.revision)):
            yield (
                f"watch {watch_id} of {client} has not delivered the events of revision {missed[0]}"
            )
