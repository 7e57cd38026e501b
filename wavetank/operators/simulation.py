"""The simulated cluster around an operator: schedules requests, watches, controllers and users.

The cluster is a :class:`Session`, as in ``wavetank serve``, so every run is a trace. This module
decides only order and timing, using an :class:`TimerQueue`. :class:`FaultSchedule` decides which
faults are injected.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Any

from attrs import evolve

from wavetank.invariants.evaluation import Finding
from wavetank.invariants.served.operators import (
    IGNORED_KINDS,
    CreatedByUid,
    record_creation,
    summarize_operator_objects,
)
from wavetank.model.api.rows import Kind
from wavetank.model.apiserver.rendering import HttpResponse
from wavetank.model.cluster.clients import Call
from wavetank.model.cluster.clock import PassTime, due_in
from wavetank.model.cluster.failures import HealNode
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.cluster.operators import OPERATOR, USER, LeaveAlone
from wavetank.model.cluster.servers import RestartServer
from wavetank.model.cluster.work import Restart
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Observation
from wavetank.model.worlds.served import BEGINS
from wavetank.operators.request_text import describe_write
from wavetank.operators.timer_queue import TimerQueue
from wavetank.operators.transport import MemoryTransport, ServerConnection
from wavetank.operators.user_operations import MERGE_PATCH, UserOperation
from wavetank.serve.cluster import with_faults
from wavetank.serve.discovery import served_kinds
from wavetank.serve.fault_schedule import (
    CONTROLLERS,
    READS,
    WATCH,
    WRITES,
    FaultSchedule,
    InjectedFault,
)
from wavetank.serve.fault_schedule import USER as USERS
from wavetank.serve.faults import (
    apply_fault,
    crash_component,
    inapplicable_faults,
    lagging_server,
    request_shape,
)
from wavetank.serve.handler import (
    IncomingRequest,
    ServerResponse,
    WatchStream,
    encode_watch_events,
    error_response,
    handle_request,
)
from wavetank.serve.session import SPARE_SERVER_LAGS, Session
from wavetank.traces.record import build_trace
from wavetank.traces.trace import Trace

NETWORK_LATENCY_S = 0.001
"""One-way network latency, in seconds."""
CONTROLLER_DELAY_S = 0.02
"""Seconds from a write until the controllers reconcile."""
OPERATION_INTERVAL_S = 75.0
"""Seconds between user operations; enough for an operator that retries once a minute."""
IDLE_AFTER_S = 30.0
"""Seconds without a write after which the cluster counts as idle."""
IDLE_HEARTBEAT_S = 30.0
"""Seconds by which work may be delayed in an idle cluster, where only heartbeats are due."""
RETRY_INTERVAL_S = 5.0
"""Seconds before a user retries a request that got a 409."""
MAX_ATTEMPTS = 60
"""Maximum number of times a user sends one request."""
QUIET_PERIOD_S = 150.0
"""Seconds without a write after which the operator counts as converged."""
CONVERGENCE_TIMEOUT_S = 600.0
"""Seconds that the operator has to converge after the faults stop."""


BUILTIN_INVARIANTS_PREFIX = "wavetank.invariants."
"""Module prefix of the built-in invariants."""


class OperatorSimulation:
    """The cluster side of one operator run.

    - ``session``: the simulated cluster.
    - ``log``: every request with its response code, and every watch delivery.
    - ``story``: timestamped events for the report.
    - ``made``: the objects that the operator has created.
    - ``is_up``: whether the operator is running.
    - ``down``: if it is not, the seconds until its restart.
    - ``is_over``: whether the run has ended.
    """

    def __init__(self, config: Any, errands: Sequence[UserOperation], fate: FaultSchedule) -> None:
        self.agenda, self.fate, self.errands = TimerQueue(), fate, errands
        self.session = Session(with_faults(config, spare=len(SPARE_SERVER_LAGS)))
        self.session.alter = self._altered
        self.log: list[str] = []
        self.story: list[tuple[float, str]] = []
        self.made: CreatedByUid = FrozenMap()
        self.is_up = self.is_over = False
        self.down = 0.0
        self.writes: list[float] = []
        self.stop: Callable[[], None] = lambda: None
        self._asked: list[tuple[ServerConnection, IncomingRequest]] = []
        self._stirred = 0.0
        self._known: tuple[Any, tuple[Kind, ...]] | None = None
        self._watches: dict[str, tuple[ServerConnection, WatchStream, str]] = {}
        self._is_told: set[str] = set()
        self._has_turn = False
        self._looks = 0
        self._odd: InjectedFault | None = None
        self._server = ""
        self.session.settle()
        self._look_ahead()

    # -- Time -------------------------------------------------------------------------------------

    def _sync(self) -> None:
        """Advance the model's clocks to the current simulated time."""
        passed = BEGINS + int(self.agenda.now) - self.session.now
        if passed > 0:
            self.session.act(PassTime(passed))

    def _look_ahead(self) -> None:
        """Schedule the controllers to run when the model's next timer is due."""
        self._looks += 1
        generation, waits = self._looks, due_in(self.session.plane)
        if waits:
            delay = self.session.now - BEGINS + waits[0] - self.agenda.now
            idle = self.agenda.now - self._stirred > IDLE_AFTER_S
            self.agenda.after(
                max(delay, IDLE_HEARTBEAT_S if idle else 0),
                lambda: self._turn() if generation == self._looks else None,
            )

    def _stir(self) -> None:
        """Schedule the controllers to run after a write, possibly with an injected fault."""
        self._stirred = self.agenda.now
        if self._has_turn:
            return
        self._has_turn, after = True, CONTROLLER_DELAY_S
        fault = self.fate.of(CONTROLLERS, "")
        if fault is not None:
            self.tell(f"  ! {fault.sentence()}")
        if fault is not None and fault.what == "late":
            after = fault.seconds
        elif fault is not None:
            crash_component(self.session, fault.what)
        self.agenda.after(after, self._take_turn)

    def _take_turn(self) -> None:
        self._has_turn = False
        self._turn()

    def _turn(self) -> None:
        if self._has_turn:
            return  # a delayed run of the controllers is pending and will do this work
        self._sync()
        self.session.settle()
        self._spread()
        self._look_ahead()

    # -- The operator's requests ------------------------------------------------------------------

    def connect(
        self, loop: asyncio.AbstractEventLoop, protocol: asyncio.BaseProtocol
    ) -> MemoryTransport:
        """Open a connection for the operator. Raises ``ConnectionRefusedError`` if it is down."""
        if not self.is_up:
            raise ConnectionRefusedError("the operator has been killed")
        return MemoryTransport(loop, protocol, self.ask)

    def ask(self, talk: ServerConnection, request: IncomingRequest) -> None:
        """Queue a request to be handled after the network latency."""
        if not self.is_up:
            return
        if not self._asked:
            self.agenda.after(NETWORK_LATENCY_S, self._handle_all)
        self._asked.append((talk, request))

    def _handle_all(self) -> None:
        """Handle simultaneous requests in sorted order, independent of memory addresses."""
        pending, self._asked = self._asked, []
        for talk, request in sorted(pending, key=_request_sort_key):
            self._handle(talk, request)

    def _handle(self, talk: ServerConnection, request: IncomingRequest) -> None:
        if talk.is_closed or not self.is_up:
            return
        self._sync()
        path = request.target.partition("?")[0]
        is_read = request.method in ("GET", "HEAD")
        is_resource_path = path.count("/") > (2 if path.startswith("/api/") else 3)
        may_fail = is_resource_path and "selfsubject" not in path
        sort = READS if is_read else WRITES
        request = evolve(request, headers={**request.headers, "user-agent": OPERATOR})
        shape = request_shape(request.method, request.target)
        fault = self.fate.of(sort, shape, tuple(inapplicable_faults(shape))) if may_fail else None
        fault_type = "" if fault is None else fault.what
        self._odd = fault
        answer = self._answered(request)
        self._note(request, answer, fault)
        if isinstance(answer, WatchStream):
            self._watches[answer.watch] = talk, answer, path
            talk.begin()
            self.agenda.after(0, self._spread)
            if answer.seconds:
                self.agenda.after(answer.seconds, lambda: self._end(answer.watch, talk))
        elif fault_type == "killed" and fault is not None:
            self.kill(fault.seconds)
        elif fault_type == "elsewhere" and fault is not None:
            self._server = lagging_server(fault.seconds)
            self.kill(1)
        else:
            delay = fault.seconds if fault is not None and fault_type == "slow" else 0.0
            self.agenda.after(NETWORK_LATENCY_S + delay, lambda: talk.answer(answer))

    def _altered(self, call: Call) -> Call:
        """Apply the current fault and the choice of API server to a request from the operator."""
        if call.client != OPERATOR:
            return call
        return apply_fault(evolve(call, server=self._server), self._odd)

    def _answered(self, request: IncomingRequest) -> ServerResponse | WatchStream:
        self.session.seen = ()
        try:
            answer = handle_request(self.session, request)
        except Exception as error:
            return error_response(
                500, f"internal error in the simulated API server: {type(error).__name__}: {error}"
            )
        self._count(self.session.seen)
        if request.method != "GET":
            self._stir()
        return answer

    def _count(self, observed: Iterable[Observation]) -> None:
        """Record the operator's writes."""
        for event in observed:
            if isinstance(event, ApiEvent) and event.by == OPERATOR:
                self.made = record_creation(self.made, event)
                if event.kind not in IGNORED_KINDS:
                    self.writes.append(self.agenda.now)

    def _rows(self) -> tuple[Kind, ...]:
        definitions = self.session.definitions()
        if self._known is None or self._known[0] != definitions:
            self._known = definitions, served_kinds(definitions)
        return self._known[1]

    def tell(self, words: str) -> None:
        """Add a timestamped event to the report."""
        self.story.append((self.agenda.now, words))

    def _note(
        self,
        request: IncomingRequest,
        answer: ServerResponse | WatchStream,
        fault: InjectedFault | None,
    ) -> None:
        body = request.body.decode("utf-8", "replace")
        code = answer.code if isinstance(answer, ServerResponse) else "watch"
        self.log.append(f"{self.agenda.now:.3f} {request.method} {request.target} {body} -> {code}")
        rows = {row.plural: row for row in self._rows()}
        description = describe_write(request, code, rows) if isinstance(code, int) else None
        if description is not None:
            self.tell(f"the operator {description}")
        if fault is not None:
            self.tell(
                f"  ! {fault.sentence() if description is None else f'this request {fault.said}'}"
            )

    # -- Watches ----------------------------------------------------------------------------------

    def _spread(self) -> None:
        """Schedule the delivery of pending events to every watch."""
        for name, (talk, _, path) in tuple(self._watches.items()):
            if talk.is_closed or self.session.is_over(name):
                self._end(name, talk)
            elif name not in self._is_told and self.session.has_events(name):
                self._is_told.add(name)
                fault = self.fate.of(WATCH, path)
                if fault is not None:
                    self.tell(f"  ! {fault.sentence()}")
                delay = fault.seconds if fault is not None and fault.what == "late" else 0.0
                fault_type = "" if fault is None else fault.what
                self.agenda.after(
                    NETWORK_LATENCY_S + delay, partial(self._deliver, name, talk, fault_type)
                )

    def _deliver(self, name: str, talk: ServerConnection, fault_type: str) -> None:
        watch = self._watches.get(name)
        if watch is None or watch[0] is not talk:
            return
        self._is_told.discard(name)
        self._sync()
        events = self.session.deliver(name, twice=fault_type == "doubled")
        if events:
            self.log.append(f"{self.agenda.now:.3f} {len(events)} events of {watch[2]}")
            talk.tell(encode_watch_events(self.session, watch[1], events, True))
        if fault_type == "dropped" or self.session.is_over(name):
            self._end(name, talk)

    def _end(self, name: str, talk: ServerConnection) -> None:
        watch = self._watches.get(name)
        if watch is not None and watch[0] is talk:
            del self._watches[name]
            self._is_told.discard(name)
            self.session.hang_up(name)
            talk.finish()

    # -- Operator crashes -------------------------------------------------------------------------

    def kill(self, seconds: float) -> None:
        """Kill the operator now. It restarts after ``seconds``."""
        if not self.is_up:
            return
        self.is_up, self.down = False, seconds
        self.log.append(f"{self.agenda.now:.3f} the operator is down for {seconds:g} s")
        for name, (talk, _, _) in tuple(self._watches.items()):
            talk.is_closed = True
            self._end(name, talk)
        self.stop()

    # -- Users ------------------------------------------------------------------------------------

    def begin(self) -> None:
        """Start the sequence of user operations."""
        self._errand(0)

    def _errand(self, number: int) -> None:
        if number == len(self.errands):
            self.agenda.after(OPERATION_INTERVAL_S, self._calm)
            return
        fault = self.fate.of(USERS, "")
        is_soon = fault is not None and fault.what == "soon"
        gap = fault.seconds if fault is not None and is_soon else OPERATION_INTERVAL_S

        def carry_out() -> None:
            if fault is not None and fault.what == "away":
                self.tell(f"the operator is down for {fault.seconds:g} s")
                self.kill(fault.seconds)
            self.tell(f"a user {self.errands[number].words}")
            self._insist(number, MAX_ATTEMPTS)

        self.agenda.after(gap, carry_out)

    def _insist(self, number: int, tries: int) -> None:
        """Send a user's request, retrying while the object to be created is still being deleted."""
        errand = self.errands[number]
        self._sync()
        kind = MERGE_PATCH if errand.method == "PATCH" else "application/json"
        answer = self.session.call(
            Call(USER, errand.method, errand.path, content_type=kind, body=errand.body)
        )
        self.log.append(f"{self.agenda.now:.3f} the user {errand.words}")
        self._stir()
        if isinstance(answer, HttpResponse) and answer.code == 409 and tries > 1:
            self.agenda.after(RETRY_INTERVAL_S, lambda: self._insist(number, tries - 1))
        else:
            self._errand(number + 1)

    # -- End of the run ---------------------------------------------------------------------------

    def _calm(self) -> None:
        """Start the calm phase: stop injecting faults, heal nodes and restart crashed
        components.
        """
        self.fate.is_over, self.session.lags = True, False
        plane = self.session.plane
        for action in (
            *map(HealNode, plane.cut),
            *map(RestartServer, plane.servers),
            *map(Restart, plane.names),
        ):
            self.session.take(action)
        self._stir()
        self._rest(self.agenda.now)

    def _rest(self, since: float) -> None:
        now = self.agenda.now
        last = max((since, *self.writes[-1:]))
        if now - last >= QUIET_PERIOD_S or now - since >= CONVERGENCE_TIMEOUT_S:
            self.is_over = True
            self.stop()
        else:
            self.agenda.after(15, lambda: self._rest(since))

    def judge(self, undisturbed: str) -> None:
        """Check the final state against ``undisturbed``, the final state of a fault-free run.

        The user's own ``eventually`` invariants must also be satisfied by now.
        """
        writes = sum(when > self.agenda.now - QUIET_PERIOD_S for when in self.writes)
        self._sync()
        run = self.session.run
        if not run.step(LeaveAlone(int(QUIET_PERIOD_S), writes, undisturbed)):
            run.findings = tuple(
                Finding(each.invariant, each.missing)
                for each in run.checker.reached(run.world, run.readings)
                if each.missing
                and not each.invariant.check.__module__.startswith(BUILTIN_INVARIANTS_PREFIX)
            )

    @property
    def broken(self) -> tuple[str, ...]:
        """The names of the invariants violated during the run or in its final state."""
        ended = (each.invariant.name for each in self.session.run.findings)
        return (*(each.trace.invariant for each in self.session.broken), *ended)

    def evidence(self, invariant: str) -> tuple[str, ...]:
        """Return the evidence for the violation of ``invariant``."""
        for each in self.session.broken:
            if each.trace.invariant == invariant:
                return each.trace.evidence
        found = self.session.run.findings
        return next(each.evidence for each in found if each.invariant.name == invariant)

    def trace(self, invariant: str) -> Trace:
        """Return the trace up to the violation of ``invariant``."""
        for each in self.session.broken:
            if each.trace.invariant == invariant:
                return each.trace
        run = self.session.run
        run.findings = tuple(each for each in run.findings if each.invariant.name == invariant)
        return build_trace(run, None, "operator", None)

    def present(self) -> dict[str, Any]:
        """Return the operator's objects that currently exist."""
        return summarize_operator_objects(self.session.plane, self.made)


def _request_sort_key(each: tuple[ServerConnection, IncomingRequest]) -> tuple[str, str, bytes]:
    return each[1].method, each[1].target, each[1].body
