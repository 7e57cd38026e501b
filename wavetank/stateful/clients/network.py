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
from contextlib import nullcontext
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
from wavetank.stateful.guard.guard import refuse_request_of_fork

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.client_log import Absence
    from wavetank.stateful.calls.injector import Injector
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

    It is injected as ``event``: ``when`` the request has had no effect, or after that effect.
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
    - ``failures``: those after which the server or a proxy may give up, shortest first.
    - ``send_late``: for a write, performs it after its caller has given up.
    - ``is_awaited``: the caller waits for the result. Otherwise ``timed_out`` is called at once.
    - ``connect_timeout``: the seconds after which the caller gives up if it is cut off.
    - ``has_given_up``: for a library, which keeps its own timeout, whether it no longer waits.
    - ``errors``: those that the server can answer instead.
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
        """Send it with :func:`exchange`, which the packages below ``clients/`` cannot import."""
        __tracebackhide__ = True
        return exchange(execution, self)

    def failure_seconds(self) -> list[float]:
        """Return each time that a failure can take, shortest first."""
        return sorted({min(each, self.timeout) for each in self.failures}) or [self.timeout]


def exchange[T](execution: Execution[Any], request: Request[T]) -> T:
    """Send the request of a rule's present call, and return what the caller gets."""
    __tracebackhide__ = True
    rule_run = execution.rule_run
    assert rule_run is not None
    refuse_request_of_fork(rule_run)
    injector = rule_run.injector
    began = execution.time.now
    if (seconds := _failure_by_cut_off(execution, request, began)) is not None:
        return _lose_request(execution, request, seconds, MAX_LATE_SECONDS)
    may_lose_request = injector.may_lose and not execution.kubectl.expects_rejection
    if may_lose_request and (lost := injector.inject(Interruption.LOST_REQUEST, When.BEFORE)):
        return _lose_request(execution, request, _planned_seconds(request, lost), lost.second)
    if may_lose_request and (error := _inject_error(injector, request, When.BEFORE)):
        return _answer_with_error(execution, request, error, None)

    steps = execution.step_count
    reply = request.send()
    has_acted = execution.step_count > steps
    may_lose_reply = has_acted and injector.may_lose and bool(reply)
    if may_lose_reply and (lost := injector.inject(Interruption.LOST_REPLY, When.AFTER)):
        return time_out(execution, request, _planned_seconds(request, lost), reply)
    if may_lose_reply and (error := _inject_error(injector, request, When.AFTER)):
        return _answer_with_error(execution, request, error, reply)

    rule_run.calls.pass_reply()
    if present_cut_off(execution) is not None:
        with execution.checks.as_one_step():
            seconds = _failure_by_cut_off(execution, request, began)
            if seconds is not None:
                return time_out(execution, request, seconds, reply)

    rule_run.calls.note_result(reply)
    # A place stores no length that only the caller decides, so that an edit can change it.
    lengths = request.failure_seconds() if request.failures else [0]
    is_sent = has_acted or execution.kubectl.error is not None  # unless it has nothing to change
    late = MAX_LATE_SECONDS if is_sent and request.send_late is not None else 0
    for seconds in lengths:
        if may_lose_reply:
            injector.offer(Interruption.LOST_REPLY, When.AFTER, pause=seconds)
        if may_lose_request:
            injector.offer(Interruption.LOST_REQUEST, When.BEFORE, second=late, pause=seconds)
    for error in request.errors:
        if may_lose_reply if error.when is When.AFTER else may_lose_request:
            injector.offer(error.event, error.when)
    return reply


def _inject_error[T](injector: Injector, request: Request[T], when: When) -> ErrorStatus[T] | None:
    possible = (each for each in request.errors if each.when is when)
    return next((each for each in possible if injector.inject(each.event, when)), None)


def _answer_with_error[T](
    execution: Execution[Any], request: Request[T], error: ErrorStatus[T], reply: T | None
) -> T:
    """Let the present call get an error instead of its ``reply``, unless the caller gives up."""
    __tracebackhide__ = True
    assert execution.rule_run is not None
    result = error.result
    with nullcontext() if reply is None else execution.checks.as_one_step():
        if error.seconds and not _wait(execution, request, error.seconds):
            result = request.timed_out(reply, error.seconds)
    return execution.rule_run.calls.noted(result)


