"""API server actions: following etcd, crashing, restarting, and clients reconnecting.

Each action's class, guard and step function are defined here. API servers are named as in
``ControlPlane.servers``. A process's informers cannot know of changes that its API server has not
received from etcd. Code for a replicated etcd is imported only when needed, because Raft is slow to
import.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Sequence
from functools import lru_cache

from wavetank.model.apiserver.api_server import ApiServer, follow, start_api_server
from wavetank.model.client.process import changed
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import Cast
from wavetank.model.cluster.informers import disconnect
from wavetank.model.cluster.request_handling import GONE, with_handling
from wavetank.model.evolve import evolve
from wavetank.model.faults import fault_rule
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.semantic_types import ProcessName
from wavetank.model.values import frozen

Moved = Transition[ControlPlane]
Domains = tuple[Sequence[object], ...]

KEPT_HISTORY = 64
"""Number of events that etcd keeps before it may be compacted. A real API server uses a timer."""


@frozen
class OfApiServer(Action):
    """An action on one API server.

    ``server``: the API server's name.
    """

    server: str


@frozen
class ServerReceives(OfApiServer):
    """An API server receives etcd's next event."""

    def sentence(self) -> str:
        return f"API server {self.server} receives its next watch event from etcd"


@frozen
class CrashServer(OfApiServer):
    """An API server crashes: its cache is lost and all of its watches are closed."""

    def sentence(self) -> str:
        return f"API server {self.server} crashes"


@frozen
class RestartServer(OfApiServer):
    """An API server that is down restarts and lists all objects from etcd.

    If an earlier list is still pending, the server abandons it and lists again.
    """

    def sentence(self) -> str:
        return f"API server {self.server} restarts"


@frozen
class Reconnect(Action):
    """A process switches to another API server, which may be further behind. Its watches close.

    ``process``: the process's name. ``server``: the name of the new API server.
    """

    process: ProcessName
    server: str

    def sentence(self) -> str:
        return f"{self.process} switches to API server {self.server}"


@frozen
class Compact(Action):
    """The API server compacts etcd's history up to the current revision."""

    def sentence(self) -> str:
        return "etcd's history is compacted"


def _servers(plane: ControlPlane) -> Domains:
    return (tuple(plane.servers),)


def _why_not_receive(plane: ControlPlane, action: ServerReceives) -> str | None:
    if plane.servers[action.server].cache is None:
        return "the API server is down"
    if action.server in plane.stalled:
        return "the API server's etcd watch is stalled"
    return (
        None
        if can_receive(plane, action.server)
        else "etcd has no pending events for the API server"
    )


def can_receive(plane: ControlPlane, server: str) -> bool:
    """Return whether the API server is up, is not stalled, and has an etcd event to receive."""
    if server in plane.stalled:
        return False
    if plane.etcd is None:
        return plane.is_behind(server)
    from wavetank.model.cluster.replicated_etcd import WATCH

    is_up = plane.servers[server].cache is not None
    return is_up and plane.etcd.next_response(server, WATCH) is not None


def _receives(plane: ControlPlane, action: ServerReceives) -> Moved:
    if plane.etcd is not None:
        from wavetank.model.cluster.replicated_etcd import receive_events

        return receive_events(plane, action.server)
    server = plane.servers[action.server]
    return Transition(plane.with_api_server(follow(server, plane.store, plane.config.watch_window)))


_receiving = lru_cache(64)(ServerReceives)


def follow_etcd(plane: ControlPlane, server: str) -> Generator[Action, ControlPlane, ControlPlane]:
    """Yield the actions with which an API server receives all pending events from etcd."""
    while True:
        filling = None if plane.etcd is None else _filling(plane, server)
        if filling is not None:
            plane = yield filling
        elif can_receive(plane, server):
            plane = yield _receiving(server)
        else:
            return plane


def _filling(plane: ControlPlane, server: str) -> Action | None:
    """Return the action that fills the API server's etcd watch stream, or None if none applies."""
    from wavetank.model.cluster.replicated_etcd import WATCH
    from wavetank.model.etcd.watch_actions import FillStream, cannot_fill

    assert plane.etcd is not None
    action = FillStream(server, WATCH)
    return action if cannot_fill(plane.etcd, action) is None else None


def may_follow(plane: ControlPlane, server: str) -> bool:
    """Return whether :func:`follow_etcd` has any action to yield."""
    if plane.etcd is not None and _filling(plane, server) is not None:
        return plane.servers[server].cache is not None
    return can_receive(plane, server)


