"""Adds a remark to the calls where a client's own timeout ends a request or a watch."""

from __future__ import annotations

from collections.abc import Callable

from wavetank.core.traces.places import format_seconds
from wavetank.stateful.calls.call_recorder import CallRecorder
from wavetank.stateful.calls.call_records import CallRecord, Topic
from wavetank.stateful.calls.concurrency.tasks import Task


class ClientTimeouts:
    """Follows the connections of one call of a procedure, and the deadlines of their clients."""

    def __init__(self, calls: CallRecorder, is_program_running: Callable[[], bool]) -> None:
        self._calls = calls
        self._is_program_running = is_program_running
        self._first_and_last_calls: dict[Task, list[CallRecord]] = {}
        self._last_timeouts: dict[int, float] = {}

    def note_call(self, connection: Task, call: CallRecord) -> None:
        """Record the first and the latest call of a connection."""
        self._first_and_last_calls.setdefault(connection, [call, call])[-1] = call

    def note_timeout(self, client: int) -> None:
        """Record that a client has waited until its own deadline, as on a socket."""
        self._last_timeouts[client] = self._calls.second

    def note_close(self, connection: Task) -> None:
        """Record that a client closes a connection which the server has not ended.

        The client gives up if it has just waited until a deadline, and the server was silent.
        """
        if connection not in self._first_and_last_calls or not self._is_program_running():
            return
        first, last = self._first_and_last_calls[connection]
        now = self._calls.second
        silence = now - (last.second if last.answered is None else last.answered[1])
        if silence > 0 and self._last_timeouts.get(connection.client) == now:
            text = f"gives up {first.request} after {format_seconds(now - first.second)} s"
            if silence < now - first.second:
                text += f", the last {format_seconds(silence)} s without data"
            origin = self._calls.new_record("close", ()).by_caller_of(first)
            self._calls.add_remark(origin, Topic.TIMEOUT, text, first.request)

    def note_watch_timeout(self, connection: Task, seconds: float) -> None:
        """Record that a connection's watch ends, after the time that its client has set."""
        first, _ = self._first_and_last_calls[connection]
        origin = self._calls.new_record("end", ()).by_caller_of(first)
        text = f"reaches timeoutSeconds={format_seconds(seconds)} in {first.request}"
        self._calls.add_remark(origin, Topic.WATCH_TIMEOUT, text, first.request)
