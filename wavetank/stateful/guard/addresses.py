"""Parses and compares the addresses of real servers, which are kept in their normal form."""

from __future__ import annotations

import socket
from collections.abc import Collection
from contextlib import suppress
from functools import lru_cache
from typing import Any
from urllib.parse import urlsplit

from wavetank.core.errors import BadInput
from wavetank.core.interception.host_names import format_address, known_address, normal_address

_DEFAULT_PORTS = {"http": 80, "https": 443, "socks5": 1080, "socks5h": 1080}


def address_of_url(url: str, scheme: str = "") -> tuple[str, int] | None:
    """Return the host and port of a URL or of ``host:port``. ``scheme`` is the default one."""
    with suppress(ValueError):
        parts = urlsplit(url if "//" in url else f"//{url}", scheme)
        port = parts.port or _DEFAULT_PORTS.get(parts.scheme)
        if parts.hostname and port:
            return parts.hostname, port
    return None


def parse_address(address: object) -> str:
    """Return the normal form of an argument of ``allow_connections``."""
    text = format_address(address)
    if text.startswith("/"):
        return text
    if (parsed := address_of_url(text)) is None:
        raise BadInput(
            'allow_connections: expected "host:port", a URL or the path of a Unix socket, '
            f"found {address!r:.60}"
        )
    return normal_address(parsed)


def find_address(address: Any, listed: Collection[str]) -> str | None:
    """Return the listed address that is this one, or whose name resolves to it."""
    wanted = normal_address(address)
    if wanted in listed:
        return wanted
    if not isinstance(address, tuple) or known_address(address[0]) is None:
        return None
    for each in listed:
        name, _, port = each.rpartition(":")
        if port == str(address[1]) and known_address(name) is None:
            resolved = (normal_address((host, port)) for host in _resolve(name))
            if wanted in resolved:
                return each
    return None


@lru_cache(maxsize=256)
def _resolve(name: str) -> tuple[str, ...]:
    try:
        return tuple(str(each[4][0]) for each in socket.getaddrinfo(name, None))
    except OSError, UnicodeError:
        return ()
