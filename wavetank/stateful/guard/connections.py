"""Shows the guard each connection of Python's sockets, and each request on an open one."""

from __future__ import annotations

import _socket
import re
import socket
import ssl
from contextlib import suppress
from types import FrameType
from typing import Any

from wavetank.core.interception.host_names import format_address, known_address
from wavetank.core.interception.patches import Patches
from wavetank.stateful.guard.addresses import address_of_url, find_address
from wavetank.stateful.guard.guard import Guard

_REQUEST_TO_PROXY = re.compile(rb"(?:CONNECT |[A-Z]+ (?=https?://))(\S{1,400})")


class Connections:
    """The checks of one ``guard``. Each gets its caller's frame, and the function's arguments."""

    def __init__(self, guard: Guard) -> None:
        self._guard = guard
        self._checked: set[tuple[Any, Any]] = set()  # both ends, since TLS replaces the socket

    def patch(self, patches: Patches) -> None:
        """Patch all sockets, also those that exist already."""
        patches.call_before(_socket, "getaddrinfo", self._before_lookup)  # below any plugin's
        for name in ("connect", "connect_ex"):
            patches.call_before(socket.socket, name, self._before_connect)
        for name in ("send", "sendall"):
            patches.call_before(socket.socket, name, self._before_send)
        for name in ("send", "write"):
            patches.call_before(ssl.SSLSocket, name, self._before_send)
        patches.call_before(socket.socket, "sendmsg", self._before_sendmsg)
        patches.call_before(socket.socket, "sendto", self._before_sendto)

    def _before_lookup(
        self, caller: FrameType, host: Any = None, port: Any = None, *_: Any, **__: Any
    ) -> None:
        """Refuse a server by its name, so that the error has that name, and no query leaves."""
        __tracebackhide__ = True
        name = host.decode() if isinstance(host, bytes) else host
        is_name = isinstance(name, str) and known_address(name) is None
        if is_name and str(port).isdecimal() and int(port):
            self._guard.check_connection((name, int(port)), caller)

    def _before_connect(self, caller: FrameType, sock: socket.socket, address: Any) -> None:
        __tracebackhide__ = True
        try:
            self._guard.check_connection(address, caller)
        except BaseException:
            sock.close()  # its creator does so only after an OSError
            raise

    def _before_sendto(self, caller: FrameType, _sock: socket.socket, *arguments: Any) -> None:
        __tracebackhide__ = True
        self._guard.check_connection(arguments[-1], caller)

    def _before_sendmsg(self, caller: FrameType, sock: socket.socket, *arguments: Any) -> None:
        """Check ``sendmsg``, whose buffers may be an iterator, which only the socket may read."""
        __tracebackhide__ = True
        if len(arguments) > 3 and arguments[3]:
            self._guard.check_connection(arguments[3], caller)
        self._before_send(caller, sock)

    def _before_send(
        self, caller: FrameType, sock: socket.socket, data: Any = b"", *_: Any, **__: Any
    ) -> None:
        """Check data on a connection, which a pool may have opened before the test."""
        __tracebackhide__ = True
        guard = self._guard
        if guard.is_paused:
            return
        target = _target_of(data)
        if target is not None:
            guard.check_cluster(target, "asks a proxy for")
        if not (peer := _peer_of(sock)):
            return
        own = sock.getsockname()
        if (own, peer) not in self._checked:
            if isinstance(peer, tuple):
                self._check_first_data(sock, peer, has_target=target is not None)
            self._checked.add((own, peer))
        execution = guard.rule_of(caller)
        if execution is not None and not find_address(own, execution.calls.allowed_addresses):
            guard.check_in_rule(peer, execution)  # unless it is an allowed mock that replies

    def _check_first_data(
        self, sock: socket.socket, peer: tuple[Any, ...], *, has_target: bool
    ) -> None:
        # The name of a TLS server may have other addresses by now, or be behind a proxy.
        __tracebackhide__ = True
        guard = self._guard
        guard.check_cluster(peer)
        name = getattr(sock, "server_hostname", None)
        if name:
            guard.check_cluster((name, peer[1]))
        if has_target or not find_address(peer, guard.clusters.proxies):
            return
        if not name or guard.clusters.has_host(name):
            guard.refuse_cluster(
                f"uses a tunnel through the proxy {format_address(peer)}, "
                "which may lead to your real cluster"
            )


def _peer_of(sock: socket.socket) -> Any:
    """Return None without a connection, and "" for one end of a pair."""
    with suppress(OSError):
        return socket.SocketType.getpeername(sock)
    return None


def _target_of(data: Any) -> tuple[str, int] | None:
    """Return the server to which these bytes ask an HTTP proxy to pass a request."""
    request = _REQUEST_TO_PROXY.match(data)
    return address_of_url(bytes(request[1]).decode("latin-1")) if request else None
