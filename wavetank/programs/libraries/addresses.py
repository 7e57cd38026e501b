"""The address of the simulated servers, and the environment that leads libraries to it."""

from __future__ import annotations

import os
import socket
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import cache, lru_cache
from pathlib import Path
from tempfile import TemporaryDirectory
from types import FrameType, ModuleType
from typing import Any

from wavetank.core.interception.patches import Patches
from wavetank.programs.serve.credentials import write_kubeconfig
from wavetank.stateful.runtime.callers import NotSimulated, users_line

HOST = "127.0.0.1"

_PORTS_OF_REAL_SERVERS = (2379, 6443)

_PROXY_VARIABLES = ("http_proxy", "https_proxy", "all_proxy")

_DEFAULT_LOCATION = "KUBE_CONFIG_DEFAULT_LOCATION"
"""The official clients and Patroni copy ``KUBECONFIG`` into this variable at their import."""


@cache
def _reserved_socket() -> socket.SocketType:
    """Return a socket that never listens, so that a request outside the simulation is refused."""
    while True:
        reserved = socket.SocketType()
        reserved.bind((HOST, 0))
        if reserved.getsockname()[1] not in _PORTS_OF_REAL_SERVERS:
            return reserved
        reserved.close()


def server_port() -> int:
    """Return the port, which is the same for all tests of this process."""
    port: int = _reserved_socket().getsockname()[1]
    return port


def server_url() -> str:
    """Return the URL of the API server, or of etcd."""
    return f"http://{HOST}:{server_port()}"


def is_server_address(host: str, port: int) -> bool:
    """Return whether a connection to this address goes to the simulated server."""
    return host in (HOST, "localhost") and port == server_port()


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
    return NotSimulated(
        f"{users_line(caller)}a library reaches the simulated server only from a @procedure; "
        "move this request into one, or use self.state, self.kubectl or self.etcd_client here"
    )


def refuse_real_connections(patches: Patches) -> None:
    """Explain why a connection to the address fails outside a procedure, unless that is done."""
    if vars(socket.socket).get("connect") is not _connect:
        patches.set(socket.socket, connect=_connect)


def _connect(sock: socket.socket, address: Any) -> None:
    __tracebackhide__ = True
    if isinstance(address, tuple) and is_server_address(*address[:2]):
        sock.close()
        raise request_outside_procedure(sys._getframe())
    socket.SocketType.connect(sock, address)


@contextmanager
def as_default_cluster() -> Iterator[None]:
    """During the block, lead a library's default configuration to the simulated server."""
    kubeconfig = kubeconfig_file()
    usual = os.environ.get("KUBECONFIG", "~/.kube/config")
    modules = _modules_with_default_location(len(sys.modules))
    earlier = {each: vars(each)[_DEFAULT_LOCATION] for each in modules}
    try:
        for module in modules:
            setattr(module, _DEFAULT_LOCATION, kubeconfig)
        with _variables(KUBECONFIG=kubeconfig, KUBERNETES_SERVICE_HOST=None):
            yield
    finally:
        for module in _modules_with_default_location(len(sys.modules)):  # also the new ones
            setattr(module, _DEFAULT_LOCATION, earlier.get(module, usual))


@lru_cache(maxsize=1)
def _modules_with_default_location(_module_count: int) -> list[ModuleType]:
    modules = (each for each in list(sys.modules.values()) if type(each) is ModuleType)
    return [each for each in modules if _DEFAULT_LOCATION in vars(each)]


def without_proxies() -> AbstractContextManager[None]:
    """During the block, keep a proxy of the environment from taking the requests."""
    names = [name for name in os.environ if name.lower() in _PROXY_VARIABLES]
    return _variables(**dict.fromkeys(names))


@contextmanager
def _variables(**values: str | None) -> Iterator[None]:
    """Set environment variables during the block. None removes one."""
    with ExitStack() as stack:
        for name, value in values.items():
            stack.callback(_set_variable, name, os.environ.get(name))
            _set_variable(name, value)
        yield


def _set_variable(name: str, value: str | None) -> None:
    if value is None:
        os.environ.pop(name, None)
    else:
        os.environ[name] = value
