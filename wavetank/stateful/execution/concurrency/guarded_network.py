"""Leads a procedure's connections to the simulated servers, and refuses those to other addresses.

No schedule controls a request to a real server, so a search would miss its races.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from socket import getaddrinfo
from typing import TYPE_CHECKING, Any, NoReturn
from urllib.parse import urlsplit

from wavetank.core.errors import BadInput
from wavetank.core.interception.host_names import (
    LOOPBACK,
    HostNames,
    format_address,
    known_address,
)
from wavetank.stateful.execution.concurrency.peers import ClientEnd, Peer

if TYPE_CHECKING:
    from wavetank.stateful.execution.concurrency.runtime import Runtime

_DEFAULT_PORTS = {"http": 80, "https": 443}


def parse_address(address: object) -> str:
    """Return the normal form of an argument of ``allow_connections``."""
    text = format_address(address)
    if text.startswith("/"):
        return text
    try:
        parts = urlsplit(text if "//" in text else f"//{text}")
        port = parts.port or _DEFAULT_PORTS.get(parts.scheme)
    except ValueError:
        port = None
    if port is None or not parts.hostname:
        raise BadInput(
            'allow_connections: expected "host:port", a URL or the path of a Unix socket, '
            f"found {address!r:.60}"
        )
    return _normal_form((parts.hostname, port))


def _normal_form(address: Any) -> str:
    if not isinstance(address, tuple):
        return str(address)
    host = known_address(address[0] or "") or address[0]
    return format_address((LOOPBACK if host == "::1" else host, address[1]))


class GuardedNetwork:
    """The ``Network`` of a procedure's run. ``allowed`` has the real addresses that it may use."""

    def __init__(self, runtime: Runtime, allowed: Collection[str]) -> None:
        self.servers: dict[str, Callable[[Peer], object]] = {}
        self.stray_connection = ""
        self._runtime = runtime
        self._allowed = allowed
        self._names = HostNames()

    def resolve(self, name: str) -> str | None:
        """Invent an address, so that no query leaves, and the connection's error has the name."""
        if not self._runtime.is_guarded or name in self._allowed_names():
            return None
        return known_address(name) or self._names.address_of(name)

    def _allowed_names(self) -> list[str]:
        hosts = (each.rpartition(":")[0] for each in self._allowed)
        return [each for each in hosts if known_address(each) is None]

    def connect(self, address: Any) -> ClientEnd | None:
        """Return a connection to a simulated server, or None if a real one is allowed."""
        __tracebackhide__ = True
        if (serve := self.servers.get(_normal_form(address))) is not None:
            return self._runtime.open(serve, (LOOPBACK, int(address[1])))
        self.check_destination(address)
        return None

    def check_destination(self, address: Any) -> None:
        """End the run, unless it may use a real address."""
        __tracebackhide__ = True
        if not self._runtime.is_guarded or self._is_allowed(address):
            return
        if isinstance(address, tuple):
            address = self._names.name_of(address[0]), address[1]
        name = format_address(address)
        self._runtime.refuse(
            f"connects to {name}, where no schedule controls its requests; use self.api_url, "
            f'self.kubeconfig or self.etcd_url, or for a mock self.allow_connections("{name}")'
        )

    def _is_allowed(self, address: Any) -> bool:
        if _normal_form(address) in self._allowed:
            return True
        names = (e for e in self._allowed_names() if f"{e}:{address[1]}" in self._allowed)
        return any(address[0] in _real_addresses(each) for each in names)

    def note_real_connection(self, address: Any) -> None:
        """Remember it if that is a simulated server's address, at which nothing really listens."""
        if _normal_form(address) in self.servers:
            self.stray_connection = format_address(address)

    def start_tls(self) -> NoReturn:
        """Refuse TLS."""
        __tracebackhide__ = True
        self._runtime.refuse("uses TLS, which the simulated servers lack; use their http:// URL")


def _real_addresses(name: str) -> list[str]:
    return [str(each[4][0]) for each in getaddrinfo(name, None)]
