"""Lets a process in a network namespace reach the TCP services on the host's loopback.

Each address on which the host listens gets a listener in the namespace. A connection to the host is
made only when the process makes one.
"""

from __future__ import annotations

import os
import selectors
import signal
import socket
import struct
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from ipaddress import ip_address
from pathlib import Path

from wavetank.core.support.forking import fork_child

Address = tuple[str, int]

RESPONSE_WAIT_S = 1.0
"""Seconds for which a poll waits for a service's response, so that simulated time stands still."""
SEND_TIMEOUT_S = 5.0

_LISTEN_STATE = "0A"
_keeper: tuple[int, socket.socket] | None = None
"""A process that has stayed in the host's network, and the channel to it."""


def keep_host_network() -> None:
    """Start a process that supplies sockets of this network, before this one leaves it for good.

    It ends when this process and its forks have.
    """
    global _keeper
    if _keeper is not None:
        return
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with theirs:
        _keeper = fork_child(partial(_supply_sockets, theirs)), ours


def _supply_sockets(channel: socket.socket) -> None:
    """Answer each request on the channel with a new socket of the requested family."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    os.closerange(0, channel.fileno())
    os.closerange(channel.fileno() + 1, 1 << 16)
    while (request := socket.recv_fds(channel, 1, 1))[0]:
        # Each request brings its own channel, because forks share this one.
        with (
            socket.socket(fileno=request[1][0]) as reply,
            suppress(OSError),
            socket.socket(request[0][0]) as made,
        ):
            socket.send_fds(reply, [b"."], [made.fileno()])


def _host_socket(family: socket.AddressFamily) -> socket.socket:
    if _keeper is None:
        return socket.socket(family)
    ours, theirs = socket.socketpair()
    with ours:
        with theirs:
            socket.send_fds(_keeper[1], [bytes([family])], [theirs.fileno()])
        descriptors = socket.recv_fds(ours, 1, 1, socket.MSG_CMSG_CLOEXEC)[1]
    if not descriptors:
        raise OSError("cannot make a socket in the host's network")
    return socket.socket(fileno=descriptors[0])


def host_listeners() -> list[Address]:
    """Return the loopback addresses at which the host listens, unless the user has opted out."""
    if os.environ.get("WAVETANK_ISOLATION") == "strict":
        return []
    found: set[Address] = set()
    for table in ("tcp", "tcp6"):
        rows: list[str] = []
        with suppress(OSError):
            path = Path("/proc", str(_keeper[0]) if _keeper else "thread-self", "net", table)
            rows = path.read_text(encoding="ascii").splitlines()[1:]
        for _, local, _, state, *_ in map(str.split, rows):
            if state == _LISTEN_STATE:
                found.update(_loopback_addresses(local))
    return sorted(found)


def _loopback_addresses(local: str) -> list[Address]:
    """Return the addresses of a row of /proc/net/tcp, which has words in the host's byte order."""
    digits, _, port = local.partition(":")
    words = (int(digits[start : start + 8], 16) for start in range(0, len(digits), 8))
    host = ip_address(b"".join(struct.pack("=I", each) for each in words))
    host = getattr(host, "ipv4_mapped", None) or host
    if host.is_unspecified:
        return [(each, int(port, 16)) for each in ("127.0.0.1", "::1")[: 1 + (host.version == 6)]]
    return [(str(host), int(port, 16))] if host.is_loopback else []


def _family(address: Address) -> socket.AddressFamily:
    return socket.AF_INET6 if ":" in address[0] else socket.AF_INET


class _Handler:
    """What a poll calls for one socket."""

    def __init__(self, on_readable: Callable[[], None], close: Callable[[], None]) -> None:
        self._on_readable, self.close = on_readable, close

    def handle(self, events: int) -> None:
        self._on_readable()


class LoopbackRelay:
    """Forwards connections to the host, as events of ``selector``. ``ports`` are those it has."""

    def __init__(self, selector: selectors.BaseSelector) -> None:
        self._selector = selector
        self._listeners: list[socket.socket] = []
        self._deadlines: dict[socket.socket, float] = {}
        self.ports: set[int] = set()

    @property
    def response_wait(self) -> float:
        """The seconds for which a response is still worth waiting for."""
        return max(self._deadlines.values()) - time.monotonic() if self._deadlines else 0.0

    def listen(self, addresses: Iterable[Address], on_use: Callable[[int], None]) -> None:
        """Listen at the addresses in the current namespace. ``on_use`` gets a connection's port."""
        for address in addresses:
            with suppress(OSError):  # the port is taken here, or there is no IPv6
                self._add(socket.create_server(address, family=_family(address)), address, on_use)

    def _add(self, server: socket.socket, address: Address, on_use: Callable[[int], None]) -> None:
        def accept() -> None:
            with suppress(OSError):
                self._connect(server.accept()[0], address)
                on_use(address[1])

        server.setblocking(False)
        self._selector.register(server, selectors.EVENT_READ, _Handler(accept, lambda: None))
        self._listeners.append(server)
        self.ports.add(address[1])

    def _connect(self, inner: socket.socket, address: Address) -> None:
        ends, ended = [inner], set()

        def close() -> None:
            for each in ends:
                self._deadlines.pop(each, None)
                with suppress(KeyError, ValueError):
                    self._selector.unregister(each)
                each.close()

        def forward(source: socket.socket, target: socket.socket) -> None:
            try:
                data = source.recv(1 << 16)
                self._deadlines.pop(source, None)
                if data:
                    target.sendall(data)
                    if source is inner:
                        self._deadlines[target] = time.monotonic() + RESPONSE_WAIT_S
                    return
                ended.add(source)
                self._selector.unregister(source)
                target.shutdown(socket.SHUT_WR)
            except OSError:
                ended.update(ends)
            if len(ended) == len(ends):
                close()

        try:
            ends.append(outer := _host_socket(_family(address)))
            for each in ends:
                each.settimeout(SEND_TIMEOUT_S)
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            outer.connect(address)
        except OSError:
            close()
            raise
        for pair in ((inner, outer), (outer, inner)):
            handler = _Handler(partial(forward, *pair), close)
            self._selector.register(pair[0], selectors.EVENT_READ, handler)

    def close(self) -> None:
        """Stop listening."""
        while self._listeners:
            self._listeners.pop().close()
