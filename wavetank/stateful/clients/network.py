"""The network between a procedure and its servers. Every client sends its requests through it.

In a procedure with ``lost_replies``, the search loses one request or reply, breaks one watch, or
lets a server answer a library with an error status.

While a client of ``concurrently`` is cut off, its requests and their replies wait for the network
to return, or time out. A write that has timed out in either way may still arrive
(``calls/late_writes.py``).

This module must stay outside ``execution/``, for the reason that ``runtime/rule_calls.py`` gives.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractContextManager, nullcontext
from math import inf
from typing import TYPE_CHECKING, Any

from attrs import frozen

from wavetank.core.traces.places import (
    MAX_LATE_SECONDS,
    QUICK_FAILURE_SECONDS,
    Interruption,
    Place,
    WatchBreak,
    When,
)

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.client_log import Absence
    from wavetank.stateful.calls.injector import Injector
    from wavetank.stateful.calls.rule_run import RuleRun
    from wavetank.stateful.execution.execution import Execution

SLOW_FAILURE_SECONDS = 34
"""The time after which kube-apiserver gives up a write (``requestTimeoutUpperBound`` in
``apiserver/pkg/endpoints/handlers/rest.go``).
"""

ETCD_TIMEOUT_SECONDS = 7
"""The time after which etcd gives up a request (``ReqTimeout`` in server/config/config.go)."""

CONNECT_SECONDS = 30
"""The time for which a Go client tries to reach a server that does not answer (the ``Timeout`` of
the dialer in ``client-go/transport/cache.go``).
"""


@frozen
class ErrorStatus[T]:
    """An error that a server can answer after some ``seconds``, and the caller's ``result``.

    It is injected as ``event``. ``when`` says whether that is before or after the request's effect.
    """

    event: Interruption
    when: When
    seconds: float
    result: T


@frozen
class Request[T]:
    """A request, and the ways in which it can time out.

    - ``send``: performs it, and returns the reply. A false reply is never lost.
    - ``timed_out``: returns the caller's result. It gets the lost reply, or None if the request was
      lost, and the seconds that the failure takes.
    - ``timeout``: the seconds after which the caller gives up.
    - ``failures``: the seconds after which the server or a proxy may give up, shortest first.
    - ``send_late``: for a write, performs it after its caller has given up.
    - ``is_awaited``: the caller waits for the result. Otherwise ``timed_out`` is called at once.
    - ``connect_timeout``: the seconds after which the caller gives up if it is cut off.
    - ``has_given_up``: for a library, which keeps its own timeout, whether it no longer waits.
    - ``errors``: the errors that the server can answer instead.
    """

    send: Callable[[], T]
    timed_out: Callable[[T | None, float], T]
    timeout: float = inf
    failures: tuple[float, ...] = (QUICK_FAILURE_SECONDS, SLOW_FAILURE_SECONDS)
    send_late: Callable[[], object] | None = None
    is_awaited: bool = True
    connect_timeout: float = inf
    has_given_up: Callable[[], bool] | None = None
    errors: Sequence[ErrorStatus[T]] = ()

    def exchange(self, execution: Execution[Any]) -> T:
        """Send this request in a rule's present call, and return what the caller gets."""
        __tracebackhide__ = True
        rule_run = execution.rule_run
        assert rule_run is not None
        return _Exchange(execution, rule_run, self).run()

    def failure_seconds(self) -> list[float]:
        """Return each time that a failure can take, shortest first."""
        return sorted({min(each, self.timeout) for each in self.failures}) or [self.timeout]


