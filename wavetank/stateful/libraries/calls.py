"""Makes a library's requests calls of the procedure, and sends them through its network."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from math import inf
from typing import Any, NoReturn

from wavetank.core.traces.places import QUICK_FAILURE_SECONDS, Interruption
from wavetank.stateful.calls.call_records import CallRecord
from wavetank.stateful.calls.concurrency.peers import Peer
from wavetank.stateful.clients.network import ErrorStatus, Request, events_get_through, falls_silent
from wavetank.stateful.execution.execution import Execution
from wavetank.stateful.guard.guard import refuse_request_of_fork
from wavetank.stateful.libraries.own_checks import cached_own_checks
from wavetank.stateful.pass_warnings import NO_ACCEPTED_REQUEST, Unreached, is_plain_test
from wavetank.stateful.runtime.callers import NotSimulated
from wavetank.stateful.user_code.call_sites import CallName
from wavetank.stateful.user_code.statements import expects_refusal

BROKEN_CONNECTION = "the connection breaks"
SERVER_DOWN = f"{BROKEN_CONNECTION}: the API server is down"
GIVEN_UP = "the client gives up"
SILENCE = "the connection is dropped without a reset, so nothing more arrives"

_WATCH_FAILURES = (Interruption.BROKEN_WATCH, Interruption.SILENT_WATCH)


class Outcome[T]:
    """The result of a request, with its ``text`` for a report. It is false if the request failed.

    Without a ``response``, the connection breaks.
    """

    def __init__(self, response: T | None, text: str, *, is_ok: bool) -> None:
        self.response = response
        self.text = text
        self.error = "" if is_ok else text

    def __bool__(self) -> bool:
        return not self.error

    def __repr__(self) -> str:
        return self.text


class Calls:
    """The calls of one connection, whose server's end is ``peer``."""

    def __init__(self, execution: Execution[Any], peer: Peer) -> None:
        rule_run = execution.rule_run
        assert rule_run is not None
        assert rule_run.runtime is not None
        self.execution = execution
        self.time = execution.time
        self.peer = peer
        self._rule_run = rule_run
        self._runtime = rule_run.runtime
        self._injector = rule_run.injector
        self._recorder = rule_run.calls
        self._has_watch = False

    @contextmanager
    def _making(
        self, name: str, target: str, contents: str, *, is_read: bool
    ) -> Iterator[CallRecord]:
        __tracebackhide__ = True
        refuse_request_of_fork(self._rule_run)
        call_name = CallName(f"{name}({target})", (target,))
        is_spared = is_read and self._is_own_check()
        with (
            self._injector.sparing() if is_spared else nullcontext(),
            self._recorder.making_call(call_name, sys._getframe()) as record,
        ):
            record.note_arguments([target], {})
            record.note_contents(contents)
            yield record

    def _is_own_check(self) -> bool:
        origin = self._runtime.origin(sys._getframe())
        is_check = self.execution.test.state_of(cached_own_checks)
        return is_check(origin, (self._rule_run.file, self._rule_run.log.file))

    def request[T](
        self,
        name: str,
        target: str,
        contents: str,
        *,
        send: Callable[[], Outcome[T]],
        send_late: Callable[[], object] | None,
        timeout: tuple[float, Outcome[T]],
        errors: Sequence[ErrorStatus[Outcome[Any]]] = (),
    ) -> Outcome[T]:
        """Make a call such as ``api.get``, about the object or key ``target``.

        If its request or reply is lost, the connection breaks, either soon or after the seconds of
        ``timeout``. A write, which has ``send_late``, then gets that outcome from the server
        instead. The library may give up before then. The server may also answer with one of
        the ``errors``.
        """
        __tracebackhide__ = True
        slow_seconds, slow_outcome = timeout

        def timed_out(reply: Outcome[T] | None, seconds: float) -> Outcome[T]:
            effect = "" if reply is None else f" (the server's reply was: {reply.text})"
            if self.peer.is_closed:
                return Outcome(None, GIVEN_UP + effect, is_ok=False)
            if seconds < slow_seconds or send_late is None:
                return Outcome(None, BROKEN_CONNECTION + effect, is_ok=False)
            return Outcome(slow_outcome.response, slow_outcome.text + effect, is_ok=False)

        request = Request(
            send,
            timed_out,
            failures=(QUICK_FAILURE_SECONDS, slow_seconds),
            send_late=send_late,
            has_given_up=lambda: self.peer.is_closed,
            errors=errors,
        )
        with self._making(name, target, contents, is_read=send_late is None):
            self.time.note_request()
            return request.exchange(self.execution)

    def note_watch(self) -> None:
        """Record that the connection has a watch, which can fall silent."""
        self._has_watch = True
        self._injector.note_watch()

    def deliver[T](
        self,
        name: str,
        target: str,
        take: Callable[[], Outcome[T]],
        describe_pending: Callable[[], str] = str,
    ) -> Outcome[T]:
        """Make the call in which a watch gets its news. That waits while its client is cut off.

        If the watch falls silent instead, this returns once its client has noticed that.
        ``describe_pending`` returns the events that the watch has yet to deliver, or "".
        """
        __tracebackhide__ = True
        with self._making(name, target, target, is_read=True) as record:
            events_get_through(self.execution, inf)
            outcome: Outcome[T] = Outcome(None, GIVEN_UP, is_ok=False)
            is_watching = self._has_watch and not self.peer.is_closed
            is_silent = is_watching and falls_silent(self._injector)
            if is_silent:
                outcome = Outcome(None, SILENCE, is_ok=False)
            elif not self.peer.is_closed:
                outcome = take()
            if any(each.event in _WATCH_FAILURES for each in record.injected):
                record.note_missed(describe_pending())
            self._recorder.note_result(outcome)
        if is_silent:
            self.peer.fall_silent()
        return outcome

    def note_answer(self, request: str, outcome: Outcome[Any]) -> None:
        """Record an answer about the server's data. A test needs one that it has intended."""
        gaps = self.execution.gaps
        if gaps.get(NO_ACCEPTED_REQUEST) == "":
            return
        if outcome or self._is_refusal_expected():
            gaps[NO_ACCEPTED_REQUEST] = ""
        else:
            cause = f"no request of a library was accepted: {request}: {outcome}"
            gaps[NO_ACCEPTED_REQUEST] = Unreached(cause)

    def _is_refusal_expected(self) -> bool:
        # A plain test has one run, and passes only if its code is content with the answer.
        if is_plain_test(self.execution.machine):
            return True
        lines = self._runtime.origin(sys._getframe()).lines
        return any(expects_refusal(each.file, each.number) for each in lines)

    def refuse(self, feature: str, advice: str) -> NoReturn:
        """End the test, because a library needs something that is not simulated."""
        __tracebackhide__ = True
        problem = f"{self.users_line()}{feature} is not simulated; {advice}"
        self._rule_run.stop(NotSimulated(problem))

    def users_line(self) -> str:
        """Return the line that has led to the request, as in ``test_lock.py:12: ``."""
        return self._runtime.users_line()
