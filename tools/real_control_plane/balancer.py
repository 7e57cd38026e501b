"""HAProxy in front of the API servers, with the checks and timeouts of kubeadm's guide.

The guide is docs/ha-considerations.md in kubernetes/kubeadm. It keeps HAProxy's defaults of a check
every 2 s, three failures to drop a server and two passes to take it back. It closes no connection
to a dropped server. The balancer runs beside the recorder, so only a power failure cuts it off.
"""

from __future__ import annotations

import re
import socket
import subprocess
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from tools.real_control_plane.journal import Journal
from tools.real_control_plane.layout import (
    API_PORT,
    RECORDER_ADDRESS,
    Layout,
    address_of,
    machine_of_node,
)
from tools.real_nodes.processes import STATE, in_background, wait_for

_CONFIGURATION = STATE / "haproxy.cfg"
_SOCKET = STATE / "haproxy.sock"
_POLL_SECONDS = 0.3

_SERVER_CHANGE = re.compile(r"Server servers/api(\d+) is (UP|DOWN), reason: ([^,]+)")
_CONNECTION_END = re.compile(r"ended (\S+) api(\d+) (\S\S)")
_OPEN_CONNECTION = re.compile(r"src=([\d.]+):(\d+) .* srv=api(\d+)")

_END_REASONS = {
    "--": "one side closes it",
    "CD": "the kubelet resets it",
    "SD": "the server resets it",
    "SC": "the server refuses it",
    "sC": "the server does not accept it",
    "cD": "the balancer's timeout",
    "sD": "the balancer's timeout",
}
"""By the termination state in HAProxy's log."""


def configuration(hosts: Iterable[int]) -> str:
    servers = [f"server api{n} {address_of(n)}:{API_PORT} check verify none" for n in hosts]
    lines = [
        "global",
        "log stdout format raw local0",
        f"stats socket {_SOCKET} level admin",
        "maxconn 200",
        "listen servers",
        f"bind {RECORDER_ADDRESS}:{API_PORT}",
        "mode tcp",
        "log global",
        "log-format 'ended %ci %s %ts'",
        "balance roundrobin",
        "retries 1",
        "option redispatch",
        "timeout connect 5s",
        "timeout queue 20s",
        "timeout client 35s",
        "timeout server 35s",
        "timeout check 10s",
        "option httpchk",
        "http-check connect ssl",
        "http-check send meth GET uri /healthz",
        "http-check expect status 200",
        *servers,
    ]
    return "\n".join(lines) + "\n"


class Balancer:
    """Notes each change of the rotation, and the start and end of each kubelet's connections."""

    def __init__(self, layout: Layout, journal: Journal) -> None:
        self.rotation = set(layout.hosts)
        self._hosts = layout.hosts
        self._journal = journal
        self._nodes = {address_of(machine_of_node(node)): node for node in layout.nodes}
        self._connections: set[tuple[str, str, str]] = set()
        self._routes: dict[int, int] = {}

    def start(self) -> None:
        _CONFIGURATION.write_text(configuration(self._hosts))
        command = ["haproxy", "-db", "-f", str(_CONFIGURATION)]
        pipe, errors = subprocess.PIPE, subprocess.DEVNULL  # it repeats its log on stderr
        child = subprocess.Popen(
            command, stdout=pipe, stderr=errors, text=True, start_new_session=True
        )
        in_background(self.read_log, child.stdout)
        wait_for("HAProxy", _SOCKET.exists, seconds=20)
        if self._nodes:
            in_background(self._poll_connections)

    @contextmanager
    def only_to(self, host: int) -> Iterator[None]:
        """Send all new connections to one server meanwhile."""
        others = [other for other in self._hosts if other != host]
        for other in others:
            _ask(f"set weight servers/api{other} 0")
        yield
        for other in others:
            _ask(f"set weight servers/api{other} 1")

    def route_of(self, node: int) -> int:
        """Return the API server of a kubelet's newest connection."""
        return self._routes[node]

    def read_log(self, lines: Iterable[str]) -> None:
        for line in lines:
            if change := _SERVER_CHANGE.match(line):
                self._note_change(int(change[1]), is_up=change[2] == "UP", reason=change[3])
            elif end := _CONNECTION_END.match(line):
                reason = _END_REASONS.get(end[3], end[3])
                self._journal.note(f"n{self._nodes[end[1]]} leaves api{end[2]}: {reason}")

    def read_sessions(self, listing: str) -> None:
        """Take the output of ``show sess``."""
        present = set(_OPEN_CONNECTION.findall(listing))
        for source, _, host in sorted(present - self._connections):
            self._routes[self._nodes[source]] = int(host)
            self._journal.note(f"n{self._nodes[source]} connects to api{host}")
        self._connections = present

    def _note_change(self, host: int, is_up: bool, reason: str) -> None:
        if is_up:
            self.rotation.add(host)
            self._journal.note(f"the balancer takes back api{host}")
        else:
            self.rotation.discard(host)
            self._journal.note(f"the balancer drops api{host}: {reason}")

    def _poll_connections(self) -> None:
        while True:
            self.read_sessions(_ask("show sess"))
            time.sleep(_POLL_SECONDS)


def _ask(command: str) -> str:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(str(_SOCKET))
        connection.sendall(f"{command}\n".encode())
        with connection.makefile() as answer:
            return answer.read()
