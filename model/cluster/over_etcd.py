"""API servers over a replicated etcd: what they ask travels, answers and events arrive.

Rules of this file: nothing is executed here. An API server is one client of etcd, connected to one
member: each ask of a handler is a call of its own, whose answer lets the handler go on; one watch
of all objects feeds its cache. ``ControlPlane.store`` is the *truth*: the store of the server of
etcd that has applied most so far, whoever that is, and what is seen of writes is told as it moves
on. An ask whose answer does not come in time may have taken effect, may yet, or never will.
"""

from __future__ import annotations

from collections.abc import Iterable

from wavetank.model.apiserver.api_server import ApiServer, Handling
from wavetank.model.apiserver.atomic import Handled, ask_itself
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
from wavetank.model.program import Finished, Waiting, resume
from wavetank.model.sorts import MemberId, ProcessName
from wavetank.model.world import Observation, Transition

Moved = Transition[ControlPlane]
Seen = tuple[Observation, ...]

WATCH = "objects"
"""How an API server calls its watch."""

PREFIX = "/registry/"
"""What it watches: all objects."""

TIMED_OUT = Response(504, "Timeout", "etcdserver: request timed out")
"""What a client is told when its API server has waited for etcd long enough."""


def connect_all(plane: ControlPlane, etcd: EtcdWorld) -> ControlPlane:
    """The plane over this etcd: the API servers go round its members, and watch from where they
    are."""
    servers = plane.servers
    for number, server in enumerate(servers.values()):
        assert server.cache is not None
        member = etcd.group.ids[number % len(etcd.group.ids)]
        etcd = etcd.open_watch(server.name, WATCH, PREFIX, server.cache.revision, member).world
        servers = servers.set(server.name, evolve(server, member=member))
    return evolve(plane, servers=servers, etcd=etcd)


def etcd_of(plane: ControlPlane) -> EtcdWorld:
    """The replicated etcd below the plane, which must be over one."""
    assert plane.etcd is not None
    return plane.etcd


def ask_etcd(plane: ControlPlane, process: ProcessName, number: int, handled: Handled) -> Moved:
    """The handler goes on to its next ask of etcd, which is sent, or to its response.

    A response is under way to the program that waits for it.
    """
    server = plane.server_of(process)
    assert server.cache is not None
    handled = ask_itself(handled, server.cache)
    while isinstance(handled.running, Waiting):
        asked = handled.running.asked
        if not isinstance(asked, Range) or not asked.revision:
            break
        _, past = plane.store.do(asked)  # the past is the same on every member
        handled = ask_itself(Handled(resume(handled.running, past), handled.mint), server.cache)
    running, whose = handled.running, (process, number)
    if handled.mint is not plane.mint:
        plane = evolve(plane, mint=handled.mint)
    if isinstance(running, Finished):
        done = evolve(server, handling=server.handling.discard(whose))
        return Transition(_answered(plane.with_api_server(done), process, number, running.result))
    waits = plane.processes[process].running.get(number)
    request = server.handling[whose].request if waits is None else waits.request
    asked = running.asked
    assert isinstance(asked, Range | Txn)
    call = f"w{etcd_of(plane).asked + 1}"
    handling = Handling(request, running, call)
    plane = plane.with_api_server(evolve(server, handling=server.handling.set(whose, handling)))
    if waits is not None:
        plane = with_process(plane, changed(plane.processes[process], number, sent=True))
    if isinstance(asked, Txn):
        plane = evolve(plane, sent=plane.sent.set(call, Sent(process, request)))
    return etcd_moved(plane, etcd_of(plane).call(server.name, call, asked, server.member))


def _answered(
    plane: ControlPlane, process: ProcessName, number: int, response: Response
) -> ControlPlane:
    """The response is under way to the program; lost if that has died or given up since."""
    there = plane.processes[process]
    if number not in there.running:
        return plane
    return with_process(plane, changed(there, number, sent=True, answer=response))


def etcd_moved(plane: ControlPlane, moved: Transition[EtcdWorld]) -> Moved:
    """Etcd has made a step: the truth moves on, and what has arrived reaches the API servers."""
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
    """What some server has applied that nobody had applied before it has taken effect."""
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
    """Whether a handler still waits for the answer to this call, and a program for that."""
    return any(
        handling.call == call and number >= 0
        for server in plane.servers.values()
        for (_, number), handling in server.handling.items()
    )


def _heard(plane: ControlPlane, name: str, call: str, reply: Reply) -> Moved:
    """An API server has an answer of etcd."""
    server = plane.servers[name]
    if call == server.listing and isinstance(reply, RangeReply):
        return Transition(_listed(plane, server, reply))
    for (process, number), handling in server.handling.items():
        if handling.call == call:
            if isinstance(reply, Refused) and not reply.revision:  # by a learner, under an alarm
                return time_out(plane, process, number, Response(500, "InternalError", reply.error))
            handled = Handled(resume(handling.waiting, reply), plane.mint)
            return ask_etcd(plane, process, number, handled)
    return Transition(plane)


def begin_list(plane: ControlPlane, name: str) -> Moved:
    """An API server that has no cache, or one that is too old, asks for all objects."""
    etcd = etcd_of(plane)
    server = evolve(plane.servers[name], listing=f"l{etcd.asked + 1}")
    asked = Range(*prefixed(PREFIX))
    moved = etcd.call(name, server.listing, asked, server.member)
    return etcd_moved(plane.with_api_server(server), moved)


def _listed(plane: ControlPlane, server: ApiServer, reply: RangeReply) -> ControlPlane:
    """The list has arrived: the cache begins with it, and a watch from there is opened."""
    etcd = etcd_of(plane)
    server = evolve(server, cache=fill(reply.revision, reply.kvs), listing="")
    if etcd.server(server.member) is not None:
        etcd = etcd.open_watch(server.name, WATCH, PREFIX, reply.revision, server.member).world
    return evolve(plane.with_api_server(server), etcd=etcd)


def receive_events(plane: ControlPlane, name: str) -> Moved:
    """An API server receives what is next on its watch of etcd, which must be there."""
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
    """The API server stops waiting for etcd, and answers that it has timed out, or ``told``."""
    server = plane.server_of(process)
    server = evolve(server, handling=server.handling.discard((process, number)))
    return hang_up(_answered(plane.with_api_server(server), process, number, told), ())


def _disconnected(plane: ControlPlane, server: ApiServer) -> ControlPlane:
    """The API server has lost its member: what waits for that times out."""
    for process, number in server.handling:
        plane = _answered(plane, process, number, TIMED_OUT)
    return plane.with_api_server(evolve(server, handling=type(server.handling)()))


def connect(plane: ControlPlane, name: str, member: MemberId) -> Moved:
    """An API server connects to this member of etcd; what it waited for times out.

    Its watch goes on from where it was: a member that is behind shows nothing until it has come
    further than the API server has seen.
    """
    server = evolve(plane.servers[name], member=member)
    if server.cache is not None:
        server = evolve(server, listing="")  # the watch may pass that list before it arrives
    plane = _disconnected(plane, server)
    seen: Seen = ()
    if server.cache is not None:
        opened = etcd_of(plane).open_watch(name, WATCH, PREFIX, server.cache.revision, member)
        plane, seen = evolve(plane, etcd=opened.world), opened.observed
    return hang_up(plane, seen)


def hang_up(plane: ControlPlane, seen: Seen = ()) -> Moved:
    """API servers no longer wait for the answers to what nobody works on any more."""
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
