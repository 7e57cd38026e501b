"""Leaves TLS out of the simulated connections, which are in memory and carry plain HTTP."""

from __future__ import annotations

import ssl
from typing import Any

from wavetank.programs.operators.sandbox.scheduler import Scheduler


class _PlaintextSSLObject:
    """An ``SSLObject`` that copies bytes, for clients that do their own I/O, such as anyio."""

    def __init__(self, incoming: ssl.MemoryBIO, outgoing: ssl.MemoryBIO) -> None:
        self._incoming = incoming
        self.write = outgoing.write

    def read(self, size: int = 1024) -> bytes:
        if not self._incoming.pending and not self._incoming.eof:
            raise ssl.SSLWantReadError
        return self._incoming.read(size)

    def __getattr__(self, name: str) -> Any:
        """Return a method that does nothing: the handshake and the shutdown have no effect."""
        return lambda *_, **__: None


def install_plaintext_tls(scheduler: Scheduler) -> None:
    """Patch this process. Nothing changes in a run without mocks and without a token."""
    context: Any = ssl.SSLContext
    real_bio = context.wrap_bio

    def wrap_bio(self: Any, incoming: Any, outgoing: Any, *args: Any, **options: Any) -> Any:
        if scheduler.skips_tls:
            return _PlaintextSSLObject(incoming, outgoing)
        return real_bio(self, incoming, outgoing, *args, **options)

    context.wrap_bio = wrap_bio
