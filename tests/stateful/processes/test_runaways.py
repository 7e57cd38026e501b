"""Code that would go on for ever ends at a stated limit, with its line. A long wait does not."""

import asyncio
import socket
import threading
import time
from functools import partial
from urllib.parse import urlsplit
from urllib.request import urlopen

import pytest

from tests.stateful.concurrency.machines import once
from wavetank.core.errors import BadInput
from wavetank.stateful.calls.concurrency.runaways import Limit


def sleeping_threads(machine):
    while True:
        threading.Thread(target=time.sleep, args=[1000], daemon=True).start()


def short_threads(machine):
    while True:
        threading.Thread().start()


def tasks(machine):
    async def main():
        while True:
            asyncio.create_task(asyncio.sleep(1000))  # noqa: RUF006
            await asyncio.sleep(0)

    asyncio.run(main())


def polls(machine):
    while not threading.Event().wait(0.001):
        pass


def recursion(machine):
    machine.etcd_client().get("key")
    recursion(machine)


def unread_bytes(machine):
    urlopen(f"{machine.etcd_url}/v3/kv/put", b'{"key": "aw=="}').close()
    sock = socket.create_connection(("127.0.0.1", urlsplit(machine.etcd_url).port))
    while True:
        sock.sendall(b"x" * 10)


RUNAWAYS = {
    Limit.LIVE_THREADS: sleeping_threads,
    Limit.THREADS: short_threads,
    Limit.TASKS: tasks,
    Limit.WAITS: polls,
    Limit.FRAMES: recursion,
    Limit.UNREAD_BYTES: unread_bytes,
}


@pytest.mark.parametrize("is_client", [True, False])
@pytest.mark.parametrize("limit", Limit)
def test_each_limit_names_the_line(play, monkeypatch, limit, is_client):
    most = 900 if limit is Limit.UNREAD_BYTES else 40
    monkeypatch.setattr(limit, "most", most)
    program = RUNAWAYS[limit]
    with pytest.raises(BadInput, match=rf"test_runaways.py:\d+: .* more than {most} {limit.what}"):
        play(lambda m: m.concurrently(partial(program, m)) if is_client else program(m))


@pytest.mark.slow
def test_a_spinning_coroutine_reaches_its_deadline_although_it_reads_the_clock():
    async def spin():
        polls = 0
        deadline = time.monotonic() + 3
        while time.monotonic() < deadline and polls < 10_000:
            await asyncio.sleep(0)
            polls += 1
        return polls

    assert once(lambda self: asyncio.run(spin())) < 10_000
