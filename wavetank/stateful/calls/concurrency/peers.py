"""The two ends of a connection between the user's code and a simulated server."""

from __future__ import annotations

from collections.abc import Callable
from errno import ECONNRESET, ETIMEDOUT
from functools import partial
from math import inf
from os import strerror
from typing import TYPE_CHECKING

from wavetank.core.interception.connections import BufferedConnection
from wavetank.core.runs.internal_errors import as_internal_error, is_internal_error
from wavetank.stateful.calls.concurrency.runaways import Limit
from wavetank.stateful.calls.failure_kinds import is_test_failure
from wavetank.stateful.calls.rule_errors import is_violation
from wavetank.stateful.calls.user_clock import present_execution

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.runtime import Runtime
    from wavetank.stateful.calls.concurrency.tasks import Task

_TLS_HANDSHAKE = b"\x16\x03"

BYTES_PER_STEP = 4_000
"""The bytes that a server sends, and a library parses, in the time of a cluster's small step."""


class ClientEnd(BufferedConnection):
    """The client's end. Its first bytes start a task that runs ``serve`` with the other end."""

    def __init__(
        self, runtime: Runtime, address: tuple[str, int], serve: Callable[[Peer], object]
    ) -> None:
        super().__init__(address)
        self.sent = bytearray()
        self.is_closed = False
        self._runtime = runtime
        self._serve = partial(serve, Peer(runtime, self))
        self._task: Task | None = None

    def send(self, data: bytes) -> None:
        """Send bytes. The server then acts for the caller."""
        __tracebackhide__ = True
        if self.has_ended or self.is_closed:
            self.on_change()
        elif self._task is None and data.startswith(_TLS_HANDSHAKE):
            self._runtime.network.start_tls()
        elif data:
            self._task = self._runtime.hand_to_server(self._task, self._run_server)
            self.sent += data
            self._runtime.check_limit(Limit.UNREAD_BYTES, len(self.sent))

    def close(self) -> None:
        """Close the connection."""
        if not (self.is_closed or self.has_ended) and self._task is not None:
            self._runtime.timeouts.note_close(self._task)
        self.is_closed = True

    def end(self) -> None:
        """Let go of the run, since a pool of the client's may keep the connection for good."""
        self.has_ended = True
        del self._runtime, self._serve, self._task

    def _run_server(self) -> None:
        # A server answers any request, and runs no code of the user's except the checks.
        __tracebackhide__ = True
        execution = present_execution()
        task = self._task
        assert execution is not None
        assert task is not None
        rule = execution.running
        try:
            self._serve()
        except Exception as error:
            is_own = is_test_failure(error) and not is_violation(execution, rule, error)
            if (is_own or is_internal_error(error)) and not task.is_ending:
                raise as_internal_error(error) from error
            raise
        finally:
            self.has_ended = True  # a client that is being ended is not woken
        self.on_change()


class Peer:
    """The server's end. Its waits are simulated, and are no calls."""

    def __init__(self, runtime: Runtime, client: ClientEnd) -> None:
        self._runtime = runtime
        self._client = client

    @property
    def is_closed(self) -> bool:
        """Whether the client has closed the connection."""
        return self._client.is_closed

    @property
    def has_input(self) -> bool:
        """Whether ``receive`` would not wait."""
        return bool(self._client.sent) or self.is_closed

    def receive(self) -> bytes:
        """Wait for the client's next bytes. There are none once it has closed the connection."""
        __tracebackhide__ = True
        self._runtime.wait(lambda: self.has_input)
        data = bytes(self._client.sent)
        self._client.sent.clear()
        return data

    def send(self, data: bytes) -> None:
        """Send bytes, which arrive at once."""
        if not (self.is_closed or self._client.has_ended):
            self._runtime.note_work(len(data) // BYTES_PER_STEP)
            self._client.deliver(data)
            self._runtime.check_limit(Limit.UNREAD_BYTES, len(self._client.received))

    def reset(self) -> None:
        """Break the connection."""
        self._break(ECONNRESET)

    def fall_silent(self) -> None:
        """Drop the connection as a NAT does, and wait until the client has noticed that.

        It closes the connection, or its keep-alive fails, or it sends bytes and gets a reset.
        """
        __tracebackhide__ = True
        seconds = self._client.keep_alive.seconds_to_notice
        has_acted = self.wait(lambda: self.has_input, None if seconds == inf else seconds)
        self._break(ECONNRESET if has_acted else ETIMEDOUT)

    def _break(self, code: int) -> None:
        if self._client.error is None:
            self._client.error = OSError(code, strerror(code))
            self._client.deliver(None)

    def wait(self, is_ready: Callable[[], object], timeout: float | None = None) -> bool:
        """Wait for a condition that a step of the model can make true. Return whether it is."""
        __tracebackhide__ = True
        return self._runtime.wait(is_ready, timeout, reads_model=True)

    def note_watch_timeout(self, seconds: float) -> None:
        """Record that the connection's watch ends, after the time that the client has set."""
        self._runtime.note_watch_timeout(seconds)
