"""A client of one API server. It never retries, and returns a failure as an answer."""

from __future__ import annotations

import json
import re
import select
import socket
import threading
from dataclasses import dataclass
from http.client import HTTPException, HTTPResponse, HTTPSConnection

from tools.real_control_plane.journal import OK
from tools.real_control_plane.layout import API_PORT, address_of
from tools.real_nodes.api import request_headers, self_signed_context
from tools.real_nodes.scenario import Json

_MAX_IDLE_CONNECTIONS = 4
_PORT_OR_REVISION = re.compile(r"\d{4,}|(?<=version: )\d+|(?<=\()\d+(?=\))")


@dataclass(frozen=True)
class Answer:
    """Without a response, ``status`` is 0 and ``text`` names the client's exception."""

    status: int
    text: str

    @property
    def is_ok(self) -> bool:
        return 200 <= self.status < 300

    @property
    def body(self) -> Json:
        body: Json = json.loads(self.text)
        return body

    @property
    def outcome(self) -> str:
        """A short text that is equal for failures with the same cause."""
        if self.is_ok:
            return OK
        if self.status == 0:
            return self.text
        if self.text.startswith("{"):
            message = f"{self.status} {self.body.get('message')}"
            return _PORT_OR_REVISION.sub("N", message)[:260]
        failed_checks = re.findall(r"\[-\](\S+)", self.text)
        return f"{self.status} {' '.join(failed_checks[:3]) or self.text.strip()}"[:200]


def names_in(listing: Answer) -> set[str]:
    return {item["metadata"]["name"] for item in listing.body["items"]}


class ApiClient:
    """Keeps connections open, as real clients do. Any thread may use it."""

    def __init__(self, host: int, token: str, port: int = API_PORT) -> None:
        self._port = port
        self.host = host
        self._token = token
        self._tls = self_signed_context()
        self._idle: list[HTTPSConnection] = []
        self._lock = threading.Lock()

    def ask(self, method: str, path: str, body: Json | None = None, timeout: float = 10) -> Answer:
        connection = self._reuse(timeout) or self._connect(timeout)
        try:
            response = self._send(connection, method, path, body)
            text = response.read().decode()
        except (OSError, HTTPException) as error:
            connection.close()
            return Answer(0, type(error).__name__)
        with self._lock:
            if len(self._idle) < _MAX_IDLE_CONNECTIONS:
                self._idle.append(connection)
            else:
                connection.close()
        return Answer(response.status, text)

    def create(self, path: str, obj: Json) -> None:
        """Create an object that the run needs. Raises ``RuntimeError``."""
        answer = self.ask("POST", path, obj)
        if not answer.is_ok:
            raise RuntimeError(f"POST {path}: {answer.outcome}")

    def open_stream(self, path: str) -> HTTPResponse:
        """Raises ``OSError`` or ``HTTPException``."""
        connection = self._connect(timeout=10)
        connection.connect()
        connection.sock.settimeout(600)
        _keep_alive(connection.sock)
        return self._send(connection, "GET", path, None)

    def forget_connections(self) -> None:
        """A server that lost power has never closed them."""
        with self._lock:
            self._idle.clear()

    def _reuse(self, timeout: float) -> HTTPSConnection | None:
        with self._lock:
            while self._idle:
                connection = self._idle.pop()
                if not _is_closed(connection):
                    connection.sock.settimeout(timeout)
                    return connection
                connection.close()
        return None

    def _connect(self, timeout: float) -> HTTPSConnection:
        address = address_of(self.host)
        return HTTPSConnection(address, self._port, timeout=timeout, context=self._tls)

    def _send(
        self, connection: HTTPSConnection, method: str, path: str, body: Json | None
    ) -> HTTPResponse:
        text = json.dumps(body) if body else None
        connection.request(method, path, text, request_headers(self._token, method))
        return connection.getresponse()


def _keep_alive(connection: socket.socket) -> None:
    """A host that has lost power never closes a watch. Like client-go, give up after 45 s."""
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 30)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 5)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPCNT, 3)


def _is_closed(connection: HTTPSConnection) -> bool:
    """An idle connection is readable only if the server has closed it."""
    if connection.sock is None:
        return True
    readable = select.poll()
    readable.register(connection.sock, select.POLLIN)
    return bool(readable.poll(0))
