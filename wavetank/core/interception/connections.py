"""The client's end of an in-memory connection, which sockets and asyncio transports read."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable

from wavetank.core.interception.keep_alive import KeepAlive


class BufferedConnection(ABC):
    """A connection to the simulated server at ``address``. A subclass decides how bytes travel.

    ``received`` holds unread bytes, and ``on_change`` is called when it or ``has_ended`` changes.
    Another thread may call it, so it must wake an event loop with ``call_soon_threadsafe``.
    If the connection has broken, a reader gets its ``error`` after those bytes.
    ``keep_alive`` has the options of its socket.
    """

    def __init__(self, address: tuple[str, int]) -> None:
        self.address = address
        self.received = bytearray()
        self.has_ended = False
        self.error: OSError | None = None
        self.keep_alive = KeepAlive()
        self.on_change: Callable[[], object] = lambda: None

    @property
    def is_readable(self) -> bool:
        """Whether a read would not wait."""
        return bool(self.received) or self.has_ended

    @abstractmethod
    def send(self, data: bytes) -> None:
        """Send bytes to the server."""

    @abstractmethod
    def close(self) -> None:
        """Close the connection."""

    def set_option(self, level: int, option: int, value: object) -> None:
        """Apply a call of ``setsockopt``."""
        self.keep_alive = self.keep_alive.with_option(level, option, value)

    def deliver(self, data: bytes | None = None) -> None:
        """Take bytes from the server, or None if it has closed the connection."""
        if data is None:
            self.has_ended = True
        else:
            self.received += data
        self.on_change()

    def read(self, size: int | None = None) -> bytes:
        """Remove and return up to ``size`` unread bytes, or all of them."""
        data = bytes(self.received[:size])
        del self.received[:size]
        return data
