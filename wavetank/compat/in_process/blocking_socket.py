"""In-memory sockets for blocking clients: the official Python client, requests, pykube.

A blocked read advances simulated time until the response arrives. The cluster keeps running in the
meantime. The operator's event loop does not, because blocking calls run inside it.
"""

from __future__ import annotations

from collections.abc import Callable
from io import BufferedReader, RawIOBase
from typing import Any

from wavetank.compat.in_process import REPLACEMENTS as REPLACEMENTS
from wavetank.compat.in_process.transport import DirectConnection
from wavetank.programs.operators.timer_queue import TimerQueue
from wavetank.programs.processes.connection import RequestHandler


class OperatorKilled(BaseException):
    """Raised in a blocking call to unwind it after the operator has been killed."""


class BlockingSocket:
    """The subset of the socket API that blocking HTTP clients use.

    ``is_up`` returns whether the operator is still running.
    """

    def __init__(self, agenda: TimerQueue, ask: RequestHandler, is_up: Callable[[], bool]) -> None:
        self._agenda, self._is_up = agenda, is_up
        self._connection = DirectConnection(ask)
        self.talk = self._connection.talk

    def sendall(self, data: Any) -> None:
        """Send ``data`` to the cluster."""
        self._connection.send(bytes(data))

    def send(self, data: Any) -> int:
        """Send all of ``data`` to the cluster and return its length."""
        self.sendall(data)
        return len(data)

    def recv(self, size: int) -> bytes:
        """Return up to ``size`` bytes from the cluster, advancing time until some arrive."""
        while self._is_up():
            if self._connection.received or self._connection.has_ended:
                return self._connection.read(size)
            self._agenda.go_on()
        raise OperatorKilled

    def makefile(self, *_: Any, **__: Any) -> BufferedReader:
        """Return a buffered reader for this socket."""
        return BufferedReader(_SocketReader(self))

    def settimeout(self, _: float | None) -> None:
        """Do nothing: a read never blocks for long."""

    def gettimeout(self) -> None:
        """Return None: the socket has no timeout."""

    def setsockopt(self, *_: Any) -> None:
        """Ignore socket options."""

    def shutdown(self, _: int) -> None:
        """Close the connection, whichever direction is given."""
        self.close()

    def close(self) -> None:
        """Close the client's end of the connection."""
        self._connection.close()

    def fileno(self) -> int:
        """Return -1: there is no file descriptor."""
        return -1


class _SocketReader(RawIOBase):
    def __init__(self, source: BlockingSocket) -> None:
        self._source = source

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        data = self._source.recv(len(buffer))
        buffer[: len(data)] = data
        return len(data)
