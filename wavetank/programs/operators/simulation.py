"""Runs the cluster around an operator on simulated time.

This module decides only order and timing, using a :class:`TimerQueue`: when requests are handled,
watch events delivered, controllers run and user operations sent.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial
from http import HTTPStatus
from typing import Any

from wavetank.core.errors import BadInput
from wavetank.http_api.handler import IncomingRequest, WatchStream, encode_watch_events
from wavetank.model.apiserver.watching import WatchEvent
from wavetank.model.assembled.served import INITIAL_CLOCK_TIME
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.programs.operators.cluster import OperatorCluster
from wavetank.programs.operators.exec_streams import open_exec_stream
from wavetank.programs.operators.lifecycle import UPGRADE_OPERATION
from wavetank.programs.operators.records import MIN_HEARTBEAT_INTERVAL_S
from wavetank.programs.operators.time_limit import is_time_limit_reached
from wavetank.programs.operators.timer_queue import TimerQueue
from wavetank.programs.operators.upgrades import describe_restarts
from wavetank.programs.operators.user_operations import UserOperation
from wavetank.programs.operators.volume_expansion import expand_volume, resized_claim_keys
from wavetank.programs.processes.connection import ServerConnection
from wavetank.programs.serve.fault_schedule import (
    CONTROLLER_CATEGORY,
    TERMINATION_CATEGORY,
    WATCH_CATEGORY,
    FaultSchedule,
)
from wavetank.programs.serve.fault_schedule import USER_CATEGORY as USERS
from wavetank.programs.serve.faults import crash_component, faults_for_absent_components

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

RESTART_DELAY_S = 10.0
"""Seconds before an operator that exited on its own is restarted."""
MAX_USER_REQUEST_ATTEMPTS = 60
"""Number of times a user sends one request before the faults stop, and again afterwards."""
STALE_CACHE_AFTER_S = (35.0, 65.0)
"""Seconds after the last user operation at which the operator meets a cache that has stopped."""
QUIET_PERIOD_S = 150.0
"""Seconds without a write after which the operator counts as converged."""
CONVERGENCE_TIMEOUT_S = 600.0
"""Seconds that the operator has to converge after the faults stop."""

MAX_REQUESTS_AND_DELIVERIES = 10_000
"""Number of requests and watch deliveries at which a run is cut short."""
MAX_WRITES = 600
"""Number of effective writes at which a run is cut short. Only a hot loop makes that many."""
MAX_BURST_UPDATES = 100
"""Number of updates of one object, with no fault, pause or creation, that ends a run."""


class OperatorSimulation(OperatorCluster):
    """The cluster side of one operator run on simulated time.

    ``patience`` is the number of extra seconds that the run continues after the faults stop.

    - ``is_up``: whether the operator is running.
    - ``down``: if it is not, the seconds until its restart.
    - ``is_over``: whether the run has ended.
    - ``pod_names``: the pods that the replicas of an operator process stand for.
    - ``needs_tls``: whether their kubeconfig has an HTTPS address.
    - ``allowed_ports``: the ports of the host's loopback that they may reach.
    - ``stop``: called when the operator is killed, and when the run ends.
    """

    def __init__(
        self,
        config: Any,
        operations: Sequence[UserOperation],
        fate: FaultSchedule,
        patience: float = 0,
    ) -> None:
        self._patience = patience
        self.agenda = TimerQueue()
        self.operations = operations
        super().__init__(config, fate, lambda: self.agenda.now, QUIET_PERIOD_S)
        self.is_up = self.is_over = False
        self.down = 0.0
        self.stop: Callable[[], None] = lambda: None
        self._queued_requests: list[tuple[ServerConnection, IncomingRequest]] = []
        self._last_write_time = 0.0
        self._watches: dict[str, tuple[ServerConnection, WatchStream, str]] = {}
        self._pending_deliveries: set[str] = set()
        self._are_controllers_pending = False
        self._timer_generation = 0
        self.pod_names: set[str] = set()
        self.needs_tls = False
        self.allowed_ports: Sequence[int] = ()
        self.is_old = UPGRADE_OPERATION in operations
        self._before_upgrade: ControlPlane | None = None
        self._grown_claims: set[str] = set()
        self._schedule_next_timer()

    # -- Time -------------------------------------------------------------------------------------

    def _sync(self) -> None:
        """Advance the model's clocks to the current simulated time."""
        passed = INITIAL_CLOCK_TIME + int(self.agenda.now) - self.session.now
        if passed > 0:
            self.session.act(PassTime(passed))

    def _schedule_next_timer(self) -> None:
        """Schedule the controllers to run when the model's next timer is due."""
        self._timer_generation += 1
        generation = self._timer_generation
        waits = self.session.timer_delays()
        if waits:
            delay = self.session.now - INITIAL_CLOCK_TIME + waits[0] - self.agenda.now
            idle = self.agenda.now - self._last_write_time > IDLE_AFTER_S
            self.agenda.after(
                max(delay, IDLE_HEARTBEAT_S if idle else 0),
                lambda: self._run_controllers() if generation == self._timer_generation else None,
            )

    def _schedule_controllers(self) -> None:
        """Schedule the controllers to run after a write, possibly with an injected fault."""
        self._last_write_time = self.agenda.now
        if self._are_controllers_pending:
            return
        self._are_controllers_pending = True
        after = CONTROLLER_DELAY_S
        fault = self.fate.of(
            CONTROLLER_CATEGORY, "", faults_for_absent_components(self.session.plane)
        )
        if fault is not None:
            self.tell_fault(fault.sentence())
        if fault is not None and fault.what == "late":
            after = fault.seconds
        elif fault is not None:
            crash_component(self.session, fault.what)
        self.agenda.after(after, self._run_pending_controllers)

    def _run_pending_controllers(self) -> None:
        self._are_controllers_pending = False
        self._run_controllers()

    def _run_controllers(self) -> None:
        if self._are_controllers_pending:
            return  # a delayed run of the controllers is pending and will do this work
        self._sync()
        for key in sorted(self._grown_claims):
            expand_volume(self.session, key)
        self._grown_claims.clear()
        terminating = self.session.terminating
        self.session.settle()
        is_new = self.is_up and not self.session.terminating <= terminating
        if is_new and (fault := self.fate.of(TERMINATION_CATEGORY, "")):
            self.tell_fault(fault.sentence())
            self.kill(fault.seconds)
        self._schedule_watch_events()
        self._schedule_next_timer()

    # -- The operator's requests ------------------------------------------------------------------

    def ask(self, talk: ServerConnection, request: IncomingRequest) -> None:
        """Queue a request to be handled after the network latency."""
        if not self.is_up:
            return
        if not self._queued_requests:
            self.agenda.after(NETWORK_LATENCY_S, self._handle_all)
        self._queued_requests.append((talk, request))

    def _handle_all(self) -> None:
        """Handle simultaneous requests in sorted order, independent of memory addresses."""
        pending = self._queued_requests
        self._queued_requests = []
        for talk, request in sorted(pending, key=_request_sort_key):
            self._route(talk, request)

    def _route(self, talk: ServerConnection, request: IncomingRequest) -> None:
        """Pass a request to the API server. A subclass may hold it back or refuse it."""
        self._handle(talk, request)

    def _handle(self, talk: ServerConnection, request: IncomingRequest) -> None:
        if talk.is_closed or not self.is_up:
            return
        self._sync()
        answer, fault = self.respond(request)
        if self._wakes_controllers(request):
            self._grown_claims.update(resized_claim_keys(self.session.seen))
            self._schedule_controllers()
        if (
            len(self.log) > MAX_REQUESTS_AND_DELIVERIES
            or len(self.writes) > MAX_WRITES
            or self._is_spinning()
            or is_time_limit_reached()
        ):
            self.tell(f"the run is cut short after {len(self.log):,} requests and watch events")
            self.is_cut_short = True
            self._finish()
        elif isinstance(answer, WatchStream):
            self._watches[answer.watch] = talk, answer, request.target.partition("?")[0]
            talk.begin()
            self.agenda.after(0, self._schedule_watch_events)
            if answer.seconds:
                self.agenda.after(answer.seconds, lambda: self._end(answer.watch, talk))
        elif answer.code == HTTPStatus.SWITCHING_PROTOCOLS:
            open_exec_stream(talk, request, answer, self.ask, self.agenda)
        elif fault is not None and fault.what in ("killed", "elsewhere"):
            self.kill(fault.seconds if fault.what == "killed" else 1)
        else:
            delay = fault.seconds if fault is not None and fault.what == "slow" else 0.0
            self.agenda.after(NETWORK_LATENCY_S + delay, lambda: talk.answer(answer))

    def _wakes_controllers(self, request: IncomingRequest) -> bool:
        return request.method != "GET"

    def _is_spinning(self) -> bool:
        if len(self.writes) < MAX_BURST_UPDATES or self.fate.struck:
            return False
        burst: Counter[str] = Counter()
        later = self.agenda.now
        for when, (shape, _) in zip(self.writes[::-1], self.crash_points[::-1], strict=False):
            if later - when >= MIN_HEARTBEAT_INTERVAL_S or shape.startswith(("POST", "DELETE")):
                break
            burst[shape] = burst[shape] + 1
            later = when
        return max(burst.values(), default=0) >= MAX_BURST_UPDATES

    # -- Watches ----------------------------------------------------------------------------------

    def _schedule_watch_events(self) -> None:
        """Schedule the delivery of pending events to every watch."""
        for name, (talk, _, path) in tuple(self._watches.items()):
            if talk.is_closed or self.session.is_over(name):
                self._end(name, talk)
            elif name not in self._pending_deliveries and self.session.has_events(name):
                self._pending_deliveries.add(name)
                fault = self.fate.of(WATCH_CATEGORY, path)
                if fault is not None:
                    self.tell_fault(fault.sentence())
                delay = fault.seconds if fault is not None and fault.what == "late" else 0.0
                fault_type = "" if fault is None else fault.what
                self.agenda.after(
                    NETWORK_LATENCY_S + delay, partial(self._deliver, name, talk, fault_type)
                )

    def _deliver(self, name: str, talk: ServerConnection, fault_type: str) -> None:
        watch = self._watches.get(name)
        if watch is None or watch[0] is not talk:
            return
        self._pending_deliveries.discard(name)
        self._sync()
        events = self._take_events(name, twice=fault_type == "doubled")
        if events:
            self.log.append(f"{self.agenda.now:.3f} {len(events)} events of {watch[2]}")
            talk.tell(encode_watch_events(self.session, watch[1], events, True))
            if events[-1].type == "ERROR":
                status: Any = events[-1].object
                self.tell(f"the operator's watch of {watch[2]} ends with ERROR {status['code']}")
        if fault_type == "dropped" or self.session.is_over(name):
            self._end(name, talk)

    def _take_events(self, name: str, *, twice: bool) -> Sequence[WatchEvent]:
        return self.session.deliver(name, twice=twice)

    def _end(self, name: str, talk: ServerConnection) -> None:
        watch = self._watches.get(name)
        if watch is not None and watch[0] is talk:
            del self._watches[name]
            self._pending_deliveries.discard(name)
            self.session.hang_up(name)
            talk.finish()

    # -- Operator crashes -------------------------------------------------------------------------

    def kill(self, seconds: float) -> None:
        """Kill the operator now. It restarts after ``seconds``."""
        if not self.is_up:
            return
        self.is_up = False
        self.down = seconds
        self.log.append(f"{self.agenda.now:.3f} the operator is down for {seconds:g} s")
        for name, (talk, _, _) in tuple(self._watches.items()):
            talk.is_closed = True
            self._end(name, talk)
        self.stop()

    # -- Users ------------------------------------------------------------------------------------

    def begin(self) -> None:
        """Start the sequence of user operations."""
        self._perform_operation(0)

    def perform(self, operation: UserOperation, *, is_retry: bool = False) -> bool:
        """Send a user's request. After the last one, the operator may meet a stale API server."""
        if operation == UPGRADE_OPERATION:
            self._upgrade()
            return False
        conflicts = super().perform(operation, is_retry=is_retry)
        later = self.operations[self.fate.counts[USERS, ""] :]
        if not conflicts and not any(each.path for each in later):
            for seconds in STALE_CACHE_AFTER_S:
                self.agenda.after(seconds, self._switch_to_stale_server)
        return conflicts

    def _upgrade(self) -> None:
        """Stop the old version. The runner starts the new one in its place."""
        if self.last_effect is None and not self.fate.struck and self.operation_count:
            self.failures.follow_log()
            error = self.failures.last_error
            raise BadInput(
                "--from: the old operator did nothing for any resource, so there is nothing to "
                f"upgrade{f'; its last error: {error}' if error else ''}"
            )
        self.tell_operation(UPGRADE_OPERATION)
        self.is_old = False
        self._before_upgrade = self.session.plane
        self.state_before_upgrade = self.final_state(is_detailed=True)
        self.counts_at_upgrade = self.fate.counts.copy()
        self.kill(1)

    def _switch_to_stale_server(self) -> None:
        fault = self.use_frozen_server()
        if fault is not None and fault.what == "elsewhere":
            self.kill(1)

    def _perform_operation(self, number: int) -> None:
        if number == len(self.operations):
            self.agenda.after(OPERATION_INTERVAL_S, self._end_faults)
            return
        fault = self.fate.of(USERS, "")
        is_soon = fault is not None and fault.what == "soon"
        gap = fault.seconds if fault is not None and is_soon else OPERATION_INTERVAL_S

        def carry_out() -> None:
            if fault is not None and fault.what == "away":
                self.tell(f"the operator is down for {fault.seconds:g} s")
                self.kill(fault.seconds)
            self._send_with_retries(number, 1)

        self.agenda.after(gap, carry_out)

    def _send_with_retries(self, number: int, attempt: int) -> None:
        """Send a user's request, retrying while the object to be created is still being deleted.

        If that takes long, the faults stop, so that only the operator can be what blocks it.
        """
        operation = self.operations[number]
        self._sync()
        must_retry = self.perform(operation, is_retry=attempt > 1)
        self._schedule_controllers()
        if must_retry and attempt < 2 * MAX_USER_REQUEST_ATTEMPTS:
            if attempt == MAX_USER_REQUEST_ATTEMPTS:
                self.end_faults()
            self.agenda.after(
                RETRY_INTERVAL_S, lambda: self._send_with_retries(number, attempt + 1)
            )
            return
        if must_retry:
            waited = attempt * RETRY_INTERVAL_S
            self.tell(f"the user gives up after {waited:g} s: the old object still exists")
        self._perform_operation(number + 1)

    # -- End of the run ---------------------------------------------------------------------------

    def _end_faults(self) -> None:
        self.end_faults()
        self._schedule_controllers()
        self.agenda.after(self._patience, lambda: self._wait_for_convergence(self.agenda.now))

    def _wait_for_convergence(self, since: float) -> None:
        now = self.agenda.now
        last = max((since, *self.writes[-1:]))
        if now - last >= QUIET_PERIOD_S or now - since >= CONVERGENCE_TIMEOUT_S:
            self._finish()
        else:
            self.agenda.after(15, lambda: self._wait_for_convergence(since))

    def _finish(self) -> None:
        self._sync()
        self.finish()
        if (
            self._before_upgrade is not None
            and self.operations[-1] == UPGRADE_OPERATION
            and not self.fate.struck
        ):
            self.notes += describe_restarts(self._before_upgrade, self.session.plane)
        self.is_over = True
        self.stop()


def _request_sort_key(each: tuple[ServerConnection, IncomingRequest]) -> tuple[str, str, bytes]:
    return each[1].method, each[1].target, each[1].body