def time_out[T](
    execution: Execution[Any], request: Request[T], seconds: float, reply: T | None = None
) -> T:
    """Let the present call fail after that many seconds. Other clients go on meanwhile.

    If it has a ``reply``, it has had an effect that the user's records lack until it returns.
    """
    __tracebackhide__ = True
    assert execution.rule_run is not None
    execution.rule_run.calls.note_loss(is_reply=reply is not None)
    if seconds and request.is_awaited:
        with nullcontext() if reply is None else execution.checks.as_one_step():
            _wait(execution, request, seconds)
    return execution.rule_run.calls.noted(request.timed_out(reply, seconds))


def _lose_request[T](
    execution: Execution[Any], request: Request[T], seconds: float, late: int
) -> T:
    """Let the present call time out without an effect. A write may be that many seconds late."""
    __tracebackhide__ = True
    assert execution.rule_run is not None
    result = time_out(execution, request, seconds)
    if late and request.send_late is not None:
        execution.rule_run.injector.hold_write(request.send_late, late)
    return result


def _wait(execution: Execution[Any], request: Request[Any], seconds: float) -> bool:
    """Let that many seconds pass. Return False as soon as the caller gives up."""
    __tracebackhide__ = True
    if request.has_given_up is None:
        execution.time.run_for(seconds)
        return True
    if request.has_given_up():
        return False
    return not execution.time.run_until(request.has_given_up, execution.time.after(seconds))


def present_cut_off(execution: Execution[Any]) -> Absence | None:
    """Return the cut-off of the running client of ``concurrently``, while it lasts."""
    clients = execution.running_clients
    if clients is None or clients.running is None:
        return None
    clients.pauses.note_network_use(clients.running.client)
    return clients.pauses.cut_off_of(clients.running.client)


def _failure_by_cut_off(
    execution: Execution[Any], request: Request[Any], began: float
) -> float | None:
    """Return the further seconds after which a cut-off fails a call, or else wait for its end."""
    __tracebackhide__ = True
    if (cut_off := present_cut_off(execution)) is None:
        return None
    now = execution.time.now
    if request.failures:
        cut_off.may_fail_quickly = True
        if cut_off.fails_quickly:
            return request.failure_seconds()[0]
    patience = max(min(request.timeout, request.connect_timeout) - (now - began), 0)
    if now + patience <= cut_off.end or not request.is_awaited:
        return patience
    cut_off.is_end_noticed |= patience < inf  # the request would time out in a longer cut-off
    has_waited = _wait(execution, request, cut_off.end - now)
    cut_off.is_end_noticed |= has_waited or cut_off.end <= execution.time.now
    return None if has_waited else 0


def events_get_through(execution: Execution[Any], deadline: float) -> bool:
    """Let a watch wait while its client is cut off. Return whether that ends by the deadline."""
    __tracebackhide__ = True
    if (cut_off := present_cut_off(execution)) is None:
        return True
    execution.time.run_for(max(min(cut_off.end, deadline) - execution.time.now, 0))
    cut_off.is_end_noticed |= cut_off.end <= execution.time.now
    return cut_off.end <= execution.time.now


def watch_break(
    execution: Execution[Any], ways: Iterable[WatchBreak] = (WatchBreak.RESET,)
) -> WatchBreak | None:
    """Return how the watch that the present call reads breaks, so that its new events are lost."""
    injector = None if execution.rule_run is None else execution.rule_run.injector
    if injector is None or not injector.may_lose:
        return None
    for way in ways:
        injector.offer(Interruption.BROKEN_WATCH, When.BEFORE, second=way.value)
    place = injector.inject(Interruption.BROKEN_WATCH, When.BEFORE)
    return None if place is None else WatchBreak(place.second)


def falls_silent(injector: Injector) -> bool:
    """Return whether the connection of the watch that the present call reads has been dropped."""
    if not injector.may_silence:
        return False
    injector.offer(Interruption.SILENT_WATCH, When.BEFORE)
    return injector.inject(Interruption.SILENT_WATCH, When.BEFORE) is not None


def _planned_seconds(request: Request[Any], place: Place) -> float:
    return min(place.pause, request.timeout) if request.failures else request.timeout
