"""Refuses the requests that a web page can make a browser send to a server on loopback.

A foreign ``Host`` is the mark of DNS rebinding, and a foreign ``Origin`` of a cross-site request.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping

from wavetank.core.errors import BadInput, short_repr

_LOOPBACK_HOSTS = ("127.0.0.1", "localhost", "[::1]")


def parse_allowed_host(name: str) -> str:
    """Return the argument of ``--allow-host`` in lower case. Raises ``BadInput``."""
    if not re.fullmatch(r"[\w-]{1,63}(\.[\w-]{1,63})*", name, re.ASCII):
        raise BadInput(
            f"--allow-host {short_repr(name)}: expected a host name or an IPv4 address without a "
            "port, such as host.docker.internal"
        )
    return name.lower()


def cross_origin_refusal_reason(
    headers: Mapping[str, str], scheme: str, allowed: Collection[str] = ()
) -> str:
    """Return why a request is refused, or "". Any port is accepted, so that tunnels work."""
    host = headers.get("host")
    if host is not None and re.sub(r":[0-9]{1,5}$", "", host.lower()) not in (
        *_LOOPBACK_HOSTS,
        *allowed,
    ):
        return "the Host header must be 127.0.0.1 or localhost, or a name given to --allow-host"
    if "origin" in headers and headers["origin"].lower() != f"{scheme}://{host}".lower():
        return "requests from another Origin are not accepted"
    return ""
