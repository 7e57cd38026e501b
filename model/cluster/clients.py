"""Actions of external clients: their API requests and the delivery of their watch events.

``wavetank serve`` connects real clients (kubectl, an operator) to a simulated cluster. Every
exchange between them and the API server is an action, so their session is a trace. They share one
process, ``clients``, which has no logic; its memory holds the open watches.

No driver generates these actions: their domains are empty, and only the clients decide what is
sent. With the atomic store a request is handled in one step. With a replicated etcd the response
arrives later, as for any other process.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import count
from typing import Any
from urllib.parse import quote

from attrs import field

from wavetank.model.api.rbac import User
from wavetank.model.apiserver.admission.config import Admission
from wavetank.model.apiserver.admission.recorded_replies import Recorded, WebhookReply
from wavetank.model.apiserver.atomic_runner import Handled, to_the_end
from wavetank.model.apiserver.effects import Part
from wavetank.model.apiserver.http import ON_BY_DEFAULT, HttpRequest, is_watch, serve, unauthorized
from wavetank.model.apiserver.release import RELEASES, Release
from wavetank.model.apiserver.rendering import HttpResponse, failure
from wavetank.model.apiserver.requests import Response
from wavetank.model.apiserver.watch_cache import WatchCache
from wavetank.model.apiserver.watching import Watch, WatchEvent, bookmark, next_events, open_watch
from wavetank.model.client.controller import Controller
from wavetank.model.client.effects import Look, Reconciled, Reconciling, Tell
from wavetank.model.client.process import Running
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import CLIENTS, ControlPlane
from wavetank.model.cluster.commit import moved_on
from wavetank.model.cluster.processes import with_process
from wavetank.model.cluster.request_handling import GONE
from wavetank.model.cluster.webhook_trials import tried
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Action, Observation, Rule, Transition
from wavetank.model.program import Program, begin, program
from wavetank.model.semantic_types import Revision
from wavetank.model.values import frozen

Moved = Transition[ControlPlane]


_SOON = {"retryAfterSeconds": 1}
FAULTS: Mapping[str, HttpResponse] = {
    "unavailable": failure(503, "the server is unable to handle the request now", None, _SOON),
    "throttled": failure(429, "too many requests, please try again later", None, _SOON),
    "conflict": failure(409, "the object has been modified; apply your changes to the latest one"),
    "expired": failure(410, "the resourceVersion is too old"),
    "lost": failure(504, "the request did not complete in time; it may have taken effect"),
}
"""The error response for each request fault. A ``lost`` request still takes effect."""

SLOW = "slow"
"""Fault name: the request succeeds, but its response is delayed."""


UNSTREAMED = "unstreamed"
"""Fault name: a proxy drops ``sendInitialEvents``, so no bookmark ends the initial events."""

_SHOWN_REPLIES = 4

TRIAL = "trial"
"""In place of a fault: the request has no effect, and only finds the next real webhook to call."""


@frozen
class Call(Action):
    """An external client sends a request to the API server.

    - ``client``: the client's name in the session.
    - ``method``, ``path``: the HTTP method, and the path including the query string.
    - ``accept``, ``content_type``: the values of those HTTP headers.
    - ``body``: the request body as text.
    - ``fault``: the fault to inject: a key of :data:`FAULTS`, :data:`SLOW`, :data:`UNSTREAMED`, or
      "" for none.
    - ``server``: the API server that receives it; "" for the one that clients are connected to.
    - ``user``: the user that RBAC authorizes the request for, or None for an administrator.
    - ``webhooks``: the responses of the real webhooks that it needs; None if they are simulated.
    """

    client: str
    method: str
    path: str
    accept: str = "application/json"
    content_type: str = "application/json"
    body: str = ""
    fault: str = ""
    server: str = ""
    user: User | None = None
    webhooks: tuple[WebhookReply, ...] | None = None

    def sentence(self) -> str:
        to = f" to {self.server}" if self.server else ""
        to += f" as {self.user.name}" if self.user else ""
        wrong = f" (injected fault: {self.fault})" if self.fault in FAULTS else ""
        late = " (response delayed)" if self.fault == SLOW else ""
        hooks = "".join(f"; {each.sentence()}" for each in (self.webhooks or ())[:_SHOWN_REPLIES])
        return f"{self.client} sends {self.method} {self.path}{to}{wrong}{late}{hooks}"

    @property
    def request(self) -> HttpRequest:
        """The request as the API server sees it. The field manager defaults to the client name."""
        path, _, query = self.path.partition("?")
        if self.fault == UNSTREAMED:
            dropped = ("sendInitialEvents=", "resourceVersionMatch=", "allowWatchBookmarks=")
            query = "&".join(each for each in query.split("&") if not each.startswith(dropped))
        is_named = "fieldManager=" in query or "apply-patch" in self.content_type
        if self.method != "GET" and not is_named:
            query += f"{'&' if query else ''}fieldManager={quote(self.client)}"
        return HttpRequest(
            self.method, path, query, self.content_type, self.accept, self.body, user=self.user
        )


@frozen
class OfWatch(Action):
    """An action on an open watch.

    ``watch``: the watch's name, for example ``kubectl #1``.
    """

    watch: str


@frozen
class Deliver(OfWatch):
    """A client receives all pending events of a watch.

    ``twice``: deliver each event twice.
    """

    twice: bool = False

    def sentence(self) -> str:
        return f"watch {self.watch} delivers its pending events{' twice' if self.twice else ''}"


@frozen
class Bookmark(OfWatch):
    """A client that allows bookmarks receives one, with its watch's resourceVersion."""

    def sentence(self) -> str:
        return f"watch {self.watch} delivers a bookmark"


