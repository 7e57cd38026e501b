"""API servers backed by a replicated etcd, with asynchronous requests, responses and events.

This module only routes; etcd executes the requests. An API server is one etcd client, connected to
one member. Each storage request of a handler is a separate call, and its response resumes the
handler. One watch on all objects feeds the API server's cache.

``ControlPlane.store`` is the *ground truth*: the store of whichever etcd server has applied the
most. Writes are observed as it advances. A request that times out may take effect, now or later, or
never.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.apiserver.api_server import ApiServer, Handling
from wavetank.model.apiserver.atomic_runner import Handled, ask_itself
from wavetank.model.apiserver.requests import Response
from wavetank.model.apiserver.watch_cache import fill, receive
from wavetank.model.client.process import changed
from wavetank.model.cluster.cluster import ControlPlane, Sent
from wavetank.model.cluster.commit import moved_on
from wavetank.model.cluster.observed import GIVEN_UP
from wavetank.model.cluster.processes import with_process
from wavetank.model.etcd.cluster import EtcdWorld
from wavetank.model.etcd.observed import Executed
from wavetank.model.etcd.requests import Range, RangeReply, Refused, Reply, Txn, prefixed
from wavetank.model.etcd.watch import Cancelled, Progress
from wavetank.model.evolve import evolve
from wavetank.model.interface import Observation, Transition
from wavetank.model.program import Finished, Waiting, resume
from wavetank.model.semantic_types import MemberId, ProcessName

Moved = Transition[ControlPlane]
Seen = tuple[Observation, ...]

WATCH = "objects"
"""The id of an API server's watch on etcd."""

PREFIX = "/registry/"
"""The key prefix that an API server watches, which covers all objects."""

TIMED_OUT = Response(504, "Timeout", "etcdserver: request timed out")
"""The response to a client when its API server times out waiting for etcd."""


def connect_all(plane: ControlPlane, etcd: EtcdWorld) -> ControlPlane:
    """Connect the API servers round-robin to etcd's members, each watching from its revision."""
    servers = plane.servers
    for number, server in enumerate(servers.values()):
        assert server.cache is not None
        member = etcd.group.ids[number % len(etcd.group.ids)]
        etcd = etcd.open_watch(server.name, WATCH, PREFIX, server.cache.revision, member).world
        servers = servers.set(server.name, evolve(server, member=member))
    return evolve(plane, servers=servers, etcd=etcd)


def etcd_of(plane: ControlPlane) -> EtcdWorld:
    """Return the control plane's replicated etcd, which must exist."""
    assert plane.etcd is not None
    return plane.etcd


def ask_etcd(plane: ControlPlane, process: ProcessName, number: int, handled: Handled) -> Moved:
    """Run a handler until it needs etcd, and send that request; or run it to its response.

    A response is left in flight to the waiting program.
    """
    server = plane.server_of(process)
    assert server.cache is not None
    handled = ask_itself(handled, server.cache)
    while isinstance(handled.running, Waiting):
        etcd_request = handled.running.asked
        if not isinstance(etcd_request, Range) or not etcd_request.revision:
            break
        _, past = plane.store.do(etcd_request)  # history is identical on every member
        handled = ask_itself(Handled(resume(handled.running, past), handled.mint), server.cache)
    running, handler_key = handled.running, (process, number)
    if handled.mint is not plane.mint:
        plane = evolve(plane, mint=handled.mint)
    if isinstance(running, Finished):
        done = evolve(server, handling=server.handling.discard(handler_key))
        return Transition(_answered(plane.with_api_server(done), process, number, running.result))
    program = plane.processes[process].running.get(number)
    request = server.handling[handler_key].request if program is None else program.request
    etcd_request = running.asked
    assert isinstance(etcd_request, Range | Txn)
    call = f"w{etcd_of(plane).asked + 1}"
    handling = Handling(request, running, call)
    plane = plane.with_api_server(
        evolve(server, handling=server.handling.set(handler_key, handling))
    )
    if program is not None:
        plane = with_process(plane, changed(plane.processes[process], number, sent=True))
    if isinstance(etcd_request, Txn):
        plane = evolve(plane, sent=plane.sent.set(call, Sent(process, request)))
    return etcd_moved(plane, etcd_of(plane).call(server.name, call, etcd_request, server.member))


def _answered(
    plane: ControlPlane, process: ProcessName, number: int, response: Response
) -> ControlPlane:
    """Put a response in flight to its program, or drop it if the program crashed or gave up."""
    current = plane.processes[process]
    if number not in current.running:
        return plane
    return with_process(plane, changed(current, number, sent=True, answer=response))


def etcd_moved(plane: ControlPlane, moved: Transition[EtcdWorld]) -> Moved:
    """Handle a step of etcd: advance the ground truth and deliver responses to the API servers."""
    plane, seen = _truth(evolve(plane, etcd=moved.world), moved.observed)
    seen = moved.observed + seen
    for name in plane.servers:
        server = plane.servers[name]
        if server.handling and etcd_of(plane).group.members[server.member].memory is None:
            plane = _disconnected(plane, server)
        while answers := etcd_of(plane).client(name).answers:
            call = next(iter(answers))
            etcd, reply = etcd_of(plane).take_answer(name, call)
            heard = _heard(evolve(plane, etcd=etcd), name, call, reply)
            plane, seen = heard.world, seen + heard.observed
    return hang_up(plane, seen)


