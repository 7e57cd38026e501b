"""Gives the sockets of simulated code in-memory connections, and resolves its host names.

A socket stays a real object with a real descriptor, which a simulated connection never uses.
"""

from __future__ import annotations

import os
import select
import socket
import ssl
import sys
from collections.abc import Callable
from contextlib import suppress
from errno import EAGAIN, ECONNREFUSED
from typing import Any
from weakref import WeakKeyDictionary, WeakValueDictionary

from wavetank.core.interception.built_ins import BuiltInFunction, original_function
from wavetank.core.interception.connections import BufferedConnection
from wavetank.core.interception.keep_alive import KeepAlive
from wavetank.core.interception.patches import Patches
from wavetank.core.interception.simulator import Network, Threads

REPLY_SECONDS = 1
"""The real time that a real server gets to answer, before simulated time passes."""

FURTHER_DATA_SECONDS = 0.02
"""The real time that a real server gets to send the rest of an answer."""

POLLIN = 0x1
POLLOUT = 0x4
POLLHUP = 0x10

SELECT = BuiltInFunction(original_function(select, "select"))
POLL = BuiltInFunction(original_function(select, "poll")) if hasattr(select, "poll") else None

DONT_WAIT = getattr(socket, "MSG_DONTWAIT", 0)

_real_peer = socket.socket.getpeername

_connections: WeakKeyDictionary[socket.socket, BufferedConnection] = WeakKeyDictionary()
"""A pool may keep a socket beyond its simulation. The next one must see that it has ended."""

_by_descriptor: WeakValueDictionary[int, socket.socket] = WeakValueDictionary()


class _SimulatedSocket(socket.socket):
    """A socket that closes without a ``ResourceWarning``, as those of an ending process do."""

    __slots__ = ()

    def __del__(self) -> None:
        socket.SocketType.close(self)


def attach(sock: socket.socket, connection: BufferedConnection) -> None:
    """Give a socket a simulated connection."""
    if type(sock) is socket.socket:
        sock.__class__ = _SimulatedSocket
    _connections[sock] = connection
    _by_descriptor[sock.fileno()] = sock


def detach(sock: socket.socket) -> BufferedConnection | None:
    """Remove a socket's simulated connection and return it, if there is one."""
    return _connections.pop(sock, None)


def poll_really(wanted: dict[int, int], seconds: float | None) -> list[tuple[int, int]]:
    """Wait in real time for these events of real descriptors. Return those that have happened."""
    if POLL is None:  # on Windows
        groups = [[e for e in wanted if wanted[e] & event] for event in (POLLIN, POLLOUT)]
        readable, writable, _ = SELECT.real(groups[0], groups[1], [], seconds)
        return [(each, POLLIN) for each in readable] + [(each, POLLOUT) for each in writable]
    poller = POLL.real()
    for descriptor, events in wanted.items():
        poller.register(descriptor, events)
    return list(poller.poll(None if seconds is None else seconds * 1000))


def _socket_of(descriptor: int) -> socket.socket | None:
    sock = _by_descriptor.get(descriptor)
    return sock if sock is not None and sock.fileno() == descriptor else None


def _events_of(descriptor: int, wanted: int) -> int:
    sock = _socket_of(descriptor)
    if sock is None or (connection := _connections.get(sock)) is None:
        return sum(found for _, found in poll_really({descriptor: wanted}, 0))
    return wanted & (POLLOUT | (POLLIN if connection.is_readable else 0))


def ready_descriptors(wanted: dict[int, int]) -> list[tuple[int, int]]:
    """Return the descriptors that have some of the wanted events of ``poll``, with those events."""
    found = ((each, _events_of(each, events)) for each, events in wanted.items())
    return [(each, events) for each, events in found if events]


