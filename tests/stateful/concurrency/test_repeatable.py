"""Clocks, random values and the order of futures are the same in each run of a procedure."""

import asyncio
import logging
import os
import queue
import random
import secrets
import sys
import tempfile
import time
import uuid
from asyncio import as_completed
from concurrent import futures
from datetime import datetime
from importlib import import_module

import pytest
from hypothesis.stateful import invariant

from tests.stateful.concurrency.machines import Etcd, OlderThread, once, summary_of
from wavetank.core.interception.clock_steps import MAX_STEPS_AT_ONCE, Steps
from wavetank.stateful.runtime.repeatable import repeatable_randomness

pytestmark = pytest.mark.slow


def random_values():
    fresh = random.Random().random(), random.SystemRandom().random()
    return random.random(), fresh, secrets.token_hex(), os.urandom(4), uuid.uuid4()


def readings():
    return random_values(), uuid.uuid1(), time.monotonic(), time.time_ns(), datetime.now()


@pytest.mark.costly
def test_imports_logs_and_real_threads_leave_the_values_as_they_are(tmp_path, monkeypatch, caplog):
    source = "import time, uuid\nAT_IMPORT = time.time(), time.monotonic(), uuid.uuid4()"
    (tmp_path / "late_reader.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    caplog.set_level(logging.INFO)

    def disturbed(self):
        first = readings()
        import_module("late_reader")
        logging.getLogger(__name__).info("a record has a time")
        real_tokens.add(pool.submit(secrets.token_hex).result())
        return first, readings()

    real_tokens = set()
    with OlderThread() as pool:
        assert once(disturbed) == once(disturbed) == once(lambda self: (readings(), readings()))
    del sys.modules["late_reader"]
    assert len(real_tokens) == 2


def test_the_reads_of_an_invariant_do_not_move_the_clock():
    class Watched(Etcd):
        @invariant()
        def reads_the_clock(self):
            time.monotonic()

    def go(self):
        time.monotonic()
        self.run_until(lambda state: not time.monotonic(), within=1)
        return time.monotonic()

    assert once(go, Watched) == 100_001


def test_seeding_without_a_value_is_repeatable_too():
    def go(self):
        random.seed()
        return random.random()

    assert once(go) == once(go)


def test_temporary_files_and_later_tokens_stay_random(monkeypatch):
    def go(self):
        monkeypatch.setattr(tempfile, "_name_sequence", None)
        return tempfile.mktemp()

    assert once(go) != once(go)
    assert secrets.token_hex() != once(lambda self: secrets.token_hex())


def test_each_name_has_its_own_streams_which_go_on():
    def values(names):
        found = {}
        with repeatable_randomness(3) as randomness:
            for name in names:
                randomness.use(name)
                found.setdefault(name, []).append(random_values())
        return found

    found = values(["", "a", "b", "a", ""])
    assert found == values(["b", "a", "a", "", ""])
    assert found[""][0][0] == random.Random(3).random()
    for kind in zip(*found[""], *found["a"], *found["b"], strict=True):
        assert len(set(kind)) == 5


def test_a_wait_for_the_rest_of_a_timeout_ends_on_the_second():
    def go(self):
        deadline = time.monotonic() + 2
        time.sleep(deadline - time.monotonic())
        with pytest.raises(queue.Empty):
            queue.Queue().get(timeout=3)
        return self.state.clock

    assert once(go) == 5


def test_reading_a_clock_is_no_way_to_wait():
    steps = Steps()
    for _ in range(MAX_STEPS_AT_ONCE + 10):
        steps.note_read(0)
    assert steps.seconds == 0.25


@pytest.mark.parametrize("is_older", [False, True])
def test_coroutines_start_and_end_in_order_on_any_loop(is_older):
    started = []

    async def work(number):
        started.append(number)
        await asyncio.sleep(0)
        return number

    async def main():
        ended = [await each for each in as_completed(map(work, range(30)))]
        tasks = [asyncio.create_task(work(each)) for each in range(30)]
        listed = [tasks.index(each) for each in asyncio.all_tasks() if each in tasks]
        done, _ = await asyncio.wait(tasks)
        return ended, listed, [each.result() for each in done]

    def run():
        older = asyncio.new_event_loop()
        try:
            return once(
                lambda self: (older.run_until_complete if is_older else asyncio.run)(main())
            )
        finally:
            assert older.get_task_factory() is None
            older.close()

    first = run()
    assert started[:30] == first[0] == list(range(30))
    assert run() == first


def test_finished_futures_of_threads_have_one_order():
    def go(self):
        with futures.ThreadPoolExecutor(2) as pool:
            jobs = [pool.submit(int, each) for each in range(30)]
        kept.extend(jobs)  # the next run's have other addresses
        return [each.result() for each in (*futures.as_completed(jobs), *futures.wait(jobs).done)]

    kept = []
    assert once(go) == once(go)


@pytest.mark.costly
def test_the_summary_names_what_threads_and_clients_leave_out():
    def with_thread(self):
        with futures.ThreadPoolExecutor() as pool:
            pool.submit(self.increment).result()
        assert self.value("n")

    def with_client(self):
        self.concurrently(self.increment, pause=0)
        assert self.value("n")

    races = "races between threads on plain variables"
    clocks = "all clients have the same date and monotonic clock; a call takes no time"
    of_thread = summary_of(with_thread)
    of_client = summary_of(with_client)
    assert races in of_thread and races not in of_client
    assert clocks in of_client and clocks not in of_thread
