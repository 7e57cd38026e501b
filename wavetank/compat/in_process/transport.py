"""An asyncio transport that calls the simulated API server directly."""

from __future__ import annotations

import asyncio

from wavetank.compat.in_process import REPLACEMENTS as REPLACEMENTS
from wavetank.programs.operators.sandbox import transport
from wavetank.programs.operators.sandbox.connection import BufferedConnection
from wavetank.programs.processes.connection import RequestHandler, ServerConnection


class DirectConnection(BufferedConnection):
    """A connection whose other end, ``talk``, is in this process."""

    def __init__(self, ask: RequestHandler) -> None:
        super().__init__()
        self.talk = ServerConnection(ask, self.deliver, self.deliver)

    def send(self, data: bytes) -> None:
        """Send bytes to the API server."""
        self.talk.receive(data)

    def close(self) -> None:
        """Close the client's end of the connection."""
        self.talk.is_closed = True


class MemoryTransport(transport.MemoryTransport):
    """The client's end of an in-memory connection."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, protocol: asyncio.BaseProtocol, ask: RequestHandler
    ) -> None:
        connection = DirectConnection(ask)
        super().__init__(loop, protocol, connection)
        self.talk = connection.talk
