"""How watches move, as actions with their rules: open, fill, ask for progress, receive."""

from __future__ import annotations

from collections.abc import Sequence

from attrs import frozen

from wavetank.model.etcd.client_actions import OfClient
from wavetank.model.etcd.cluster import EtcdWorld
from wavetank.model.etcd.watch import Progress, fill_stream, notify_progress
from wavetank.model.evolve import evolve
from wavetank.model.sorts import MemberId
from wavetank.model.world import Rule, Transition

Moved = Transition[EtcdWorld]
AHEAD = (0, 1)
"""Where a watch begins: where its client has seen all, or after the next write."""


@frozen
class OpenWatch(OfClient):
    """A client opens its watch ``watch`` of ``prefix`` on a server, from where it has seen all.

    For another prefix than before it begins after the last change that it has seen.

    ``server``: its member's id. ``ahead``: where it is not 0, the watch begins so many revisions
    after the one that the server is at, which are still to come. ``without``: the kind of
    event that it does not want; "" for none.
    """

    server: MemberId
    prefix: str = ""
    watch: str = "w1"
    ahead: int = 0
    without: str = ""

    def sentence(self) -> str:
        keys = f"of {self.prefix} " if self.prefix else ""
        begins = f", {self.ahead} revisions ahead" if self.ahead else ""
        begins += f", without {self.without}s" if self.without else ""
        return f"{self.client} opens a watch {keys}on server {self.server}{begins}"


@frozen
class OfWatch(OfClient):
    """An action of one watch, named by its client's id of it.

    ``watch``: that id.
    """

    watch: str = "w1"


@frozen
class FillStream(OfWatch):
    """The server of a client's watch puts new events on its stream, as many as there is room."""

    def sentence(self) -> str:
        return f"the events for {self.client} are put on its stream"


@frozen
class AskProgress(OfWatch):
    """A client asks for a progress notification on its watch."""

    def sentence(self) -> str:
        return f"{self.client} asks for a progress notification"


@frozen
class ReceiveWatch(OfWatch):
    """A client receives the next response on its watch."""

    def sentence(self) -> str:
        return f"{self.client} receives the next watch response"


def _cannot_watch(world: EtcdWorld, action: OpenWatch) -> str | None:
    if world.watched >= world.config.watches:
        return f"the run is bounded to {world.config.watches} watches"
    if world.server(action.server) is None:
        return f"server {action.server} is down"
    return None


def open_watch(world: EtcdWorld, action: OpenWatch) -> Moved:
    known = world.clients[action.client].watches.get(action.watch)
    after = 1 if known is None else known.seen
    if action.ahead:
        server = world.server(action.server)
        assert server is not None
        after = max(after, server.store.revision + action.ahead)
    filters = (action.without,) if action.without else ()
    return world.open_watch(
        action.client, action.watch, action.prefix, after, action.server, *filters
    )


def cannot_fill(world: EtcdWorld, action: FillStream) -> str | None:
    """Why nothing can be put on the stream of a watch; None when something can."""
    found = world.watch_of(action.client, action.watch)
    if found is None:
        return f"{action.client} has no watch"
    server, watch = found
    if watch.is_cancelled:
        return "the watch is cancelled"
    if len(watch.stream) >= world.config.stream_capacity:
        return "the stream is full"
    return None if watch.sent < server.store.revision else "the watch has everything"


def fill(world: EtcdWorld, action: FillStream) -> Moved:
    found = world.watch_of(action.client, action.watch)
    assert found is not None
    server, watch = found
    room = world.config.stream_capacity - len(watch.stream)
    filled = fill_stream(watch, server.store, room)
    return Transition(world.with_watch(server, action.client, action.watch, filled))


def _cannot_ask_progress(world: EtcdWorld, action: AskProgress) -> str | None:
    found = world.watch_of(action.client, action.watch)
    if found is None:
        return f"{action.client} has no watch"
    server, watch = found
    if server.store.revision == 1:
        return "nothing was written yet"
    if watch.is_cancelled:
        return "the watch is cancelled"
    if notify_progress(watch, server.store.revision) is None:
        return "the watch and its server are not at the same revision"
    if watch.stream and isinstance(watch.stream[-1], Progress):
        return "a progress notification is on its way"
    return None


def ask_progress(world: EtcdWorld, action: AskProgress) -> Moved:
    found = world.watch_of(action.client, action.watch)
    assert found is not None
    server, watch = found
    notice = notify_progress(watch, server.store.revision)
    assert notice is not None
    watch = evolve(watch, stream=(*watch.stream, notice))
    return Transition(world.with_watch(server, action.client, action.watch, watch))


def _cannot_receive(world: EtcdWorld, action: ReceiveWatch) -> str | None:
    if not world.is_open(action.client, action.watch):
        return f"{action.client} has no watch"
    there = world.next_response(action.client, action.watch) is not None
    return None if there else "the stream is empty"


def receive(world: EtcdWorld, action: ReceiveWatch) -> Moved:
    """The oldest response on the stream reaches the client, which notes how far it has seen.

    One whose watch is cancelled reads what there is, and can go on from the compaction.
    """
    return world.receive(action.client, action.watch)


def _watches(world: EtcdWorld) -> tuple[Sequence[str], ...]:
    return (tuple(world.clients), world.config.watch_ids)


def _opening(world: EtcdWorld) -> tuple[Sequence[object], ...]:
    prefixes = ("", *world.config.keys)
    return (
        tuple(world.clients),
        world.group.ids,
        prefixes,
        world.config.watch_ids,
        AHEAD,
        ("", *world.config.filters),
    )


FILL_RULE: Rule[EtcdWorld] = Rule(FillStream, fill, _watches, cannot_fill, weight=4)
"""What a server does by itself for its watches."""

PROGRESS_RULE: Rule[EtcdWorld] = Rule(
    AskProgress, ask_progress, _watches, _cannot_ask_progress, weight=1
)
"""A client wants to know how far its watch is."""

WATCH_RULES: tuple[Rule[EtcdWorld], ...] = (
    Rule(
        OpenWatch,
        open_watch,
        _opening,
        _cannot_watch,
        weight=2,
        candidates=lambda world: None if world.watched < world.config.watches else (),
    ),
    FILL_RULE,
    Rule(ReceiveWatch, receive, _watches, _cannot_receive, weight=6),
    PROGRESS_RULE,
)
"""What happens to watches; a run opens a bounded number of them."""