def connected_to(plane: ControlPlane, server: str) -> Iterator[ProcessName]:
    """Yield the processes connected to the API server, in order of creation."""
    return (name for name in plane.names if plane.connections[name] == server)


def _close_watches(cast: Cast, plane: ControlPlane, process: ProcessName) -> ControlPlane:
    for stream in plane.watched_by(cast[process]):
        plane = disconnect(plane, process, stream, forget=False)
    return plane


def _crash(cast: Cast, plane: ControlPlane, action: CrashServer) -> Moved:
    before = plane.servers[action.server]
    dropped, server = before.handling, ApiServer(action.server, member=before.member)
    for name in connected_to(plane, action.server):
        plane = _close_watches(cast, plane, name)
    processes = plane.processes
    for name, number in dropped:
        if number not in processes[name].running:
            continue  # the program has ended, so no response is needed
        notified = changed(processes[name], number, sent=True, answer=GONE)
        processes = processes.set(name, notified)
    plane = evolve(plane.with_api_server(server), processes=processes)
    if plane.etcd is None:
        return Transition(plane)
    from wavetank.model.cluster.replicated_etcd import WATCH, hang_up

    return hang_up(evolve(plane, etcd=plane.etcd.close_watch(action.server, WATCH)))


def _restart(plane: ControlPlane, action: RestartServer) -> Moved:
    server = plane.servers[action.server]
    if plane.etcd is not None:
        from wavetank.model.cluster.replicated_etcd import begin_list

        if server.listing not in plane.etcd.client(server.name).calls:
            return begin_list(plane, action.server)
        given_up = plane.etcd.give_up(server.name, server.listing)  # it may never get a response
        listing = begin_list(evolve(plane, etcd=given_up.world), action.server)
        return Transition(listing.world, given_up.observed + listing.observed)
    return Transition(plane.with_api_server(start_api_server(server, plane.store)))


def _why_not_restart(plane: ControlPlane, action: RestartServer) -> str | None:
    server = plane.servers[action.server]
    if server.cache is not None:
        return "the API server is already running"
    if plane.etcd is None:
        return None
    down = plane.etcd.server(server.member) is None
    return "the API server's etcd member is down" if down else None


def _reconnect(cast: Cast, plane: ControlPlane, action: Reconnect) -> Moved:
    """Move a process to another API server, dropping the handlers of its requests.

    A request that is between two of its writes fails, as it does when the server crashes.
    """
    plane = _close_watches(cast, plane, action.process)
    for name, number in plane.server_of(action.process).handling:
        if name == action.process:
            plane = with_handling(plane, name, number, None)
            if number in plane.processes[name].running:
                failed = changed(plane.processes[name], number, sent=True, answer=GONE)
                plane = evolve(plane, processes=plane.processes.set(name, failed))
    connections = plane.connections.set(action.process, action.server)
    return Transition(evolve(plane, connections=connections))


def _why_not_reconnect(plane: ControlPlane, action: Reconnect) -> str | None:
    if plane.connections[action.process] == action.server:
        return "the process is already connected to that API server"
    if plane.servers[action.server].cache is None:
        return "that API server is down"
    waits = any(each.sent for each in plane.processes[action.process].running.values())
    return "the process is waiting for a response" if waits else None


def _why_not_compact(plane: ControlPlane, action: Compact) -> str | None:
    if plane.etcd is not None:
        return "a replicated etcd is compacted through its log"
    enough = len(plane.store.history) > KEPT_HISTORY
    return None if enough else "etcd's history is too short to compact"


def _compact(plane: ControlPlane, action: Compact) -> Moved:
    return Transition(evolve(plane, store=plane.store.compact(plane.store.revision)))


def server_rules(cast: Cast) -> tuple[Rule[ControlPlane], ...]:
    """Return the rules for the API servers."""
    return (
        Rule(
            ServerReceives,
            _receives,
            _servers,
            _why_not_receive,
            weight=12,
        ),
        Rule(
            RestartServer,
            _restart,
            _servers,
            _why_not_restart,
            weight=2,
        ),
        Rule(Compact, _compact, why_not=_why_not_compact, weight=1),
        fault_rule(
            "crash api server",
            CrashServer,
            lambda plane, action: _crash(cast, plane, action),
            _servers,
            lambda plane, action: (
                "the API server is down" if plane.servers[action.server].cache is None else None
            ),
        ),
        fault_rule(
            "reconnect",
            Reconnect,
            lambda plane, action: _reconnect(cast, plane, action),
            lambda plane: (plane.names, tuple(plane.servers)),
            _why_not_reconnect,
        ),
    )
