"""A loop that waits between its requests takes only the time of its waits."""

import asyncio
import select
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

from tests.stateful.concurrency.machines import once
from tests.stateful.libraries.machines import Etcd

pytestmark = pytest.mark.costly

POLLS = 20


def join_sleeping_thread(self):
    thread = threading.Thread(target=time.sleep, args=[1])
    thread.start()
    thread.join()


WAITS = {
    "sleep": lambda self: time.sleep(1),
    "run_for": lambda self: self.run_for(1),
    "run_until": lambda self: self.run_until(lambda: False, within=1),
    "asyncio": lambda self: asyncio.run(asyncio.sleep(1)),
    "event": lambda self: threading.Event().wait(1),
    "select": lambda self: select.select([], [], [], 1),
    "join": join_sleeping_thread,
}


def in_procedure(self, work):
    work()


def in_client(self, work):
    self.concurrently(work, pause=0)


def in_thread(self, work):
    with ThreadPoolExecutor(1) as pool:
        pool.submit(work).result()


def in_background(self, work):
    def client():
        is_done = threading.Event()
        self.in_background(lambda: work() or is_done.set())
        is_done.wait()

    self.concurrently(client, pause=0)


everywhere = pytest.mark.parametrize("where", [in_procedure, in_client, in_thread, in_background])


def seconds_of(where, work):
    def go(self):
        assert self.etcd_url
        began = time.monotonic()
        where(self, partial(work, self))
        return round(time.monotonic() - began, 3)

    return once(go, Etcd)


@everywhere
@pytest.mark.parametrize("wait", WAITS)
def test_polls_take_only_the_time_of_their_waits(where, wait):
    def work(self):
        for _ in range(POLLS):
            self.get("a")
            self.value("a")
            WAITS[wait](self)

    assert seconds_of(where, work) == POLLS


def test_polls_that_a_pool_sends_take_no_time():
    def work(self):
        with ThreadPoolExecutor(1) as pool:
            for _ in range(POLLS):
                pool.submit(self.get, "a").result()
                time.sleep(1)

    assert seconds_of(in_client, work) == POLLS


@everywhere
def test_a_burst_of_equal_requests_after_a_wait_takes_no_time(where):
    def work(self):
        for _ in range(2):
            time.sleep(1)
            for _ in range(30):
                self.get("a")

    assert seconds_of(where, work) == 2


@everywhere
def test_a_loop_that_spins_after_a_wait_still_takes_time(where):
    def work(self):
        time.sleep(1)
        deadline = time.monotonic() + 5
        while time.monotonic() < deadline:
            self.get("a")

    assert 6 <= seconds_of(where, work) <= 7
