"""Watch actions and their rules: open, fill the stream, request progress, receive."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from wavetank.model.etcd.client_actions import OfClient
from wavetank.model.etcd.cluster import EtcdState, EtcdTransition
from wavetank.model.etcd.server import Server
from wavetank.model.etcd.watch import ProgressNotification, Watch, fill_stream, notify_progress
from wavetank.model.evolve import evolve
from wavetank.model.interface import Rule, Transition
from wavetank.model.semantic_types import MemberId
from wavetank.model.values import frozen

WATCH_START_OFFSETS = (0, 1)
"""Start offsets of a watch: 0 resumes from the client's position, 1 starts after the next write."""


@frozen
class OpenWatch(OfClient):
    """A client opens a watch on a server, resuming after the last revision that it has seen.

    It resumes from that revision even if the prefix has changed.

    - ``server``: the server's member id.
    - ``prefix``: the key prefix to watch.
    - ``watch``: the client's id for the watch.
    - ``ahead``: if not 0, the watch starts this many revisions after the server's current one.
    - ``without``: the event type to filter out, or "".
    """

    server: MemberId
    prefix: str = ""
    watch: str = "w1"
    ahead: int = 0
    without: str = ""

    def sentence(self) -> str:
        keys = f"for prefix {self.prefix} " if self.prefix else ""
        noun = "revision" if self.ahead == 1 else "revisions"
        options = f", starting {self.ahead} {noun} ahead" if self.ahead else ""
        options += f", without {self.without} events" if self.without else ""
        return f"{self.client} opens a watch {keys}on server {self.server}{options}"


@frozen
class OfWatch(OfClient):
    """An action on one of a client's watches.

    ``watch``: the client's id for the watch.
    """

    watch: str = "w1"


@frozen
class FillStream(OfWatch):
    """The server puts new events on a watch's stream, up to the stream's capacity."""

    def sentence(self) -> str:
        return f"the server queues events on the watch stream of {self.client}"


@frozen
class AskProgress(OfWatch):
    """A client requests a progress notification on its watch."""

    def sentence(self) -> str:
        return f"{self.client} requests a progress notification"


@frozen
class ReceiveWatch(OfWatch):
    """A client receives the next response on its watch."""

    def sentence(self) -> str:
        return f"{self.client} receives the next watch response"


def _why_not_open_watch(state: EtcdState, action: OpenWatch) -> str | None:
    if state.watched >= state.config.watches:
        return f"the run has reached its limit (watches={state.config.watches})"
    if state.server(action.server) is None:
        return f"server {action.server} is down"
    return None


def open_watch(state: EtcdState, action: OpenWatch) -> EtcdTransition:
    subscription = state.clients[action.client].watches.get(action.watch)
    after = 1 if subscription is None else subscription.seen
    if action.ahead:
        server = state.running_server(action.server)
        after = max(after, server.store.revision + action.ahead)
    filters = (action.without,) if action.without else ()
    return state.open_watch(
        action.client, action.watch, action.prefix, after, action.server, *filters
    )


def _open_watch_guard(
    guard: Callable[[EtcdState, Server, Watch], str | None],
) -> Callable[[EtcdState, OfWatch], str | None]:
    """Return a guard that requires the action's watch to be open, and passes it on."""

    def why_not(state: EtcdState, action: OfWatch) -> str | None:
        found = state.watch_of(action.client, action.watch)
        return f"{action.client} has no watch" if found is None else guard(state, *found)

    return why_not


@_open_watch_guard
def why_not_fill_stream(state: EtcdState, server: Server, watch: Watch) -> str | None:
    """Return why nothing can be put on a watch's stream, or None if something can."""
    if watch.is_cancelled:
        return "the watch is cancelled"
    if len(watch.stream) >= state.config.stream_capacity:
        return "the watch stream is full"
    return None if watch.sent < server.store.revision else "the watch is up to date"


def fill_watch_stream(state: EtcdState, action: FillStream) -> EtcdTransition:
    server, watch = state.active_watch(action.client, action.watch)
    free_slots = state.config.stream_capacity - len(watch.stream)
    filled = fill_stream(watch, server.store, free_slots)
    return Transition(state.with_watch(server, action.client, action.watch, filled))


@_open_watch_guard
def _why_not_request_progress(state: EtcdState, server: Server, watch: Watch) -> str | None:
    if server.store.revision == 1:
        return "nothing has been written yet"
    if watch.is_cancelled:
        return "the watch is cancelled"
    if notify_progress(watch, server.store.revision) is None:
        return "the watch and its server are not at the same revision"
    if watch.stream and isinstance(watch.stream[-1], ProgressNotification):
        return "a progress notification is already queued"
    return None


def request_watch_progress(state: EtcdState, action: AskProgress) -> EtcdTransition:
    server, watch = state.active_watch(action.client, action.watch)
    notification = notify_progress(watch, server.store.revision)
    assert notification is not None
    watch = evolve(watch, stream=(*watch.stream, notification))
    return Transition(state.with_watch(server, action.client, action.watch, watch))


@_open_watch_guard
def _why_not_receive(state: EtcdState, server: Server, watch: Watch) -> str | None:
    return None if watch.stream else "the watch stream is empty"


def receive_watch_response(state: EtcdState, action: ReceiveWatch) -> EtcdTransition:
    """Deliver the oldest response on the stream to the client, which records its position.

    A client whose watch is cancelled is assumed to read the current state, and can resume from the
    compaction revision.
    """
    return state.receive(action.client, action.watch)


def _watch_domains(state: EtcdState) -> tuple[Sequence[str], ...]:
    return (tuple(state.clients), state.config.watch_ids)


def _open_watch_domains(state: EtcdState) -> tuple[Sequence[object], ...]:
    prefixes = ("", *state.config.keys)
    return (
        tuple(state.clients),
        state.group.ids,
        prefixes,
        state.config.watch_ids,
        WATCH_START_OFFSETS,
        ("", *state.config.filters),
    )


FILL_STREAM_RULE: Rule[EtcdState] = Rule(
    FillStream, fill_watch_stream, _watch_domains, why_not_fill_stream, weight=4
)
"""The rule for a server's background work on its watches."""

PROGRESS_RULE: Rule[EtcdState] = Rule(
    AskProgress, request_watch_progress, _watch_domains, _why_not_request_progress, weight=1
)
"""The rule for a client's progress requests."""

WATCH_RULES: tuple[Rule[EtcdState], ...] = (
    Rule(
        OpenWatch,
        open_watch,
        _open_watch_domains,
        _why_not_open_watch,
        weight=2,
        candidates=lambda state: None if state.watched < state.config.watches else (),
    ),
    FILL_STREAM_RULE,
    Rule(ReceiveWatch, receive_watch_response, _watch_domains, _why_not_receive, weight=6),
    PROGRESS_RULE,
)
"""All watch rules. The number of watches opened per run is bounded."""