def _truth(plane: ControlPlane, observed: Iterable[Observation]) -> tuple[ControlPlane, Seen]:
    """Advance the ground truth by each entry that an etcd server has applied for the first time."""
    seen: Seen = ()
    for each in observed:
        if isinstance(each, Executed) and each.index > plane.applied:
            sent = plane.sent.get(each.request.id)
            plane = evolve(plane, applied=each.index)
            if sent is None:
                plane = evolve(plane, store=each.store)
                continue
            by = sent.process if _waits(plane, each.request.id) else sent.process + GIVEN_UP
            plane, written = moved_on(plane, each.store, by, sent.request)
            plane = evolve(plane, sent=plane.sent.discard(each.request.id))
            seen += written
    return plane, seen


def _waits(plane: ControlPlane, call: str) -> bool:
    """Return whether a handler is waiting for this call and a program is waiting for the
    handler.
    """
    return any(
        handling.call == call and number >= 0
        for server in plane.servers.values()
        for (_, number), handling in server.handling.items()
    )


def _heard(plane: ControlPlane, name: str, call: str, reply: Reply) -> Moved:
    """Handle a response from etcd at an API server."""
    server = plane.servers[name]
    if call == server.listing and isinstance(reply, RangeReply):
        return Transition(_listed(plane, server, reply))
    for (process, number), handling in server.handling.items():
        if handling.call == call:
            # rejected by a learner, or because of an alarm
            if isinstance(reply, Refused) and not reply.revision:
                return time_out(plane, process, number, Response(500, "InternalError", reply.error))
            handled = Handled(resume(handling.waiting, reply), plane.mint)
            return ask_etcd(plane, process, number, handled)
    return Transition(plane)


def begin_list(plane: ControlPlane, name: str) -> Moved:
    """Make an API server with a missing or expired cache list all objects from etcd."""
    etcd = etcd_of(plane)
    server = evolve(plane.servers[name], listing=f"l{etcd.asked + 1}")
    request = Range(*prefixed(PREFIX))
    moved = etcd.call(name, server.listing, request, server.member)
    return etcd_moved(plane.with_api_server(server), moved)


def _listed(plane: ControlPlane, server: ApiServer, reply: RangeReply) -> ControlPlane:
    """Fill the cache from a list response, and open a watch from the list's revision."""
    etcd = etcd_of(plane)
    server = evolve(server, cache=fill(reply.revision, reply.kvs), listing="")
    if etcd.server(server.member) is not None:
        etcd = etcd.open_watch(server.name, WATCH, PREFIX, reply.revision, server.member).world
    return evolve(plane.with_api_server(server), etcd=etcd)


def receive_events(plane: ControlPlane, name: str) -> Moved:
    """Deliver the next response on an API server's etcd watch. A response must be available."""
    etcd, server = etcd_of(plane), plane.servers[name]
    cache = server.cache
    response = etcd.next_response(name, WATCH)
    assert cache is not None
    moved = etcd.receive(name, WATCH)
    plane = evolve(plane, etcd=moved.world)
    match response:
        case Cancelled():
            listing = begin_list(plane, name)
            return Transition(listing.world, moved.observed + listing.observed)
        case Progress(revision):
            cache = evolve(cache, revision=max(cache.revision, revision))
        case _:
            for event in response or ():
                cache = receive(cache, event, plane.config.watch_window)
    return Transition(plane.with_api_server(evolve(server, cache=cache)), moved.observed)


def time_out(
    plane: ControlPlane, process: ProcessName, number: int, told: Response = TIMED_OUT
) -> Moved:
    """Stop a handler's wait for etcd, and respond with ``told``, by default a timeout."""
    server = plane.server_of(process)
    server = evolve(server, handling=server.handling.discard((process, number)))
    return hang_up(_answered(plane.with_api_server(server), process, number, told), ())


def _disconnected(plane: ControlPlane, server: ApiServer) -> ControlPlane:
    """Time out all pending requests of an API server that has lost its etcd member."""
    for process, number in server.handling:
        plane = _answered(plane, process, number, TIMED_OUT)
    return plane.with_api_server(evolve(server, handling=type(server.handling)()))


def connect(plane: ControlPlane, name: str, member: MemberId) -> Moved:
    """Connect an API server to an etcd member. Its pending requests time out.

    The watch resumes from its position, so a lagging member sends nothing until it has passed the
    revision that the API server has seen.
    """
    server = evolve(plane.servers[name], member=member)
    if server.cache is not None:
        server = evolve(server, listing="")  # the watch could overtake the pending list
    plane = _disconnected(plane, server)
    seen: Seen = ()
    if server.cache is not None:
        opened = etcd_of(plane).open_watch(name, WATCH, PREFIX, server.cache.revision, member)
        plane, seen = evolve(plane, etcd=opened.world), opened.observed
    return hang_up(plane, seen)


def hang_up(plane: ControlPlane, seen: Seen = ()) -> Moved:
    """Give up the API servers' etcd calls that no handler or list is waiting for."""
    before = etcd = etcd_of(plane)
    for name, server in plane.servers.items():
        calls = etcd.client(name).calls
        if calls:
            wanted = {each.call for each in server.handling.values()}
            for call in calls:
                if call not in wanted and call != server.listing:
                    moved = etcd.give_up(name, call)
                    etcd, seen = moved.world, seen + moved.observed
    return Transition(plane if etcd is before else evolve(plane, etcd=etcd), seen)
