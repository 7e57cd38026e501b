"""The address of the simulated servers, which is the same for all tests of a process."""

from __future__ import annotations

import socket
from contextlib import closing, suppress
from functools import cache, partial
from pathlib import Path
from shutil import rmtree
from tempfile import mkdtemp
from types import FrameType
from typing import Any

from wavetank.core.interception.host_names import LOOPBACK, format_address, normal_address
from wavetank.core.processes.exiting import after_exit_handlers
from wavetank.core.servers.kubeconfigs import write_kubeconfig
from wavetank.stateful.runtime.callers import NotSimulated, users_line
lazy from wavetank.stateful.calls.user_clock import present_execution

_PORTS_OF_REAL_SERVERS = (2379, 6443)

_PARENT_SECONDS = 10

_SHARE_PORT = getattr(socket, "SO_REUSEPORT", socket.SO_REUSEADDR)

FORKED_REFUSAL = b"refused: "
"""How a message of :func:`tell_parent` begins, unlike any request."""


def describe_outside_request() -> str:
    """Return where a library may send requests, in the terms of the present test."""
    execution = present_execution()
    is_machine = execution is not None and not execution.definitions.is_function
    where = "a @procedure" if is_machine else "a test that takes tank"
    return (
        f"a library reaches the simulated server only from {where}; move this request into one, "
        "or use the attribute state, kubectl or etcd_client here"
    )


@cache
def _reserved_socket() -> socket.SocketType:
    """Return a socket that never listens, so that a request outside the simulation is refused."""
    while True:
        reserved = socket.SocketType()
        reserved.bind((LOOPBACK, 0))
        if reserved.getsockname()[1] not in _PORTS_OF_REAL_SERVERS:
            after_exit_handlers(reserved.close)
            return reserved
        reserved.close()


@cache
def server_port() -> int:
    """Return the port, also in a fork that has closed its descriptors."""
    port: int = _reserved_socket().getsockname()[1]
    return port


def server_url() -> str:
    """Return the URL of the API server, or of etcd."""
    return f"http://{LOOPBACK}:{server_port()}"


def is_server_address(address: Any) -> bool:
    """Return whether a connection to this address goes to the simulated server."""
    return normal_address(address) == format_address((LOOPBACK, server_port()))


def listen_on_server_port() -> socket.SocketType:
    """Return a socket that really listens on the port. The port stays reserved after it."""
    listener = socket.SocketType()  # a test may have blocked ``socket.socket``
    for each in (_reserved_socket(), listener):
        each.setsockopt(socket.SOL_SOCKET, _SHARE_PORT, 1)
    listener.bind((LOOPBACK, server_port()))
    listener.listen()
    return listener


def tell_parent(refusal: str) -> None:
    """In a fork, pass a refusal to the test's process, if that listens. Wait until it has it."""
    with suppress(OSError), closing(socket.SocketType()) as unguarded:
        unguarded.settimeout(_PARENT_SECONDS)
        unguarded.connect((LOOPBACK, server_port()))
        unguarded.sendall(FORKED_REFUSAL + refusal.encode(errors="replace"))
        unguarded.recv(1)


@cache
def kubeconfig_file() -> str:
    """Return the path of a kubeconfig for :func:`server_url`. It lasts as long as this process."""
    return str(write_kubeconfig(lasting_folder() / "kubeconfig", server_url()))


@cache
def spare_kubeconfig_file() -> str:
    """Return a second kubeconfig, which a child of a wider fixture may rewrite without harm."""
    return str(write_kubeconfig(lasting_folder() / "kubeconfig", server_url()))


def lasting_folder() -> Path:
    """Return a new temporary folder, which outlasts the user's exit handlers."""
    folder = Path(mkdtemp(prefix="wavetank-"))
    after_exit_handlers(partial(rmtree, folder, ignore_errors=True))
    return folder


def request_outside_procedure(caller: FrameType) -> NotSimulated:
    """Return the error for a request that the caller sends while no server runs."""
    return NotSimulated(users_line(caller) + describe_outside_request())