@frozen
class HangUp(OfWatch):
    """A watch ends because its client disconnected or it timed out."""

    def sentence(self) -> str:
        return f"watch {self.watch} closes"


@frozen
class Responded(Observation):
    """The API server responded to an external client.

    ``request``, ``response``: the HTTP request and its response.
    """

    request: HttpRequest
    response: HttpResponse

    def sentence(self) -> str:
        return f"{self.request.method} {self.request.path}: {self.response.code}"


@frozen
class WatchOpened(Observation):
    """A client's watch was opened. ``watch``: the name assigned to it."""

    watch: str

    def sentence(self) -> str:
        return f"watch {self.watch} opens"


@frozen
class Delivered(Observation):
    """A client received ``events`` on its ``watch``."""

    watch: str
    events: tuple[WatchEvent, ...]

    def sentence(self) -> str:
        return (
            f"watch {self.watch} delivers "
            f"{', '.join(event.type for event in self.events) or 'no events'}"
        )


@frozen
class OpenWatch:
    """An external client's open watch.

    - ``request``: the request that opened it.
    - ``position``: the resourceVersion up to which all events were received.
    - ``watch``: the API server's watch state, which is determined by the two fields above.
    - ``server``: the API server; "" for the one that clients are connected to.
    """

    request: HttpRequest
    position: Revision
    watch: Watch = field(eq=False, repr=False, metadata={"digest": False})
    server: str = field(default="", metadata={"digest": False})


@program
def _look_on(view: View, key: str) -> Reconciling:
    """Do nothing: external clients act on their own, and this process's queue is always empty."""
    yield Look()
    return Reconciled()


OUTSIDE = Controller(CLIENTS, (), _look_on, start=FrozenMap())
"""The controller that represents the external clients' process in a ``Cast``."""


def watches_of(plane: ControlPlane) -> FrozenMap[str, OpenWatch]:
    """Return the open watches of external clients, by name."""
    watches: FrozenMap[str, OpenWatch] = plane.processes[CLIENTS].memory
    return watches


def release_of(plane: ControlPlane) -> Release:
    """Return the Kubernetes release that the API servers emulate for external clients."""
    return RELEASES[plane.config.release]


