"""The client's end of an in-memory connection, which sockets and asyncio transports read."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable


class BufferedConnection(ABC):
    """A connection to the simulated API server. A subclass decides how its bytes travel.

    ``received`` holds unread bytes, and ``on_change`` is called when it or ``has_ended`` changes.
    """

    def __init__(self) -> None:
        self.received = bytearray()
        self.has_ended = False
        self.on_change: Callable[[], object] = lambda: None

    @abstractmethod
    def send(self, data: bytes) -> None:
        """Send bytes to the API server."""

    @abstractmethod
    def close(self) -> None:
        """Close the connection."""

    def deliver(self, data: bytes | None = None) -> None:
        """Take bytes from the API server, or None if it has closed the connection."""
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
