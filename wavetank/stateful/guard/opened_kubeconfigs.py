"""Keeps each kubeconfig that the process opens under the guard, whatever its path or its reader.

A client outlives the test that has created it, so they count until the process exits.
"""

from __future__ import annotations

import _io
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from os import PathLike, fsdecode
from pathlib import Path
from types import FrameType
from typing import Any

from wavetank.core.interception.built_ins import BuiltInFunction, original_function
from wavetank.core.interception.host_names import normal_address
from wavetank.core.interception.patches import Patches
from wavetank.stateful.guard.addresses import address_of_url
from wavetank.stateful.guard.user_clusters import parse_clusters, read_if_kubeconfig
from wavetank.stateful.runtime.callers import is_called_by_wavetank

_OPEN = BuiltInFunction(original_function(_io, "open"))

_unparsed: dict[bytes, str] = {}
"""The path of each content. A temporary file may be gone by the first request."""

_servers: dict[str, str] = {}
"""For the address of each real cluster in the parsed ones, the path of its file."""

_mocks: set[str] = set()


@contextmanager
def watching_kubeconfigs() -> Iterator[None]:
    """Notice the files that are opened during the block, and the servers that start."""
    with Patches() as patches:
        patches.call_before_built_in(_OPEN, _before_open)
        patches.call_before(socket.socket, "listen", _before_listen)
        yield


def note_kubeconfig(file: Path) -> None:
    """Count a file as opened, if it is a kubeconfig."""
    if content := read_if_kubeconfig(file):
        _unparsed[content] = str(file)


def note_server(url: str, source: str) -> None:
    """Count a server as that of an opened kubeconfig."""
    if address := address_of_url(url):
        _servers.setdefault(normal_address(address), source)


def note_mock(address: str) -> None:
    """Say that an address is that of a mock, even if an opened kubeconfig has it."""
    _mocks.add(address)


def opened_servers() -> dict[str, str]:
    """Return, for the address of each real cluster, the path of its kubeconfig."""
    _parse_new_files()
    return {address: file for address, file in _servers.copy().items() if address not in _mocks}


def _parse_new_files() -> None:
    # A content stays unparsed until its servers are stored, since other threads check too.
    for content, file in _unparsed.copy().items():
        for cluster in parse_clusters(content):
            if not cluster.is_served:
                _servers[normal_address(cluster.server)] = file
        _unparsed.pop(content, None)


def _before_open(
    caller: FrameType, /, file: Any = None, mode: Any = "r", *_: Any, **__: Any
) -> None:
    is_read = isinstance(mode, str) and "r" in mode
    if not (is_read and isinstance(file, str | bytes | PathLike)):
        return
    path = fsdecode(file)
    content = b"" if path.endswith((".py", ".pyc")) else read_if_kubeconfig(path)
    if content and not is_called_by_wavetank(caller):
        _unparsed[content] = path


def _before_listen(_caller: FrameType, sock: socket.socket, *_: Any) -> None:
    # A new server of this process may get the port of a mock that has ended.
    _parse_new_files()
    _servers.pop(normal_address(socket.SocketType.getsockname(sock)), None)
