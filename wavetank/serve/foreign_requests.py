"""Refuses the requests that a web page can make a browser send to a server on loopback.

A foreign ``Host`` is the mark of DNS rebinding, and a foreign ``Origin`` of a cross-site request.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

_OWN_HOST = re.compile(r"(127\.0\.0\.1|localhost|\[::1\])(:[0-9]{1,5})?", re.IGNORECASE)


def why_foreign(headers: Mapping[str, str], scheme: str) -> str:
    """Return why a request is refused, or "". Any port is accepted, so that tunnels work."""
    host = headers.get("host")
    if host is not None and not _OWN_HOST.fullmatch(host):
        return "the Host header must be 127.0.0.1 or localhost"
    if "origin" in headers and headers["origin"].lower() != f"{scheme}://{host}".lower():
        return "requests from another Origin are not accepted"
    return ""
