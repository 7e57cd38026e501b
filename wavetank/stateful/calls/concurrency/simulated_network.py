"""Leads a procedure's connections to the simulated servers.

Any other connection is real, and passes the checks of ``stateful/guard/``.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import TYPE_CHECKING, Any, NoReturn

from wavetank.core.interception.host_names import LOOPBACK, HostNames, known_address, normal_address
from wavetank.stateful.calls.concurrency.peers import ClientEnd, Peer

if TYPE_CHECKING:
    from wavetank.stateful.calls.concurrency.runtime import Runtime


class SimulatedNetwork:
    """The ``Network`` of a procedure's run. ``allowed`` has the real addresses that it may use."""

    def __init__(self, runtime: Runtime, allowed: Collection[str]) -> None:
        self.servers: dict[str, Callable[[Peer], object]] = {}
        self.names = HostNames()
        self._runtime = runtime
        self._allowed = allowed

    def resolve(self, name: str) -> str | None:
        """Invent an address, so that no query leaves, and the connection's error has the name."""
        if not self._runtime.needs_schedule or name.lower() in self._allowed_names():
            return None
        return known_address(name) or self.names.address_of(name)

    def _allowed_names(self) -> list[str]:
        hosts = (each.rpartition(":")[0] for each in self._allowed)
        return [each for each in hosts if known_address(each) is None]

    def connect(self, address: Any) -> ClientEnd | None:
        """Return a connection to a simulated server, or None for a real one."""
        __tracebackhide__ = True
        if (serve := self.servers.get(normal_address(address))) is not None:
            return self._runtime.open(serve, (LOOPBACK, int(address[1])))
        return None

    def start_tls(self) -> NoReturn:
        """Refuse TLS."""
        __tracebackhide__ = True
        self._runtime.refuse("uses TLS, which the simulated servers lack; use their http:// URL")
