"""Records the ports on which this process serves a cluster to real programs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

_ports: list[int] = []


@contextmanager
def serving_real_programs(port: int) -> Iterator[None]:
    """Record that a server listens on this port of the loopback address during the block."""
    _ports.append(port)
    try:
        yield
    finally:
        _ports.remove(port)


def served_ports() -> tuple[int, ...]:
    """Return the ports of the servers that run now. Their clients need real time."""
    return tuple(_ports)
