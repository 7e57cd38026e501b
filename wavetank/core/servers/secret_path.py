"""The random first segment of a URL's path, which keeps other local users out of a server.

It is the only credential that all clients send over plain HTTP: client-go ignores the token of a
kubeconfig unless the address is HTTPS.
"""

from __future__ import annotations

import secrets

SECRET_PATH_MARK = "private-wavetank-"
"""How each such segment starts, so that it can be removed from traces."""


def new_secret_path() -> str:
    """Return a cryptographically random path of one segment. It never depends on a seed."""
    return f"/{SECRET_PATH_MARK}{secrets.token_hex(16)}"


def target_below(secret_path: str, target: str) -> str | None:
    """Return a request's target without ``secret_path``, or None if it does not start with it."""
    length = len(secret_path)
    if not secrets.compare_digest(target[:length].encode(), secret_path.encode()):
        return None
    return "/" + target[length:].removeprefix("/")
