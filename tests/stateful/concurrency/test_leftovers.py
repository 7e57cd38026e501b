"""Whatever a program keeps from a run works in later runs, and in ordinary tests."""

import asyncio
import gc
import io
import os
import queue
import random
import select
import selectors
import signal
import socket
import sys
import threading
import time
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from multiprocessing.pool import ThreadPool
from types import ModuleType

import pytest

from tests.stateful.concurrency.machines import once
from tests.support.clock import HANG_SECONDS
from wavetank.core.errors import BadInput
from wavetank.core.interception.thread_state import real_thread_id
from wavetank.core.interrupts import deadlines

pytestmark = [pytest.mark.slow, pytest.mark.timeout(HANG_SECONDS)]


def made_in_run(make):
    return once(lambda self: make())


def made_outside(make):
    return make()


anywhere = pytest.mark.parametrize("made", [made_in_run, made_outside])


def simulated_seconds(wait):
    def go(self):
        began = time.monotonic()
        wait()
        return time.monotonic() - began

    return once(go)


def kept_select():
    return partial(select.select, [], [], [])


def kept_select_in_class():
    class Waiter:
        function = select.select

    return partial(Waiter().function, [], [], [])


def kept_poll_function():
    poll = select.poll
    return lambda seconds: poll().poll(seconds * 1000)


def kept_poll_method():
    poll = select.poll().poll
    return lambda seconds: poll(seconds * 1000)


def kept_lock():
    lock = threading.Lock()
    acquire = lock.acquire
    release = lock.release

    def wait(seconds):
        acquire()
        assert not acquire(timeout=seconds)
        release()

    return wait


def kept_queue():
    get = queue.SimpleQueue().get
    return lambda seconds: pytest.raises(queue.Empty, get, timeout=seconds)  # noqa: RUF061


def kept_thread_methods():
    start = threading.Thread.start
    join = threading.Thread.join

    def wait(seconds):
        thread = threading.Thread(target=time.sleep, args=[seconds])
        start(thread)
        join(thread)

    return wait


def kept_socket_method():
    receive = socket.socket.recv

    def wait(seconds):
        ours, theirs = socket.socketpair()
        with ours, theirs, pytest.raises(TimeoutError):
            ours.settimeout(seconds)
            receive(ours, 1)

    return wait


@pytest.mark.costly
@pytest.mark.parametrize(
    "keep",
    [
        kept_select,
        kept_select_in_class,
        kept_poll_function,
        kept_poll_method,
        kept_lock,
        kept_queue,
        kept_thread_methods,
        kept_socket_method,
    ],
)
def test_a_kept_function_waits_in_the_present_run_and_else_really(keep):
    wait = made_in_run(keep)
    assert simulated_seconds(partial(wait, 400)) == 400
    began = time.monotonic()
    wait(0.01)
    assert time.monotonic() - began >= 0.009
    assert simulated_seconds(partial(wait, 400)) == 400


@anywhere
def test_a_selector_works_in_runs_and_outside(made):
    ours, theirs = socket.socketpair()
    with made(lambda: selectors.DefaultSelector()) as selector, ours, theirs:
        selector.register(ours, selectors.EVENT_READ)
        assert simulated_seconds(lambda: selector.select(400)) == 400
        theirs.send(b"a")
        assert [key.fileobj for key, _ in selector.select()] == [ours]


def test_a_replacement_that_a_mock_has_restored_too_late_is_harmless(monkeypatch):
    monkeypatch.setattr(socket, "getaddrinfo", made_in_run(lambda: socket.getaddrinfo))
    found = socket.getaddrinfo("127.0.0.1", 80)
    assert made_in_run(lambda: socket.getaddrinfo("127.0.0.1", 80)) == found


def test_kept_functions_act_on_the_real_process_after_the_run():
    system, seed, main_thread = made_in_run(
        lambda: (os.system, random.Random.seed, threading.main_thread)
    )
    assert system("exit 0") == 0
    assert main_thread() is threading.current_thread()

    def draw():
        generator = random.Random(0)
        seed(generator)
        return generator.random()

    assert made_in_run(draw) == made_in_run(draw) != draw()


