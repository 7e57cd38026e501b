"""TCP keep-alive: the time in which a kernel notices that an idle connection has been dropped."""

from __future__ import annotations

import socket
from math import ceil, inf

from attrs import evolve, frozen

_TCP_OPTIONS = {
    "TCP_KEEPIDLE": "idle",
    "TCP_KEEPALIVE": "idle",  # on macOS
    "TCP_KEEPINTVL": "interval",
    "TCP_KEEPCNT": "probes",
    "TCP_USER_TIMEOUT": "user_timeout_ms",
}

_FIELDS = {
    (socket.SOL_SOCKET, socket.SO_KEEPALIVE): "is_on",
    **{
        (socket.IPPROTO_TCP, getattr(socket, option)): name
        for option, name in _TCP_OPTIONS.items()
        if hasattr(socket, option)
    },
}


@frozen
class KeepAlive:
    """The keep-alive options of a socket. The defaults are Linux's, on any platform."""

    is_on: bool = False
    idle: float = 7200
    interval: float = 75
    probes: int = 9
    user_timeout_ms: int = 0

    def with_option(self, level: int, option: int, value: object) -> KeepAlive:
        """Return the options after a call of ``setsockopt``."""
        name = _FIELDS.get((level, option))
        if name is None:
            return self
        if isinstance(value, bytes | bytearray):
            value = memoryview(value[:4]).cast("i")[0]
        return evolve(self, **{name: value})  # type: ignore[arg-type]

    @property
    def seconds_to_notice(self) -> float:
        """The longest time from a drop until a read fails.

        As in ``tcp_keepalive_timer`` (net/ipv4/tcp_timer.c), ``TCP_USER_TIMEOUT`` replaces the
        number of probes. Without probes it has no effect, since a reader sends nothing.
        """
        if not self.is_on:
            return inf
        probes = self.probes
        if self.user_timeout_ms:
            probes = max(ceil((self.user_timeout_ms / 1000 - self.idle) / self.interval), 1)
        return self.idle + probes * self.interval
