"""Watches over HTTP: whoever leaves, however that is, takes nothing from the others."""

from __future__ import annotations

import json
import socket
import struct
from collections.abc import Iterator
from itertools import islice
from random import Random
from urllib.parse import urlsplit
from urllib.request import Request, urlopen

import pytest

from tests.support.clock import HANG_SECONDS
from wavetank.programs.serve import Cluster, serving

pytestmark = pytest.mark.slow

NOTES = "/api/v1/namespaces/default/configmaps"


def create_config_map(cluster: Cluster, name: str, size: int = 10) -> None:
    body = json.dumps({"metadata": {"name": name}, "data": {"text": "x" * size}}).encode()
    urlopen(Request(cluster.url + NOTES, body, {"Content-Type": "application/json"})).close()


class Watcher:
    """A client that watches all notes."""

    def __init__(self, cluster: Cluster) -> None:
        url = urlsplit(cluster.url)
        self.connection = socket.create_connection((url.hostname, url.port), timeout=HANG_SECONDS)
        target = f"{url.path}{NOTES}?watch=1"
        head = f"GET {target} HTTP/1.1\r\nHost: localhost\r\nUser-Agent: watcher\r\n\r\n"
        self.connection.sendall(head.encode())
        assert self.connection.recv(15) == b"HTTP/1.1 200 OK"

    def die(self) -> None:
        """The machine of the client is gone: nobody says good-bye."""
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.connection.close()

    def names(self) -> Iterator[str]:
        """The notes that it hears of, until its watch ends."""
        with self.connection.makefile("rb") as lines:
            for line in lines:
                if line.startswith(b"{") and b"kube-root-ca.crt" not in line:
                    yield json.loads(line)["object"]["metadata"]["name"]


def test_disconnected_watchers_are_cleaned_up_and_do_not_affect_others() -> None:
    random = Random(7)
    written = [f"note-{number}" for number in range(10)]
    with serving(time="manual") as cluster:
        stays, others = Watcher(cluster), [Watcher(cluster) for _ in range(8)]
        for name in written:
            create_config_map(cluster, name)
            if others:
                others.pop(random.randrange(len(others))).die()
        create_config_map(cluster, "last")
        assert len(cluster.watches) == 1
        cluster.end_watches()
        assert list(stays.names()) == [*written, "last"]
        assert cluster.watches == ()
        stays.connection.close()


@pytest.mark.costly
def test_slow_watcher_gets_backpressure_and_misses_no_event() -> None:
    written = [f"note-{number}" for number in range(10, 22)]
    with serving(time="manual") as cluster:
        slow = Watcher(cluster)
        for name in written:
            # Write more than the socket buffers hold.
            create_config_map(cluster, name, 900_000)
        assert list(islice(slow.names(), len(written))) == written
        slow.connection.close()
