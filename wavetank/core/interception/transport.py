"""An asyncio transport over an in-memory connection to a simulated server."""

from __future__ import annotations

import asyncio
import socket
from typing import Any

from wavetank.core.interception.connections import BufferedConnection
from wavetank.core.interception.host_names import LOOPBACK

HERE = (LOOPBACK, 40000)


class _FakeSocket:
    """The socket attributes that clients read from a transport."""

    family = socket.AF_INET

    def __init__(self, connection: BufferedConnection) -> None:
        self._connection = connection

    def getpeername(self) -> tuple[str, int]:
        return self._connection.address

    def getsockname(self) -> tuple[str, int]:
        return HERE

    def setsockopt(self, level: int, option: int, value: object, _length: int = 0) -> None:
        self._connection.set_option(level, option, value)

    def fileno(self) -> int:
        return -1


class MemoryTransport(asyncio.Transport):
    """The client's end of an in-memory connection."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        protocol: asyncio.BaseProtocol,
        connection: BufferedConnection,
    ) -> None:
        peer = connection.address
        super().__init__({"peername": peer, "sockname": HERE, "socket": _FakeSocket(connection)})
        self._loop = loop
        self._protocol = protocol
        self._connection = connection
        self._is_paused = self._is_closing = False
        connection.on_change = self._schedule

    def _schedule(self) -> None:
        if not self._loop.is_closed():
            self._loop.call_soon_threadsafe(self._hand_over)

    def _hand_over(self) -> None:
        """Pass the received data to the protocol, unless reading is paused."""
        protocol: Any = self._protocol
        connection = self._connection
        if connection.received and self.is_reading():
            protocol.data_received(connection.read())
        if connection.has_ended and not connection.received and not self._is_closing:
            if connection.error is None:
                protocol.eof_received()
            self.close()

    def write(self, data: bytes | bytearray | memoryview) -> None:
        """Send ``data`` to the server."""
        if not self._is_closing:
            self._connection.send(bytes(data))

    def close(self) -> None:
        """Close the client's end of the connection."""
        if self._is_closing:
            return
        self._is_closing = True
        self._connection.close()
        if not self._loop.is_closed():
            self._loop.call_soon(self._protocol.connection_lost, self._connection.error)

    abort = close

    def is_reading(self) -> bool:
        """Return whether incoming data is being delivered."""
        return not self._is_paused and not self._is_closing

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

    def get_write_buffer_size(self) -> int:
        """Return 0: writes are never buffered."""
        return 0

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        """Do nothing: there is no write buffer."""

    def can_write_eof(self) -> bool:
        """Return False: HTTP does not need half-closed connections."""
        return False

    def write_eof(self) -> None:
        """Do nothing. anyio calls this before it closes a stream."""

    def set_protocol(self, protocol: asyncio.BaseProtocol) -> None:
        """Set the protocol that receives data from now on."""
        self._protocol = protocol

    def get_protocol(self) -> asyncio.BaseProtocol:
        """Return the protocol that receives data."""
        return self._protocol
