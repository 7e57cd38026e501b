"""The connection between a kubelet and the API server, which a partition can hold up."""

from __future__ import annotations

import socket
from contextlib import suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Event, Thread
from typing import Any


class Link(ThreadingTCPServer):
    """Relays to a port of 127.0.0.1. While ``is_open`` is clear, no data and no error passes."""

    daemon_threads = True

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", 0), BaseRequestHandler)
        self._port = port
        self.is_open = Event()
        self.is_open.set()

    def finish_request(self, request: Any, client_address: Any) -> None:
        with suppress(OSError), socket.create_connection(("127.0.0.1", self._port)) as server:
            Thread(target=self._relay, args=(server, request), daemon=True).start()
            self._relay(request, server)

    def _relay(self, source: socket.socket, target: socket.socket) -> None:
        with suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                self.is_open.wait()
                target.sendall(data)
        self.is_open.wait()
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)
