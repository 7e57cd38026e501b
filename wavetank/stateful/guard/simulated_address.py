"""The address of the simulated servers, which is the same for all tests of a process."""

from __future__ import annotations

import socket
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from types import FrameType
from typing import Any

from wavetank.core.interception.host_names import LOOPBACK, format_address, normal_address
from wavetank.core.servers.kubeconfigs import write_kubeconfig
from wavetank.stateful.runtime.callers import NotSimulated, users_line

_PORTS_OF_REAL_SERVERS = (2379, 6443)

_SHARE_PORT = getattr(socket, "SO_REUSEPORT", socket.SO_REUSEADDR)

OUTSIDE_PROCEDURE = (
    "a library reaches the simulated server only from a @procedure; "
    "move this request into one, or use self.state, self.kubectl or self.etcd_client here"
)


@cache
def _reserved_socket() -> socket.SocketType:
    """Return a socket that never listens, so that a request outside the simulation is refused."""
    while True:
        reserved = socket.SocketType()
        reserved.bind((LOOPBACK, 0))
        if reserved.getsockname()[1] not in _PORTS_OF_REAL_SERVERS:
            return reserved
        reserved.close()


def server_port() -> int:
    """Return the port."""
    port: int = _reserved_socket().getsockname()[1]
    return port


def server_url() -> str:
    """Return the URL of the API server, or of etcd."""
    return f"http://{LOOPBACK}:{server_port()}"


def is_server_address(address: Any) -> bool:
    """Return whether a connection to this address goes to the simulated server."""
    return normal_address(address) == format_address((LOOPBACK, server_port()))


def listen_on_server_port() -> socket.socket:
    """Return a socket that really listens on the port. The port stays reserved after it."""
    listener = socket.socket()
    for each in (_reserved_socket(), listener):
        each.setsockopt(socket.SOL_SOCKET, _SHARE_PORT, 1)
    listener.bind((LOOPBACK, server_port()))
    listener.listen()
    return listener


@cache
def _folder() -> TemporaryDirectory[str]:
    """Return a folder that lasts as long as this process."""
    return TemporaryDirectory(prefix="wavetank-")


@cache
def kubeconfig_file() -> str:
    """Return the path of a kubeconfig for :func:`server_url`."""
    return str(write_kubeconfig(Path(_folder().name, "kubeconfig"), server_url()))


def request_outside_procedure(caller: FrameType) -> NotSimulated:
    """Return the error for a request that the caller sends while no server runs."""
    return NotSimulated(users_line(caller) + OUTSIDE_PROCEDURE)