def _cache(plane: ControlPlane, server: str) -> WatchCache | None:
    """Return an API server's watch cache, or None if it is down. "" means the clients' server."""
    return plane.servers[server].cache if server else plane.cache_for(CLIENTS)


def has_events(plane: ControlPlane, name: str) -> bool:
    """Return whether the watch has anything to deliver, including its termination."""
    opened = watches_of(plane)[name]
    cache, watch = _cache(plane, opened.server), opened.watch
    if cache is None or watch.is_over:
        return False
    if watch.begins or watch.position >= cache.revision:
        return watch.begins
    further, events = next_events(watch, cache)
    return bool(events) or further.is_over


def _with_watches(plane: ControlPlane, watches: FrozenMap[str, OpenWatch]) -> ControlPlane:
    return with_process(plane, evolve(plane.processes[CLIENTS], memory=watches))


def _called(plane: ControlPlane, action: Call, admission: Admission) -> Moved:
    """Handle a client's request: execute it atomically, send it to etcd, or open its watch."""
    request, cache = action.request, _cache(plane, action.server)
    if cache is None:
        return Transition(plane, (Responded(request, failure(503, GONE.message, GONE.reason)),))
    if action.webhooks is not None:
        sent = (request.path, action.path.partition("?")[2], request.body)
        recorded = Recorded(action.webhooks, action.fault == TRIAL, *sent)
        admission = evolve(admission, others=recorded)
    if action.fault == TRIAL:
        trial = begin(serve, request, plane.clock, release_of(plane), admission)
        return Transition(plane, tried(plane.store, cache, Handled(trial, plane.mint)))
    if action.fault not in ("", "lost", SLOW, UNSTREAMED):
        return Transition(plane, (Responded(request, FAULTS[action.fault]),))
    if is_watch(request):
        authorizing = Handled(begin(_authorizing, request), plane.mint)
        forbidden = to_the_end(plane.store, cache, authorizing)[2]
        watch = forbidden or open_watch(request, cache, release_of(plane), admission)
        return _opened(plane, action, watch)
    if plane.etcd is not None:
        return _sent(plane, action, admission)
    begun = Handled(begin(serve, request, plane.clock, release_of(plane), admission), plane.mint)
    store, mint, response = to_the_end(plane.store, cache, begun)
    plane, seen = moved_on(plane, store, action.client, request)
    if mint is not plane.mint:
        plane = evolve(plane, mint=mint)
    delivered = FAULTS.get(action.fault, response)
    return Transition(plane, (*seen, Responded(request, delivered)))


@program
def _authorizing(request: HttpRequest) -> Part:
    """Return the 403 response for a watch that RBAC does not allow, otherwise None."""
    return (yield from unauthorized(request))


@program
def _asking(request: HttpRequest, fault: str) -> Program[HttpRequest, Any, Reconciled]:
    """Wait for the response to a client's request. If ``fault`` has an error, report that
    instead.
    """
    answer: HttpResponse | Response = yield request
    if isinstance(answer, Response):
        if answer.message.startswith("etcdserver:"):  # etcd errors are passed on without a reason
            answer = failure(500, answer.message, "")
        else:
            answer = failure(answer.code, answer.message, answer.reason)
    yield Tell(Responded(request, FAULTS.get(fault, answer)))  # type: ignore[misc]
    return Reconciled()


def _sent(plane: ControlPlane, action: Call, admission: Admission) -> Moved:
    """Start a request against a replicated etcd, leaving the client waiting for the response."""
    from wavetank.model.cluster.replicated_etcd import ask_etcd

    process, request = plane.processes[CLIENTS], action.request
    number = next(n for n in count() if n not in process.running)
    waiting: Any = begin(_asking, request, action.fault)
    running = Running(f"{action.client} {number}", waiting, beside=True)
    process = evolve(process, running=process.running.set(number, running))
    begun = Handled(begin(serve, request, plane.clock, release_of(plane), admission), plane.mint)
    return ask_etcd(with_process(plane, process), CLIENTS, number, begun)