def test_the_kept_names_of_uvloop_are_real_after_the_run(monkeypatch):
    uvloop = ModuleType("uvloop")
    vars(uvloop).update(run=lambda main: "real", Loop=str, new_event_loop=lambda: "real")
    monkeypatch.setitem(sys.modules, "uvloop", uvloop)
    run, loop_class = made_in_run(lambda: (uvloop.run, uvloop.Loop))
    assert (run(None), loop_class()) == ("real", "real")
    assert simulated_seconds(lambda: run(asyncio.sleep(400))) == 400


# Event loops.


@pytest.mark.costly
@anywhere
def test_a_loop_works_in_runs_and_outside(made):
    async def back_off(seconds):
        await asyncio.sleep(seconds)
        await asyncio.to_thread(time.sleep, seconds)

    with closing(made(asyncio.Runner)) as runner:
        made(lambda: runner.run(back_off(0.001)))
        for _ in range(2):
            assert simulated_seconds(lambda: runner.run(back_off(200))) == 400
            assert runner.run(back_off(0.001)) is None


@anywhere
def test_a_timer_keeps_its_remaining_time(made):
    with closing(made(asyncio.new_event_loop)) as loop:
        rung = loop.create_future()
        timer = made(lambda: loop.call_later(9_000, rung.set_result, None))
        assert timer.when() - loop.time() == pytest.approx(9_000, abs=HANG_SECONDS)
        seconds = simulated_seconds(lambda: loop.run_until_complete(rung))
        assert seconds == pytest.approx(9_000, abs=HANG_SECONDS)


def test_a_loop_reports_errors_again_after_its_run():
    errors = []
    with closing(made_in_run(asyncio.new_event_loop)) as loop:
        loop.set_exception_handler(lambda loop, context: errors.append(context["exception"]))
        made_in_run(lambda: loop.run_until_complete(asyncio.sleep(1)))
        loop.call_soon(int, "a")
        loop.run_until_complete(asyncio.sleep(0))
    assert [type(each) for each in errors] == [ValueError]


# Pools.


def run_in(pool, function, *arguments):
    if isinstance(pool, ThreadPool):
        return pool.apply(function, arguments)
    return pool.submit(function, *arguments).result()


@pytest.mark.costly
@anywhere
@pytest.mark.parametrize("kind", [ThreadPoolExecutor, ThreadPool])
def test_a_pool_works_in_runs_and_outside(made, kind):
    with made(partial(kind, 1)) as pool:
        made(partial(run_in, pool, int))
        for _ in range(2):
            assert simulated_seconds(partial(run_in, pool, time.sleep, 400)) == 400
            assert run_in(pool, real_thread_id) != real_thread_id()


def test_a_pool_works_after_a_job_has_ended_the_run():
    def go(self):
        self.concurrently(partial(run_in, pool, os._exit, 1))

    with ThreadPoolExecutor(1) as pool:
        with pytest.raises(BadInput, match="would hit the test's process"):
            once(go)
        assert run_in(pool, len, "abc") == 3


@pytest.mark.costly
def test_shutting_down_an_older_pool_waits_for_the_jobs_of_the_run():
    def use():
        with pool:
            pool.submit(time.sleep, 400)

    pool = ThreadPoolExecutor(1)
    run_in(pool, int)
    assert simulated_seconds(use) == 400
    with pytest.raises(RuntimeError, match="shutdown"):
        pool.submit(int)


WITH_THREAD = """
import asyncio, threading
loop = asyncio.new_event_loop()
thread = threading.Thread(target=loop.run_forever, daemon=True)
thread.start()

def ask():
    return asyncio.run_coroutine_threadsafe(asyncio.sleep(0, 1), loop).result(3000)
"""


def test_the_thread_of_a_module_that_a_run_has_imported_lives_on(tmp_path, monkeypatch):
    (tmp_path / "with_thread.py").write_text(WITH_THREAD)
    monkeypatch.syspath_prepend(tmp_path)
    assert made_in_run(lambda: __import__("with_thread").ask()) == 1
    module = sys.modules["with_thread"]
    try:
        assert module.ask() == made_in_run(module.ask) == 1
    finally:
        del sys.modules["with_thread"]
        module.loop.call_soon_threadsafe(module.loop.stop)
        module.thread.join()
        module.loop.close()


# Timers and signals.


