"""An asyncio transport that calls the simulated API server directly."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable

from wavetank.compat.in_process import REPLACEMENTS as REPLACEMENTS
from wavetank.programs.processes.connection import ServerConnection
from wavetank.programs.serve.handler import IncomingRequest

SERVER_ADDRESS, HERE = ("127.0.0.1", 6443), ("127.0.0.1", 40000)


class _FakeSocket:
    """The socket attributes that clients read from a transport."""

    family = socket.AF_INET

    def getpeername(self) -> tuple[str, int]:
        return SERVER_ADDRESS

    def getsockname(self) -> tuple[str, int]:
        return HERE

    def setsockopt(self, *_: int) -> None:
        """Ignore socket options."""

    def fileno(self) -> int:
        return -1


class MemoryTransport(asyncio.Transport):
    """The client's end of an in-memory connection."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        protocol: asyncio.BaseProtocol,
        ask: Callable[[ServerConnection, IncomingRequest], None],
    ) -> None:
        super().__init__({"peername": SERVER_ADDRESS, "sockname": HERE, "socket": _FakeSocket()})
        self._loop, self._protocol = loop, protocol
        self.talk = ServerConnection(ask, self._arrive, self._hang_up)
        self._waiting: list[bytes] = []
        self._is_paused = self._is_closing = self._has_ended = False

    def _arrive(self, data: bytes) -> None:
        self._waiting.append(data)
        self._loop.call_soon(self._hand_over)

    def _hand_over(self) -> None:
        while self._waiting and not self._is_paused and not self._is_closing:
            data = self._waiting.pop(0)
            if isinstance(self._protocol, asyncio.Protocol):
                self._protocol.data_received(data)
        if self._has_ended and not self._waiting and not self._is_closing:
            if isinstance(self._protocol, asyncio.Protocol):
                self._protocol.eof_received()
            self.close()

    def _hang_up(self) -> None:
        self._has_ended = True
        if not self._loop.is_closed():
            self._loop.call_soon(self._hand_over)

    def write(self, data: bytes | bytearray | memoryview) -> None:
        """Send ``data`` to the cluster."""
        if not self._is_closing:
            self.talk.receive(bytes(data))

    def close(self) -> None:
        """Close the client's end of the connection."""
        if self._is_closing:
            return
        self._is_closing = True
        self.talk.is_closed = True
        self._loop.call_soon(self._protocol.connection_lost, None)

    abort = close

    def is_closing(self) -> bool:
        """Return whether the transport is closing or closed."""
        return self._is_closing

    def pause_reading(self) -> None:
        """Buffer incoming data instead of delivering it."""
        self._is_paused = True

    def resume_reading(self) -> None:
        """Deliver buffered data and resume reading."""
        self._is_paused = False
        self._loop.call_soon(self._hand_over)

    def is_reading(self) -> bool:
        """Return whether incoming data is being delivered."""
        return not self._is_paused

    def get_write_buffer_size(self) -> int:
        """Return 0: writes are never buffered."""
        return 0

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        """Do nothing: there is no write buffer."""

    def can_write_eof(self) -> bool:
        """Return False: HTTP does not need half-closed connections."""
        return False

    def set_protocol(self, protocol: asyncio.BaseProtocol) -> None:
        """Set the protocol that receives data from now on."""
        self._protocol = protocol

    def get_protocol(self) -> asyncio.BaseProtocol:
        """Return the protocol that receives data."""
        return self._protocol