def _opened(plane: ControlPlane, action: Call, watch: Watch | HttpResponse) -> Moved:
    if isinstance(watch, HttpResponse):
        return Transition(plane, (Responded(action.request, watch),))
    watches = watches_of(plane)
    names = (f"{action.client} #{number}" for number in count(1))
    name = next(name for name in names if name not in watches)
    opened = OpenWatch(action.request, watch.position, watch, action.server)
    return Transition(_with_watches(plane, watches.set(name, opened)), (WatchOpened(name),))


def _why_not_call(plane: ControlPlane, action: Call) -> str | None:
    if action.fault not in ("", SLOW, UNSTREAMED, TRIAL, *FAULTS):
        return f"unknown fault; choose from: {', '.join((*FAULTS, SLOW, UNSTREAMED))}"
    if action.server not in ("", *plane.servers):
        return f"unknown API server; choose from: {', '.join(plane.servers)}"
    return None


def _why_not(plane: ControlPlane, action: OfWatch) -> str | None:
    return None if action.watch in watches_of(plane) else "the watch does not exist"


def _why_not_deliver(plane: ControlPlane, action: Deliver) -> str | None:
    why = _why_not(plane, action)
    if why is not None:
        return why
    return None if has_events(plane, action.watch) else "the watch has no pending events"


def _deliver(plane: ControlPlane, action: Deliver) -> Moved:
    opened = watches_of(plane)[action.watch]
    cache = _cache(plane, opened.server)
    assert cache is not None
    watch, events = next_events(opened.watch, cache)
    if action.twice:
        events = tuple(each for event in events for each in (event, event))
    return Transition(_gone_on(plane, action.watch, watch), (Delivered(action.watch, events),))


def _gone_on(plane: ControlPlane, name: str, watch: Watch) -> ControlPlane:
    """Return the control plane with an open watch advanced to ``watch``."""
    watches = watches_of(plane)
    opened = evolve(watches[name], position=watch.position, watch=watch)
    return _with_watches(plane, watches.set(name, opened))


def _why_not_bookmark(plane: ControlPlane, action: Bookmark) -> str | None:
    why = _why_not(plane, action)
    if why is not None:
        return why
    opened = watches_of(plane)[action.watch]
    watch = opened.watch
    if not watch.bookmarks or watch.is_over or _cache(plane, opened.server) is None:
        return "the watch does not allow bookmarks or has ended"
    return (
        "the watch has pending events to deliver first" if has_events(plane, action.watch) else None
    )


def _bookmark(plane: ControlPlane, action: Bookmark) -> Moved:
    opened = watches_of(plane)[action.watch]
    cache = _cache(plane, opened.server)
    assert cache is not None
    watch, _ = next_events(opened.watch, cache)
    events = (bookmark(watch, watch.position),)
    return Transition(_gone_on(plane, action.watch, watch), (Delivered(action.watch, events),))


def _hang_up(plane: ControlPlane, action: HangUp) -> Moved:
    return Transition(_with_watches(plane, watches_of(plane).discard(action.watch)))


def client_rules(admission: Admission = ON_BY_DEFAULT) -> tuple[Rule[ControlPlane], ...]:
    """Return the rules for the exchanges between external clients and the API server.

    ``admission`` is the admission control applied to their writes, unless the state has its own.
    """

    def called(plane: ControlPlane, action: Call) -> Moved:
        return _called(plane, action, plane.admission or admission)

    def nobodys(fields: int) -> tuple[Sequence[str], ...]:
        return ((),) * fields

    return (
        Rule(Call, called, lambda plane: nobodys(10), _why_not_call),
        Rule(Deliver, _deliver, lambda plane: nobodys(2), _why_not_deliver, name="deliver_events"),
        Rule(Bookmark, _bookmark, lambda plane: nobodys(1), _why_not_bookmark),
        Rule(HangUp, _hang_up, lambda plane: nobodys(1), _why_not),
    )
