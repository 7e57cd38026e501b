"""Records whether this process serves a cluster to real programs, which need real time."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

_servers: list[object] = []


@contextmanager
def serving_real_programs(server: object) -> Iterator[None]:
    """Record that a server runs during the block."""
    _servers.append(server)
    try:
        yield
    finally:
        _servers.remove(server)


def is_serving() -> bool:
    """Return whether any server runs."""
    return bool(_servers)