class _Exchange[T]:
    """One ``request`` on its way to the server, and its reply on the way back."""

    def __init__(self, execution: Execution[Any], rule_run: RuleRun, request: Request[T]) -> None:
        self._execution = execution
        self._time = execution.time
        self._kubectl = execution.kubectl
        self._injector = rule_run.injector
        self._calls = rule_run.calls
        self._request = request

    def run(self) -> T:
        """Return the reply, or the result of a cut-off or of an injected failure."""
        __tracebackhide__ = True
        injector = self._injector
        began = self._time.now
        if (seconds := self._failure_by_cut_off(began)) is not None:
            return self._lose_request(seconds, MAX_LATE_SECONDS)
        may_lose_request = injector.may_lose and not self._kubectl.expects_rejection
        if may_lose_request and (lost := injector.inject(Interruption.LOST_REQUEST, When.BEFORE)):
            return self._lose_request(self._planned_seconds(lost), lost.second)
        if may_lose_request and (error := self._inject_error(When.BEFORE)):
            return self._answer_with_error(error, None)

        steps = self._execution.step_count
        reply = self._request.send()
        has_acted = self._execution.step_count > steps

        may_lose_reply = has_acted and injector.may_lose and bool(reply)
        if may_lose_reply and (lost := injector.inject(Interruption.LOST_REPLY, When.AFTER)):
            return self._time_out(self._planned_seconds(lost), reply)
        if may_lose_reply and (error := self._inject_error(When.AFTER)):
            return self._answer_with_error(error, reply)
        self._calls.pass_reply()
        if present_cut_off(self._execution) is not None:
            with self._as_one_step():
                if (seconds := self._failure_by_cut_off(began)) is not None:
                    return self._time_out(seconds, reply)
        self._calls.note_result(reply)
        self._offer_failures(has_acted, may_lose_request, may_lose_reply)
        return reply

    def _offer_failures(
        self, has_acted: bool, may_lose_request: bool, may_lose_reply: bool
    ) -> None:
        """List the ways in which a later run can make this call fail."""
        request = self._request
        offer = self._injector.offer
        # An injection point stores no length that only the caller decides, so that an edit can
        # change that length.
        lengths = request.failure_seconds() if request.failures else [0]
        is_sent = has_acted or self._kubectl.error is not None  # unless it has nothing to change
        late = MAX_LATE_SECONDS if is_sent and request.send_late is not None else 0
        for seconds in lengths:
            if may_lose_reply:
                offer(Interruption.LOST_REPLY, When.AFTER, pause=seconds)
            if may_lose_request:
                offer(Interruption.LOST_REQUEST, When.BEFORE, second=late, pause=seconds)
        for error in request.errors:
            if may_lose_reply if error.when is When.AFTER else may_lose_request:
                offer(error.event, error.when)

    def _planned_seconds(self, point: Place) -> float:
        timeout = self._request.timeout
        return min(point.pause, timeout) if self._request.failures else timeout

    def _inject_error(self, when: When) -> ErrorStatus[T] | None:
        possible = (error for error in self._request.errors if error.when is when)
        return next((error for error in possible if self._injector.inject(error.event, when)), None)

    def _answer_with_error(self, error: ErrorStatus[T], reply: T | None) -> T:
        """Let the call get an error instead of its ``reply``, unless the caller gives up."""
        __tracebackhide__ = True
        result = error.result
        with nullcontext() if reply is None else self._as_one_step():
            if error.seconds and not self._wait(error.seconds):
                result = self._request.timed_out(reply, error.seconds)
        return self._calls.noted(result)

    def _time_out(self, seconds: float, reply: T | None = None) -> T:
        """Let the call fail after that many seconds. Other clients go on meanwhile."""
        __tracebackhide__ = True
        self._calls.note_loss(is_reply=reply is not None)
        if seconds and self._request.is_awaited:
            with nullcontext() if reply is None else self._as_one_step():
                self._wait(seconds)
        return self._calls.noted(self._request.timed_out(reply, seconds))

    def _lose_request(self, seconds: float, late: int) -> T:
        """Let the call time out without an effect. A write may arrive ``late`` seconds later."""
        __tracebackhide__ = True
        result = self._time_out(seconds)
        if late and self._request.send_late is not None:
            self._injector.hold_write(self._request.send_late, late)
        return result

    def _failure_by_cut_off(self, began: float) -> float | None:
        """Return the further seconds after which a cut-off fails the call, or wait for its end."""
        __tracebackhide__ = True
        if (cut_off := present_cut_off(self._execution)) is None:
            return None
        request = self._request
        now = self._time.now
        if request.failures:
            cut_off.may_fail_quickly = True
            if cut_off.fails_quickly:
                return request.failure_seconds()[0]
        patience = max(min(request.timeout, request.connect_timeout) - (now - began), 0)
        if now + patience <= cut_off.end or not request.is_awaited:
            return patience
        cut_off.is_end_noticed |= patience < inf  # the request would time out in a longer cut-off
        has_waited = self._wait(cut_off.end - now)
        cut_off.is_end_noticed |= has_waited or cut_off.end <= self._time.now
        return None if has_waited else 0

    def _wait(self, seconds: float) -> bool:
        """Let that many seconds pass. Return False as soon as the caller gives up."""
        __tracebackhide__ = True
        has_given_up = self._request.has_given_up
        if has_given_up is None:
            self._time.run_for(seconds)
            return True
        if has_given_up():
            return False
        return not self._time.run_until(has_given_up, self._time.after(seconds))

    def _as_one_step(self) -> AbstractContextManager[None]:
        """Defer the checks, since the user's records lack the effect until the call returns."""
        return self._execution.checks.as_one_step()


def present_cut_off(execution: Execution[Any]) -> Absence | None:
    """Return the cut-off of the running client of ``concurrently``, while it lasts."""
    clients = execution.running_clients
    if clients is None or clients.running is None:
        return None
    clients.pauses.note_network_use(clients.running.client)
    return clients.pauses.cut_off_of(clients.running.client)


def events_get_through(execution: Execution[Any], deadline: float) -> bool:
    """Let a watch wait while its client is cut off. Return whether that ends by the deadline."""
    __tracebackhide__ = True
    if (cut_off := present_cut_off(execution)) is None:
        return True
    time = execution.time
    time.run_for(max(min(cut_off.end, deadline) - time.now, 0))
    has_ended = cut_off.end <= time.now
    cut_off.is_end_noticed |= has_ended
    return has_ended


def watch_break(
    execution: Execution[Any], ways: Iterable[WatchBreak] = (WatchBreak.RESET,)
) -> WatchBreak | None:
    """Return how the watch that the present call reads breaks, so that its new events are lost."""
    injector = None if execution.rule_run is None else execution.rule_run.injector
    if injector is None or not injector.may_lose:
        return None
    for way in ways:
        injector.offer(Interruption.BROKEN_WATCH, When.BEFORE, second=way.value)
    point = injector.inject(Interruption.BROKEN_WATCH, When.BEFORE)
    return None if point is None else WatchBreak(point.second)


def falls_silent(injector: Injector) -> bool:
    """Return whether the connection of the watch that the present call reads has been dropped."""
    if not injector.may_silence:
        return False
    injector.offer(Interruption.SILENT_WATCH, When.BEFORE)
    return injector.inject(Interruption.SILENT_WATCH, When.BEFORE) is not None
