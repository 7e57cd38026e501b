"""Cuts the operator's process off from the network. It reaches only the API server and mocks.

There are three guards. ``socket`` is replaced, so that clients get in-memory connections or
ordinary errors. An audit hook stops Python code that bypasses it, and child processes. On Linux, a
seccomp filter also stops C extensions, and the programs that they start.
"""

from __future__ import annotations

import ctypes
import os
import select
import socket
import struct
import sys
from errno import EACCES, ECONNREFUSED
from ipaddress import IPv4Address, ip_address
from typing import Any
from weakref import WeakValueDictionary

from wavetank.programs.operators.sandbox.libraries import is_importing_library
from wavetank.programs.operators.sandbox.scheduler import Connection, Scheduler

HOST, PORT = "127.0.0.1", 6443
"""The cluster's address. No real socket is involved, whatever listens there."""

_SERVICE_NAMES = tuple(f"kubernetes.default{end}" for end in ("", ".svc", ".svc.cluster.local"))
_SERVICE_ADDRESS = "198.18.0.0"
"""What the names of the API server's Service resolve to."""

_FIRST_MOCK_ADDRESS = IPv4Address("198.18.0.1")
"""Host names resolve to addresses from here on, which are reserved for tests."""

_host_names: dict[str, str] = {}
_sockets: WeakValueDictionary[int, Any] = WeakValueDictionary()
"""The sockets that are connected or listen, by descriptor."""

_SOCKET_AUDIT_EVENTS = {
    "socket.connect": "connect to",
    "socket.sendto": "send to",
    "socket.bind": "bind",
}
_RESOLVER_AUDIT_EVENTS = ("getaddrinfo", "gethostbyname", "gethostbyaddr", "getnameinfo")
_PROCESS_AUDIT_EVENTS = ("subprocess.Popen", "os.system", "os.exec", "os.posix_spawn", "os.spawn")

_BLOCKED_SYSCALLS = {
    "x86_64": (0xC000003E, (42, 44, 46, 49, 50, 307, 425)),
    "aarch64": (0xC00000B7, (203, 206, 211, 200, 201, 269, 425)),
}
"""The audit architecture, and connect, sendto, sendmsg, bind, listen, sendmmsg, io_uring_setup."""


def require_cluster_address(host: str | None, port: int | None) -> None:
    """Raise ``OSError`` (ECONNREFUSED) for any address other than the cluster's."""
    is_service = port == 443 and host in (_SERVICE_ADDRESS, *_SERVICE_NAMES)
    if not is_service and (host, port) not in ((HOST, PORT), ("localhost", PORT)):
        raise _network_blocked_error(f"connect to {host}:{port}")


def _network_blocked_error(attempt: str, code: int = ECONNREFUSED) -> OSError:
    return OSError(code, f"cannot {attempt}: only the simulated API server is reachable")


def _format_address(address: Any) -> str:
    return ":".join(map(str, address[:2])) if isinstance(address, tuple) else str(address)


def open_simulated_connection(scheduler: Scheduler, address: Any) -> Connection:
    """Open a connection if ``address`` may be the cluster's or a mock's, or report and raise."""
    try:
        require_cluster_address(*(address[:2] if isinstance(address, tuple) else (address, None)))
    except OSError:
        if scheduler.has_mocks and isinstance(address, tuple):
            host = str(address[0])
            return scheduler.connect((_host_names.get(host, host), int(address[1])))
        scheduler.report_refusal(f"connect to {_format_address(address)}")
        raise
    return scheduler.connect()


def simulated_poll_events(descriptor: int) -> int | None:
    """Return the poll events of a simulated socket, or None for any other descriptor."""
    sock = _sockets.get(descriptor)
    if sock is None or sock.fileno() != descriptor:
        return None
    if sock.connection is None:
        return 0
    is_readable = sock.connection.received or sock.connection.has_ended
    return select.POLLOUT | (select.POLLIN if is_readable else 0)


def install_network(scheduler: Scheduler) -> None:
    """Patch this process and its future forks. This cannot be undone."""
    _install_resolver(scheduler)
    vars(socket)["socket"] = _build_simulated_socket_class(scheduler)

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if not event.startswith(("socket.", "os.", "subprocess.")):
            return
        if event in _SOCKET_AUDIT_EVENTS or event == "socket.sendmsg":
            attempt = (
                f"{_SOCKET_AUDIT_EVENTS.get(event, 'send to')} {_format_address(arguments[1])}"
            )
        elif event.removeprefix("socket.") in _RESOLVER_AUDIT_EVENTS:
            attempt = f"resolve {arguments[0]}"
        elif event in _PROCESS_AUDIT_EVENTS:
            attempt = f"run {os.fsdecode(arguments[event == 'os.spawn']).partition(' ')[0]}"
        elif event == "os.fork" and scheduler.is_started:
            attempt = "fork"
        else:
            return
        if not is_importing_library():  # libraries probe for IPv6, uname and the like
            scheduler.report_refusal(attempt)
        raise _network_blocked_error(attempt, EACCES)

    sys.addaudithook(audit)
    install_seccomp_filter()


