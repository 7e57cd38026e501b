"""Rejects the requests of child processes to the simulated server, which cannot answer them."""

from __future__ import annotations

import json
import os
import socket
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from threading import Event, Thread
from typing import Any

from wavetank.core.interception.threads import join_really, start_really
from wavetank.stateful.guard.guard import Guard
from wavetank.stateful.guard.simulated_address import FORKED_REFUSAL, listen_on_server_port
from wavetank.stateful.runtime.callers import NotSimulated

_ACCEPT_SECONDS = 0.02
_READ_SECONDS = 1


class ChildRequests:
    """A real listener that turns each request of a child process into a refusal of ``guard``."""

    def __init__(self, guard: Guard) -> None:
        self._guard = guard
        self._error = NotSimulated(guard.CHILD_REQUEST)
        self._listeners: list[tuple[Thread, Event]] = []

    @contextmanager
    def listening(self) -> Iterator[None]:
        """Accept requests during the block, which starts a process, and answer them from its end.

        A fork in the block would warn of an earlier thread. An error has the latest block's line.
        """
        self._error = self._guard.error_here(self._guard.CHILD_REQUEST)
        if self._listeners:
            yield
            return
        process = os.getpid()
        listener = listen_on_server_port()
        listener.settimeout(_ACCEPT_SECONDS)
        try:
            yield
        finally:
            if os.getpid() == process:
                self._answer(listener)
            else:
                listener.close()

    def _answer(self, listener: socket.SocketType) -> None:
        is_closed = Event()
        thread = Thread(target=self._reject_requests, args=(listener, is_closed), daemon=True)
        start_really(thread)
        self._listeners.append((thread, is_closed))

    def close(self) -> None:
        """Stop listening, until the next block of :meth:`listening`."""
        while self._listeners:
            thread, is_closed = self._listeners.pop()
            is_closed.set()
            join_really(thread)

    def _reject_requests(self, listener: Any, is_closed: Event) -> None:
        with closing(listener):
            while not is_closed.is_set():
                with suppress(OSError):
                    self._reject(socket.SocketType(fileno=listener._accept()[0]))

    def _reject(self, connection: socket.SocketType) -> None:
        with closing(connection):
            connection.settimeout(_READ_SECONDS)
            request = b""
            with suppress(OSError):
                request = connection.recv(2**16)
            if not request.startswith(self._guard.HARMLESS_REQUESTS):
                self._guard.note_refusal(self._error_for(request))
            connection.sendall(_rejection(self._guard.CHILD_REQUEST))

    def _error_for(self, request: bytes) -> NotSimulated:
        if request.startswith(FORKED_REFUSAL):
            return NotSimulated(request.removeprefix(FORKED_REFUSAL).decode(errors="replace"))
        return self._error


def _rejection(problem: str) -> bytes:
    status = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 403}
    body = json.dumps(status | {"reason": "Forbidden", "message": f"wavetank: {problem}"})
    head = "HTTP/1.1 403 Forbidden\r\nContent-Type: application/json\r\nConnection: close"
    return f"{head}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
