"""Resolves host names without a real resolver, so that a connection can be traced to its name."""

from __future__ import annotations

import socket
from ipaddress import IPv4Address, ip_address
from typing import Any

LOOPBACK = "127.0.0.1"

_OTHER_LOOPBACKS = ("::1", "0.0.0.0", "::")

_FIRST_ADDRESS = IPv4Address("198.18.0.1")
"""Host names resolve to addresses from here on, which are reserved for tests."""


def known_address(name: str) -> str | None:
    """Return the address of this computer's names, or the address that ``name`` is already."""
    if name == LOOPBACK or name.lower() in ("", "localhost", socket.gethostname().lower()):
        return LOOPBACK
    try:
        return str(ip_address(name))
    except ValueError:
        return None


def format_address(address: Any) -> str:
    """Return ``host:port``, or the path of a Unix socket."""
    return ":".join(map(str, address[:2])) if isinstance(address, tuple) else str(address)


def normal_address(address: Any) -> str:
    """Like :func:`format_address`, with one spelling for all that mean this computer."""
    if not isinstance(address, tuple):
        return str(address)
    name = str(address[0] or "").lower().removesuffix(".")
    host = known_address(name) or name
    return format_address((LOOPBACK if host in _OTHER_LOOPBACKS else host, address[1]))


class HostNames:
    """The addresses that have been invented for names."""

    def __init__(self) -> None:
        self._addresses: dict[str, str] = {}

    def address_of(self, name: str) -> str:
        """Return the address of a name."""
        return self._addresses.setdefault(name, str(_FIRST_ADDRESS + len(self._addresses)))

    def name_of(self, host: str) -> str:
        """Return the name for which an address was invented, or else the argument."""
        return next((name for name, each in self._addresses.items() if each == host), host)