class Sockets:
    """The patched methods of ``socket.socket``.

    A real socket to a *remote* peer is waited for in real time. The peer of any other one may be a
    simulated thread, so its waits are simulated. A method gets the ``real`` one that it replaces.
    """

    def __init__(self, threads: Threads, network: Network) -> None:
        self.threads = threads
        self.network = network
        self._own_ports: set[int] = set()
        self._remote: WeakKeyDictionary[socket.socket, float] = WeakKeyDictionary()
        self._keep_alives: WeakKeyDictionary[socket.socket, KeepAlive] = WeakKeyDictionary()

    def patch(self, patches: Patches) -> None:
        """Patch all sockets, also those that exist already, and the resolver."""
        patches.replace(
            socket.socket,
            connect=self._connect,
            connect_ex=self._connect_ex,
            setsockopt=self._setsockopt,
            listen=self._listen,
            accept=self._accept,
            getpeername=self._getpeername,
            send=self._send,
            sendall=self._sendall,
            sendmsg=self._sendmsg,
            sendto=self._sendto,
            recv=self._recv,
            recv_into=self._recv_into,
            recvfrom=self._recvfrom,
            recvfrom_into=self._recvfrom_into,
            recvmsg=self._recvmsg,
            shutdown=self._shutdown,
            _real_close=self._close,
        )
        patches.replace(ssl.SSLContext, wrap_socket=self._wrap_socket)
        patches.replace(ssl.SSLSocket, send=self._send_tls)
        _patch_resolver(patches, self.threads, self.network)

    def wait_for(
        self,
        wanted: dict[int, int],
        timeout: float | None,
        is_woken: Callable[[], object] = lambda: False,
    ) -> list[tuple[int, int]]:
        """Wait for some of these events of ``poll``, and return those that have happened."""
        __tracebackhide__ = True
        sockets = {each: sock for each in wanted if (sock := _socket_of(each)) in self._remote}
        if sockets and timeout != 0 and not (is_woken() or ready_descriptors(wanted)):
            seconds = max(self._remote[each] for each in sockets.values() if each is not None)
            poll_really({each: wanted[each] for each in sockets}, seconds)
        self.threads.wait(lambda: is_woken() or ready_descriptors(wanted), timeout)
        return ready_descriptors(wanted)

    def _is_simulated(self) -> bool:
        return self.threads.controls(sys._getframe(1))

    # Connecting.

    def _connect(self, real: Any, sock: socket.socket, address: Any) -> None:
        __tracebackhide__ = True
        if not self._connect_simulated(sock, address):
            real(sock, address)

    def _connect_ex(self, real: Any, sock: socket.socket, address: Any) -> Any:
        __tracebackhide__ = True
        try:
            is_simulated = self._connect_simulated(sock, address)
        except ConnectionRefusedError:
            return ECONNREFUSED
        return 0 if is_simulated else real(sock, address)

    def _connect_simulated(self, sock: socket.socket, address: Any) -> bool:
        __tracebackhide__ = True
        if not self._is_simulated():
            return False
        if (connection := self.network.connect(address)) is None:
            self._expect_reply(sock, address)
            return False
        connection.keep_alive = self._keep_alives.pop(sock, connection.keep_alive)
        attach(sock, connection)
        return True

    def _setsockopt(
        self, real: Any, sock: socket.socket, level: int, option: int, value: object, *length: int
    ) -> None:
        real(sock, level, option, value, *length)
        if (connection := _connections.get(sock)) is not None:
            connection.set_option(level, option, value)
        else:
            earlier = self._keep_alives.get(sock, KeepAlive())
            self._keep_alives[sock] = earlier.with_option(level, option, value)

    def _expect_reply(self, sock: socket.socket, peer: Any) -> None:
        ports = {each[1] for each in (peer, sock.getsockname()) if isinstance(each, tuple)}
        if not ports & self._own_ports:
            self._remote[sock] = REPLY_SECONDS
            _by_descriptor[sock.fileno()] = sock

    def _listen(self, real: Any, sock: socket.socket, *backlog: int) -> None:
        real(sock, *backlog)
        if self._is_simulated() and isinstance(address := sock.getsockname(), tuple):
            self._own_ports.add(address[1])

    def _accept(self, real: Any, sock: socket.socket) -> Any:
        __tracebackhide__ = True
        self._wait_until_readable(sock)
        return real(sock)

    def _getpeername(self, real: Any, sock: socket.socket) -> Any:
        connection = _connections.get(sock)
        return real(sock) if connection is None else connection.address

    def _wrap_socket(
        self, real: Any, context: ssl.SSLContext, sock: Any, *args: Any, **options: Any
    ) -> Any:
        __tracebackhide__ = True
        if sock not in _connections:
            return real(context, sock, *args, **options)
        self.network.start_tls()
        return sock

    # Sending.

    def _send(self, real: Any, sock: socket.socket, data: Any, flags: int = 0) -> Any:
        __tracebackhide__ = True
        if (connection := _connections.get(sock)) is not None:
            connection.send(sent := bytes(data))
            return len(sent)
        self._note_peer(sock)
        if not self._waits_for_peer(sock, flags):
            return real(sock, data, flags)
        if sock.gettimeout() is not None:
            self._wait_until_ready(sock, POLLOUT)
            return real(sock, data, flags)
        content = memoryview(data).cast("B")
        size = 0
        while True:
            with suppress(BlockingIOError):
                size += real(sock, content[size:], flags | DONT_WAIT)
                if size == len(content):
                    return size
            self._wait_until_ready(sock, POLLOUT)

    def _sendall(self, real: Any, sock: socket.socket, data: Any, flags: int = 0) -> None:
        __tracebackhide__ = True
        if sock in _connections:
            self._send(real, sock, data)
            return
        self._note_peer(sock)
        if not self._waits_for_peer(sock, flags):
            real(sock, data, flags)
            return
        content = memoryview(data).cast("B")
        size = socket.socket.send(sock, content, flags)
        while size < len(content):
            size += socket.socket.send(sock, content[size:], flags)

    def _waits_for_peer(self, sock: socket.socket, flags: int) -> bool:
        """Return whether a full buffer makes a sender wait for what may be a simulated thread."""
        is_blocking = _timeout_of(sock, flags) != 0 and sock.fileno() >= 0
        return is_blocking and sock not in self._remote and self._is_simulated()

    def _sendmsg(self, real: Any, sock: socket.socket, buffers: Any, *more: Any) -> Any:
        __tracebackhide__ = True
        if sock in _connections:
            return self._send(real, sock, b"".join(buffers))
        self._note_peer(sock, *more[2:])
        return real(sock, buffers, *more)

    def _sendto(self, real: Any, sock: socket.socket, *arguments: Any) -> Any:
        __tracebackhide__ = True
        self._note_peer(sock, arguments[-1])
        return real(sock, *arguments)

    def _send_tls(self, real: Any, sock: socket.socket, *arguments: Any) -> Any:
        __tracebackhide__ = True
        self._note_peer(sock)
        return real(sock, *arguments)

    def _note_peer(self, sock: socket.socket, peer: Any = None) -> None:
        # A pool may have connected the socket earlier. One end of a pair has no peer's name.
        __tracebackhide__ = True
        with suppress(OSError):
            peer = peer or _real_peer(sock)
        if peer and self._is_simulated():
            own_address = sock.getsockname()
            is_accepted = isinstance(own_address, tuple) and own_address[1] in self._own_ports
            if not is_accepted:
                self._expect_reply(sock, peer)

    # Receiving and closing.

    def _wait_until_readable(self, sock: socket.socket, flags: int = 0) -> None:
        __tracebackhide__ = True
        if sock in self._remote:
            self._remote[sock] = FURTHER_DATA_SECONDS
        elif sock in _connections or (sock.fileno() >= 0 and self._is_simulated()):
            self._wait_until_ready(sock, POLLIN, flags)

    def _wait_until_ready(self, sock: socket.socket, event: int, flags: int = 0) -> None:
        __tracebackhide__ = True
        wanted = {sock.fileno(): event}
        timeout = _timeout_of(sock, flags)
        if not (ready_descriptors(wanted) or self.wait_for(wanted, timeout)):
            if timeout == 0:
                raise BlockingIOError(EAGAIN, os.strerror(EAGAIN))
            raise TimeoutError("timed out")

    def _recv(self, real: Any, sock: socket.socket, size: int, flags: int = 0) -> Any:
        __tracebackhide__ = True
        if self._waits_for_all(sock, flags):
            data = b""
            flags &= ~socket.MSG_WAITALL
            while len(data) < size and (more := self._recv(real, sock, size - len(data), flags)):
                data += more
            return data
        self._wait_until_readable(sock, flags)
        if (connection := _connections.get(sock)) is None:
            return real(sock, size, flags)
        if connection.error is not None and not connection.received:
            raise connection.error
        is_peek = flags & socket.MSG_PEEK
        return bytes(connection.received[:size]) if is_peek else connection.read(size)

    def _waits_for_all(self, sock: socket.socket, flags: int) -> bool:
        """Return whether a read goes on until it has its whole size."""
        if not flags & socket.MSG_WAITALL or flags & socket.MSG_PEEK:
            return False
        return sock.type == socket.SOCK_STREAM and _timeout_of(sock, flags) is None

    def _recv_into(
        self, real: Any, sock: socket.socket, buffer: Any, nbytes: int = 0, flags: int = 0
    ) -> int:
        __tracebackhide__ = True
        if sock not in _connections and not self._waits_for_all(sock, flags):
            self._wait_until_readable(sock, flags)
            return int(real(sock, buffer, nbytes, flags))
        view = memoryview(buffer).cast("B")
        data = self._recv(socket.SocketType.recv, sock, nbytes or len(view), flags)
        view[: len(data)] = data
        return len(data)

    def _recvfrom(self, real: Any, sock: socket.socket, size: int, flags: int = 0) -> Any:
        __tracebackhide__ = True
        if sock in _connections:  # TCP names no sender
            return self._recv(real, sock, size, flags), None
        self._wait_until_readable(sock, flags)
        return real(sock, size, flags)

    def _recvfrom_into(
        self, real: Any, sock: socket.socket, buffer: Any, nbytes: int = 0, flags: int = 0
    ) -> Any:
        __tracebackhide__ = True
        if sock in _connections:
            return self._recv_into(real, sock, buffer, nbytes, flags), None
        self._wait_until_readable(sock, flags)
        return real(sock, buffer, nbytes, flags)

    def _recvmsg(
        self, real: Any, sock: socket.socket, size: int, ancillary: int = 0, flags: int = 0
    ) -> Any:
        __tracebackhide__ = True
        if sock in _connections:
            return self._recv(real, sock, size, flags), [], 0, None
        self._wait_until_readable(sock, flags)
        return real(sock, size, ancillary, flags)

    def _shutdown(self, real: Any, sock: socket.socket, how: int) -> None:
        if (connection := _connections.get(sock)) is None:
            real(sock, how)
        elif how != socket.SHUT_WR:
            connection.close()
            connection.deliver(None)  # that is how a program ends another thread's read

    def _close(self, real: Any, sock: socket.socket, *_: Any) -> None:
        if (connection := detach(sock)) is not None:
            connection.close()
        real(sock)


