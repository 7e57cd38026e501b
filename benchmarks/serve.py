"""Requests per second of the served cluster, by CPU time of the server thread only.

One client sends prepared requests sequentially over one connection. The time includes the work that
controllers, the scheduler and kubelets do after a write. Targets: 2,000 plain GETs and 500 writes
per second.
"""

from __future__ import annotations

import json
import socket
import threading
from collections.abc import Callable
from time import clock_gettime, pthread_getcpuclockid

from side_by_side import main

from wavetank.programs.serve import Cluster, serving

NOTES = "/api/v1/namespaces/default/configmaps"
PODS = "/api/v1/namespaces/default/pods"
COUNT = 400


def request(method: str, path: str, data: object = None) -> bytes:
    """Return an HTTP request as bytes."""
    body = b"" if data is None else json.dumps(data).encode()
    head = f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nAccept: application/json\r\n"
    kind = "Content-Type: application/json\r\n" if body else ""
    return f"{head}{kind}Content-Length: {len(body)}\r\n\r\n".encode() + body


def note(number: int, text: str = "") -> dict[str, object]:
    return {"metadata": {"name": f"note-{number}"}, "data": {"text": text}}


def pod(number: int) -> dict[str, object]:
    containers = [{"name": "main", "image": "web:1"}]
    return {"metadata": {"name": f"pod-{number}"}, "spec": {"containers": containers}}


WHAT: dict[str, Callable[[int], bytes]] = {
    "get": lambda number: request("GET", f"{NOTES}/note-0"),
    "get a node": lambda number: request("GET", "/api/v1/nodes/n1"),
    "list 10 of 400": lambda number: request("GET", f"{NOTES}?limit=10"),
    "create": lambda number: request("POST", NOTES, note(number)),
    "update": lambda number: request("PUT", f"{NOTES}/note-0", note(0, f"text {number}")),
    "create a pod": lambda number: request("POST", PODS, pod(number)),
}


def ask(connection: socket.socket, data: bytes) -> int:
    """Send a request, read the whole response and return its status code."""
    connection.sendall(data)
    received = b""
    while b"\r\n\r\n" not in received:
        received += connection.recv(65536)
    head, _, content = received.partition(b"\r\n\r\n")
    length = next(
        int(line.partition(b":")[2])
        for line in head.split(b"\r\n")
        if line.lower().startswith(b"content-length")
    )
    while len(content) < length:
        content += connection.recv(65536)
    return int(head.split()[1])


def seconds_each(cluster: Cluster, what: Callable[[int], bytes], first: int, count: int) -> float:
    """Return the server's CPU seconds per request."""
    server = next(each for each in threading.enumerate() if each.name == "wavetank serve")
    clock = pthread_getcpuclockid(server.ident or 0)
    host, _, port = cluster.url.removeprefix("http://").partition(":")
    requests = [what(number) for number in range(first, first + count)]
    with socket.create_connection((host, int(port))) as connection:
        began = clock_gettime(clock)
        for each in requests:
            code = ask(connection, each)
            assert code < 300, (code, each)
        return (clock_gettime(clock) - began) / count


def measure() -> dict[str, float]:
    """Return the requests per second for each type of request."""
    found: dict[str, float] = {}
    with serving(time="0.001") as cluster:
        seconds_each(cluster, WHAT["create"], 0, COUNT)
        for name, what in WHAT.items():
            count = COUNT // 10 if "pod" in name else COUNT
            found[name] = 1 / seconds_each(cluster, what, COUNT, count)
    return found


if __name__ == "__main__":
    main(measure, "requests/s", more_is_better=True)