def _install_resolver(scheduler: Scheduler) -> None:
    own_name = socket.gethostname()

    def resolve(host: Any) -> str:
        name = host.decode() if isinstance(host, bytes) else host
        if name in (None, "", "localhost", own_name):
            return HOST
        if name in _SERVICE_NAMES:
            return _SERVICE_ADDRESS
        try:
            return str(ip_address(name))
        except ValueError:
            if scheduler.has_mocks:
                known = (address for address, each in _host_names.items() if each == name)
                address = next(known, str(_FIRST_MOCK_ADDRESS + len(_host_names)))
                _host_names[address] = name
                return address
            scheduler.report_refusal(f"resolve {name}")
            message = f"cannot resolve {name!r}: the simulator resolves only localhost"
            raise socket.gaierror(socket.EAI_NONAME, message) from None

    def getaddrinfo(
        host: Any, port: Any, family: int = 0, type: int = 0, proto: int = 0, *_: Any, **__: Any
    ) -> list[Any]:
        address = resolve(host)
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        return [(family, type or socket.SOCK_STREAM, proto, "", (address, int(port or 0)))]

    vars(socket).update(
        getaddrinfo=getaddrinfo,
        gethostbyname=resolve,
        gethostbyname_ex=lambda host: (host, [], [resolve(host)]),
        gethostbyaddr=lambda host: (host, [], [resolve(host)]),
    )


def _build_simulated_socket_class(scheduler: Scheduler) -> type[socket.socket]:
    class SimulatedSocket(socket.socket):
        """A socket whose descriptor is never used. It may listen, but no client ever comes."""

        connection: Connection | None = None

        def connect(self, address: Any) -> None:
            self.connection = open_simulated_connection(scheduler, address)
            _sockets[self.fileno()] = self

        def getpeername(self) -> Any:
            return super().getpeername() if self.connection is None else (HOST, PORT)

        def selected_alpn_protocol(self) -> None:
            """Stand in for a TLS socket."""

        def connect_ex(self, address: Any) -> int:
            try:
                self.connect(address)
            except ConnectionRefusedError:
                return ECONNREFUSED
            return 0

        def bind(self, address: Any) -> None:
            pass

        def listen(self, backlog: int = 0) -> None:
            _sockets[self.fileno()] = self

        def accept(self) -> Any:
            scheduler.wait(lambda: False, self.gettimeout())
            raise BlockingIOError if self.gettimeout() == 0 else TimeoutError("timed out")

        def send(self, data: Any, flags: int = 0) -> int:
            if self.connection is None:
                return os.write(self.fileno(), data)  # one end of a socket pair
            self.connection.send(bytes(data))
            return len(data)

        def sendall(self, data: Any, flags: int = 0) -> None:
            self.send(data)

        def recv(self, size: int, flags: int = 0) -> bytes:
            if (connection := self.connection) is None:
                return super().recv(size, flags)
            if not connection.received and not scheduler.wait(
                lambda: connection.received or connection.has_ended, self.gettimeout()
            ):
                raise BlockingIOError if self.gettimeout() == 0 else TimeoutError("timed out")
            return connection.read(size)

        def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
            data = self.recv(nbytes or len(buffer), flags)
            buffer[: len(data)] = data
            return len(data)

        def shutdown(self, how: int) -> None:
            if self.connection is not None and how != socket.SHUT_WR:
                self.connection.close()

        def _real_close(self, *_: Any) -> None:
            self.shutdown(socket.SHUT_RDWR)
            super()._real_close()  # type: ignore[misc]

    return SimulatedSocket


def install_seccomp_filter() -> bool:
    """Make the kernel fail the network system calls with EACCES. Return whether it does."""
    machine = os.uname().machine
    if sys.platform != "linux" or machine not in _BLOCKED_SYSCALLS:
        return False
    architecture, numbers = _BLOCKED_SYSCALLS[machine]
    load, jump_if_equal, give, allow, fail = 0x20, 0x15, 0x06, 0x7FFF0000, 0x50000 | EACCES
    instructions = [
        (load, 0, 0, 4),
        (jump_if_equal, 0, len(numbers) + 1, architecture),
        (load, 0, 0, 0),
        *((jump_if_equal, len(numbers) - i, 0, number) for i, number in enumerate(numbers)),
        (give, 0, 0, allow),
        (give, 0, 0, fail),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *i) for i in instructions))
    program = ctypes.create_string_buffer(
        struct.pack("HP", len(instructions), ctypes.addressof(code))
    )
    set_no_new_privileges, set_seccomp, filter_mode = 38, 22, 2
    prctl = ctypes.CDLL(None).prctl
    prctl.argtypes = [ctypes.c_int, *[ctypes.c_ulong] * 4]
    prctl(set_no_new_privileges, 1, 0, 0, 0)
    return not prctl(set_seccomp, filter_mode, ctypes.addressof(program), 0, 0)