def test_a_procedure_finds_its_own_handler_and_can_ignore_its_own_signal():
    def go(self):
        signal.signal(signal.SIGTERM, print)
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        os.kill(os.getpid(), signal.SIGINT)
        return signal.getsignal(signal.SIGTERM), signal.getsignal(signal.SIGINT)

    assert once(go) == (print, signal.SIG_IGN)


def test_a_finalizer_leaves_no_timer():
    finalized = []

    class Session:
        def __del__(self):
            finalized.append(True)
            with closing(asyncio.new_event_loop()) as loop, closing(asyncio.sleep(0)) as work:
                loop.create_task(work)
            threading.Thread(target=int).start()

    def go(self):
        threading.Event().wait(1)
        session = Session()
        session.cycle = session

    handler = signal.getsignal(signal.SIGALRM)
    once(go)
    assert finalized
    assert (deadlines._alarm.users, signal.getsignal(signal.SIGALRM)) == (0, handler)


def test_an_ended_run_begins_no_scheduler():
    rule_run = once(lambda self: self._wavetank.rule_run)
    with pytest.raises(BadInput, match="a run of <lambda> that has ended"):
        rule_run.runtime.wait(bool, 1)
    assert rule_run.clients is None


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGALRM, signal.SIGUSR1])
def test_a_procedures_signal_handler_gets_its_own_signals_until_it_ends(number):
    def go(self):
        received = []
        signal.signal(number, lambda number, frame: received.append(number))
        signal.raise_signal(number)
        os.kill(os.getpid(), number)
        return received

    handler = signal.getsignal(number)
    assert once(go) == [number, number]
    assert signal.getsignal(number) == handler


def test_a_procedure_sets_no_real_alarm():
    remaining = signal.getitimer(signal.ITIMER_REAL)[0]
    made_in_run(lambda: signal.alarm(100_000))
    assert 0 < signal.getitimer(signal.ITIMER_REAL)[0] <= remaining


# Unfinished coroutines.


@pytest.fixture
def late_reports(monkeypatch):
    """Collect what finalizers raise, and make their warnings errors."""
    gc.collect()
    reports = []
    monkeypatch.setattr(sys, "unraisablehook", lambda each: reports.append(repr(each.exc_value)))
    with warnings.catch_warnings(action="error"):
        yield reports


def run_without_closing(work):
    asyncio.new_event_loop().run_until_complete(work)


@pytest.mark.costly
@pytest.mark.parametrize("run", [asyncio.run, run_without_closing])
def test_the_coroutines_of_a_stopped_client_end_silently_with_its_run(run, late_reports):
    tasks = []

    async def work():
        try:
            await asyncio.sleep(1000)
        finally:
            await asyncio.sleep(1000)

    async def main():
        tasks.append(asyncio.create_task(work()))
        await asyncio.sleep(1000)

    def go(self):
        self.concurrently(lambda: run(main()), stop_after=5, pause=0)

    once(go)
    assert [each.get_coro().cr_frame for each in tasks] == [None]
    tasks.clear()
    gc.collect()
    assert late_reports == []


@pytest.mark.costly
def test_a_client_with_too_many_tasks_leaves_no_coroutine_unawaited(late_reports):
    async def spawn():
        while True:
            asyncio.create_task(asyncio.sleep(1000))  # noqa: RUF006
            await asyncio.sleep(0)

    with pytest.raises(BadInput, match="tasks"):
        once(lambda self: self.concurrently(spawn, pause=0))
    gc.collect()
    assert late_reports == []


def test_a_run_keeps_no_buffer_that_a_real_thread_has_used(late_reports):
    """The threads of a ``ThreadPool`` hold such a view for a moment after each job."""

    def send():
        view = io.BytesIO(b"job").getbuffer()
        is_sending.set()
        may_end.wait()
        return len(view)

    is_sending = threading.Event()
    may_end = threading.Event()
    thread = threading.Thread(target=send)
    thread.start()
    is_sending.wait()
    try:
        simulated_seconds(partial(time.sleep, 1))
    finally:
        may_end.set()
        thread.join()
    gc.collect()
    assert late_reports == []


def test_the_error_of_a_finalizer_outside_a_run_is_reported(late_reports):
    class Faulty:
        def __del__(self):
            raise ValueError

    once(lambda self: asyncio.run(asyncio.sleep(1)))
    Faulty()
    assert late_reports == ["ValueError()"]
