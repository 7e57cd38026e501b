"""HTTP server: accepts connections on 127.0.0.1 for a session and advances its clock.

Requests are handled one at a time, to completion. After each, the controllers run and every open
watch receives its pending events, in the order in which the watches were opened. A request
that needs a webhook waits without effect, while others are served.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from ssl import SSLContext
from time import monotonic

from attrs import evolve

from wavetank.model.apiserver.admission.recorded_replies import PendingWebhookCall, WebhookReply
from wavetank.model.apiserver.rendering import HttpResponse
from wavetank.model.apiserver.watching import WatchEvent
from wavetank.model.cluster.clients import Call
from wavetank.programs.serve.connections import Connection, ResponseOrStream
from wavetank.programs.serve.cross_origin import cross_origin_refusal_reason
from wavetank.programs.serve.fault_schedule import FaultSchedule
from wavetank.programs.serve.faults import FaultInjector
from wavetank.programs.serve.handler import (
    IncomingRequest,
    ServerResponse,
    WatchStream,
    encode_watch_events,
    error_response,
    handle_request,
)
from wavetank.programs.serve.session import Session
from wavetank.programs.serve.time_mode import (
    BOOKMARK_INTERVAL_S,
    CLIENT_QUIET_PERIOD_S,
    IDLE_LIMIT_S,
    JOB_TTL_GRACE_S,
    MAX_JOB_TTL_DELAY_S,
    PENDING_TIMER_IDLE_LIMIT_S,
    TimeMode,
)
from wavetank.programs.serve.tokens import TokenIssuer
from wavetank.programs.serve.webhook_calls import (
    WatchEventConverter,
    WebhookCaller,
    WebhookPending,
    has_exceeded_retries,
    with_webhook_output,
)

HOST = "127.0.0.1"
MAX_CONNECTIONS = 512
TIMEOUT_CHECK_INTERVAL_S = 1.0
"""Seconds between checks for connections that have timed out."""


class _OpenWatch:
    """An open watch and its ``connection``.

    - ``first``: whether no event has been sent yet.
    - ``marked``: the simulated time at which the last event or bookmark was sent.
    - ``converter``: converts its events with a webhook, or None. ``converting``: that is under way.
    """

    def __init__(self, connection: Connection, stream: WatchStream) -> None:
        self.connection, self.stream = connection, stream
        self.first = True
        self.marked = 0
        self.converter: WatchEventConverter | None = None
        self.converting = False
        self.timeout: asyncio.TimerHandle | None = None


class SessionServer:
    """The HTTP server for a session. The session uses simulated seconds, the server real ones.

    With a ``tls`` context it serves HTTPS and requires tokens. ``webhook_services`` has the
    loopback port of each webhook Service. ``allow_hosts`` are further names of the server.
    """

    def __init__(
        self,
        session: Session,
        pace: TimeMode,
        fate: FaultSchedule | None = None,
        *,
        tls: SSLContext | None = None,
        webhook_services: Mapping[str, int] | None = None,
        allow_hosts: Sequence[str] = (),
        fault_client: str = "",
    ) -> None:
        self._hosts = allow_hosts
        self.scheme, self._tls = "http" if tls is None else "https", tls
        self.tokens = TokenIssuer(is_required=tls is not None)
        self._webhooks = WebhookCaller(session, webhook_services or {})
        self._calling = 0
        self._conversions: set[asyncio.Task[None]] = set()
        self.session, self.pace = session, pace
        self.faults = None if fate is None else FaultInjector(session, fate, client=fault_client)
        if self.faults is not None:
            session.struck, session.fault_client = self.faults.fate.struck, fault_client
        session.alter = self._alter
        self._open: dict[str, _OpenWatch] = {}
        self._connections: set[Connection] = set()
        self._tasks: list[asyncio.Task[None]] = []
        self._asked = asyncio.Event()
        self._last = 0.0
        self._still = 0
        self._is_awaited = False
        self._jobs_held: tuple[float, asyncio.TimerHandle] | None = None
        self._server: asyncio.Server | None = None

    async def start(self, port: int = 0) -> int:
        """Start listening and return the port. Raises ``OSError`` if the port is in use."""
        loop = asyncio.get_running_loop()
        self._server = await loop.create_server(
            partial(Connection, self), HOST, port, ssl=self._tls
        )
        self._tasks = [loop.create_task(self._keep_time()), loop.create_task(self._look_round())]
        number: int = self._server.sockets[0].getsockname()[1]
        return number

    async def stop(self) -> None:
        """Close the listener and all connections, and cancel the background tasks."""
        if self._server is not None:
            self._server.close()
        self._tasks += self._conversions
        for task in self._tasks:
            task.cancel()
        if self._jobs_held is not None:
            self._jobs_held[1].cancel()
        for connection in tuple(self._connections):
            connection.close()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        while self._calling:  # closing its connection has cancelled the call
            await asyncio.sleep(0.001)

    # -- Time -------------------------------------------------------------------------------------

    def move(self, step: Callable[[], None]) -> None:
        """Run ``step`` on the cluster, then deliver the resulting watch events."""
        before = self.session.plane.store.revision
        if self.faults is not None:
            self.faults.mend()
        step()
        if not self._only_heartbeats(before):
            self._still = 0
        self._deliver()

    def _hold_jobs(self) -> None:
        """Keep finished Jobs until the client that has just created one has had time to see it."""
        now, held = monotonic(), self._jobs_held
        since = now if held is None else held[0]
        if held is not None:
            held[1].cancel()
        seconds = min(JOB_TTL_GRACE_S, since + MAX_JOB_TTL_DELAY_S - now)
        self._jobs_held = since, asyncio.get_running_loop().call_later(seconds, self.release_jobs)
        self.session.hold_jobs()

    def release_jobs(self) -> None:
        """Let the TTL controller delete Jobs again, and run all components until they are idle."""
        if self._jobs_held is not None:
            self._jobs_held[1].cancel()
            self._jobs_held, self._still = None, 0
            self.session.release_jobs()
            self._asked.set()
        self.move(self.session.settle)

    def _only_heartbeats(self, revision: int) -> bool:
        events = self.session.plane.store.events_after(revision)
        return all(event.current.value.kind == "Lease" for event in events)

    async def _keep_time(self) -> None:
        if self.pace.rate:
            await self._at_rate()
        while self.pace.is_quiet:
            await self._asked.wait()
            while (
                remaining := self._last + CLIENT_QUIET_PERIOD_S - monotonic()
            ) > 0 or self._calling:
                await asyncio.sleep(CLIENT_QUIET_PERIOD_S if self._calling else remaining)
            waits = self.session.waits or (self.faults is not None and self.faults.waits)
            idle_limit = PENDING_TIMER_IDLE_LIMIT_S if waits else IDLE_LIMIT_S
            if self._is_awaited:  # a client is polling for a change
                self._still, self._is_awaited = min(self._still, idle_limit - 1), False
            if self._still >= idle_limit:
                self._asked.clear()
                continue
            before = self.session.now
            self.move(self.session.until_due)
            self._still += self.session.now - before
            await asyncio.sleep(0)

    async def _at_rate(self) -> None:
        start, passed = monotonic(), 0
        while True:
            await asyncio.sleep(max(0.1, 1 / self.pace.rate))
            due = int((monotonic() - start) * self.pace.rate) - passed
            if due > 0:
                passed += due
                self.move(partial(self.session.pass_time, due))

    # -- Watches ----------------------------------------------------------------------------------

    def watches(self, connection: Connection, stream: WatchStream) -> None:
        """Keep a watch open until the client disconnects, it times out or the model ends it."""
        each = self._open[stream.watch] = _OpenWatch(connection, stream)
        each.converter = self._webhooks.converter_of(stream.watch)
        if self.faults is not None:
            self.faults.opened(stream.watch)
        if stream.seconds:
            loop = asyncio.get_running_loop()
            each.timeout = loop.call_later(stream.seconds, self._time_is_up, each)
        self._deliver()

    def reads_again(self) -> None:
        """Resume event delivery after a slow watch client has caught up."""
        self._deliver()

    def _deliver(self) -> None:
        """Send pending events to every open watch, skipping clients that are not reading."""
        for name, watch in tuple(self._open.items()):
            if watch.connection.is_held or watch.converting:
                continue
            fault_type = self._watch_fault(watch)
            if fault_type is None:
                continue
            events = self.session.deliver(name, twice=fault_type == "doubled")
            if not events and self.session.now >= watch.marked + BOOKMARK_INTERVAL_S:
                events = self.session.bookmark(name)
            ends = fault_type == "dropped" or self.session.is_over(name)
            if events and watch.converter is not None:
                watch.converting = True
                task = asyncio.create_task(self._tell_converted(watch, events, ends))
                self._conversions.add(task)
                task.add_done_callback(self._conversions.discard)
                continue
            if events:
                self._tell(watch, events)
            if ends:
                self._end(watch)

    async def _tell_converted(
        self, each: _OpenWatch, events: Sequence[WatchEvent], ends: bool
    ) -> None:
        """Send events once the conversion webhook has responded. Later ones wait until then."""
        assert each.converter is not None
        converted = await each.converter.convert(events)
        each.converting = False
        if self._open.get(each.stream.watch) is each:
            self._tell(each, converted)
            if ends or converted[-1].type == "ERROR":
                self._end(each)
            self._deliver()

    def _watch_fault(self, each: _OpenWatch) -> str | None:
        """Return the fault for a watch's pending events: "" for none, None if they are delayed."""
        name = each.stream.watch
        if self.faults is None or not self.session.has_events(name):
            return ""
        return self.faults.of_events(name)

    def _tell(self, each: _OpenWatch, events: Sequence[WatchEvent]) -> None:
        each.connection.tell(encode_watch_events(self.session, each.stream, events, each.first))
        each.first, each.marked = False, self.session.now

    def _time_is_up(self, each: _OpenWatch) -> None:
        """End a watch that has timed out, with a final bookmark if the client accepts them."""
        if self._open.get(each.stream.watch) is each:
            last = () if each.converting else self.session.bookmark(each.stream.watch)
            if last:
                self._tell(each, last)
            self._end(each)

    def _end(self, each: _OpenWatch) -> None:
        """End a watch and release its name."""
        name = each.stream.watch
        if each.timeout is not None:
            each.timeout.cancel()
        if self._open.get(name) is each:
            del self._open[name]
            self.session.hang_up(name)
        each.connection.finish()

    def end_watches(self) -> None:
        """End every watch without sending further events."""
        for each in tuple(self._open.values()):
            self._end(each)

    # -- Connections ------------------------------------------------------------------------------

    def joined(self, connection: Connection) -> ServerResponse | None:
        """Register a new connection. Return a 429 response if there are too many."""
        self._connections.add(connection)
        if len(self._connections) <= MAX_CONNECTIONS:
            return None
        return error_response(429, "too many connections", "TooManyRequests")

    def left(self, connection: Connection) -> None:
        """Unregister a closed connection and end its watch."""
        self._connections.discard(connection)
        each = connection.stream and self._open.get(connection.stream.watch)
        if each and each.connection is connection:
            self._end(each)

    async def _look_round(self) -> None:
        """Periodically close connections that are idle or too slow."""
        while True:
            await asyncio.sleep(TIMEOUT_CHECK_INTERVAL_S)
            now = monotonic()
            for connection in tuple(self._connections):
                connection.look(now)

    # -- Requests ---------------------------------------------------------------------------------

    def answer(
        self, request: IncomingRequest
    ) -> ResponseOrStream | Callable[[], Awaitable[ResponseOrStream]]:
        """Authenticate and handle a request, or return a function that calls its webhooks first."""
        if why := cross_origin_refusal_reason(request.headers, self.scheme, self._hosts):
            return error_response(403, why, "Forbidden")
        if self.tokens.is_required or "authorization" in request.headers:
            user = self.tokens.user_of(self.session.plane, request.headers.get("authorization", ""))
            if isinstance(user, HttpResponse):
                return error_response(user.code, "Unauthorized", "Unauthorized")
            request = evolve(request, user=user)
        answer = self._handle(request, ())
        if isinstance(answer, PendingWebhookCall):
            return partial(self._after_webhooks, request, answer)
        return answer

    async def _after_webhooks(
        self, request: IncomingRequest, first: PendingWebhookCall
    ) -> ResponseOrStream:
        """Call one webhook after the other, until the request can be handled."""
        replies: tuple[WebhookReply, ...] = ()
        answer: ResponseOrStream | PendingWebhookCall = first
        self._calling += 1
        try:
            while isinstance(answer, PendingWebhookCall):
                if has_exceeded_retries(answer, replies):
                    why = "the object has been modified during every call to its webhooks"
                    return error_response(409, why, "Conflict")
                replies += tuple(await self._webhooks.make(answer))
                answer = self._handle(request, replies)
        finally:
            self._calling -= 1
        assert isinstance(answer, ServerResponse)
        return with_webhook_output(answer, replies)

    def _alter(self, call: Call) -> Call:
        """Return a request with the responses of its webhooks, and with any injected fault."""
        call = self._webhooks.attach(call)
        return call if self.faults is None else self.faults.alter(call)

    def _handle(
        self, request: IncomingRequest, replies: tuple[WebhookReply, ...]
    ) -> ResponseOrStream | PendingWebhookCall:
        """Handle a request, unless a webhook has yet to be called. An exception becomes a 500."""
        self._webhooks.replies = replies
        if self.faults is not None:
            self.faults.begin(request.headers.get("user-agent", ""))
        try:
            answer = handle_request(self.session, request, self.tokens)
        except WebhookPending as pending:
            return pending.callout
        except Exception as error:
            message = f"internal error in the simulated API server: {type(error).__name__}: {error}"
            return error_response(500, message[:500], "InternalError")
        if self.faults is not None and self.faults.late and isinstance(answer, ServerResponse):
            return evolve(answer, late=self.faults.late)
        return answer

    def follow_up(self, request: IncomingRequest) -> None:
        """After a request, run the controllers, deliver watch events and wake the clock."""
        self._last = monotonic()
        if request.method in ("GET", "HEAD"):
            self._is_awaited = True
        elif self.pace.works:
            self._still = 0
            if self.session.has_created_expiring_job:
                self._hold_jobs()
            if self.faults is not None:
                self.faults.turn()
            self.move(self.session.settle)
        else:
            self._deliver()
            self.session.compact()
        self._asked.set()