def _timeout_of(sock: socket.socket, flags: int) -> float | None:
    """Python waits for a socket with a timeout itself, before the kernel sees the flags."""
    timeout = sock.gettimeout()
    return 0 if timeout is None and flags & DONT_WAIT else timeout


def _patch_resolver(patches: Patches, threads: Threads, network: Network) -> None:
    def patch(function: str, answer: Callable[..., Any]) -> None:
        def look_up(real: Any, host: Any, *arguments: Any, **options: Any) -> Any:
            __tracebackhide__ = True
            name = host.decode() if isinstance(host, bytes) else host or ""
            address = network.resolve(name) if threads.controls(sys._getframe(1)) else None
            if address is None:
                return real(host, *arguments, **options)
            return answer(name, address, *arguments, **options)

        patches.replace(socket, **{function: look_up})

    patch("getaddrinfo", _address_info)
    patch("gethostbyname", lambda name, address: address)
    patch("gethostbyname_ex", lambda name, address: (name, [], [address]))
    patch("gethostbyaddr", lambda name, address: (name, [], [address]))


def _address_info(
    _name: str,
    address: str,
    port: Any,
    family: int = 0,
    type: int = 0,
    proto: int = 0,
    *_: Any,
    **__: Any,
) -> list[Any]:
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    number = _port_number(port, "udp" if type == socket.SOCK_DGRAM else "tcp")
    return [(family, type or socket.SOCK_STREAM, proto, "", (address, number))]


def _port_number(port: Any, protocol: str) -> int:
    """Return a port that is given as a number, or as the name of a service."""
    with suppress(ValueError):
        return int(port or 0)
    try:
        return socket.getservbyname(os.fsdecode(port), protocol)
    except OSError:
        message = "Servname not supported for ai_socktype"
        raise socket.gaierror(socket.EAI_SERVICE, message) from None
