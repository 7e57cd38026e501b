"""Threads, queues and thread pools run under the scheduler, in simulated time."""

import os
import queue
import sched
import select
import signal
import subprocess
import threading
import time
from concurrent.futures import Future, ProcessPoolExecutor, ThreadPoolExecutor
from functools import partial

import pytest
import yaml
from hypothesis import assume, note

from tests.stateful.concurrency.machines import (
    OlderThread,
    brief,
    failure_of,
    interruptions,
    once,
    summary_of,
)
from wavetank.core.errors import BadInput
from wavetank.stateful.calls.concurrency import blocking, real_workers
from wavetank.stateful.pass_warnings import WeakPassWarning

pytestmark = pytest.mark.slow

POOL = ThreadPoolExecutor(2)
LOCAL = threading.local()


def start(function, *, daemon=False):
    thread = threading.Thread(target=function, daemon=daemon)
    thread.start()
    return thread


def get_nothing(empty):
    pytest.raises(queue.Empty, empty.get, timeout=40)  # noqa: RUF061


def in_procedure(body):
    return body


def in_client(body):
    return lambda self: self.concurrently(partial(body, self), pause=0)[0]


everywhere = pytest.mark.parametrize("where", [in_procedure, in_client])


@everywhere
@pytest.mark.parametrize(
    "wait",
    [
        lambda: threading.Event().wait(40),
        lambda: threading.Semaphore(0).acquire(timeout=40),
        lambda: get_nothing(queue.Queue()),
        lambda: get_nothing(queue.SimpleQueue()),
        lambda: start(partial(time.sleep, 40)).join(),
        lambda: start(partial(time.sleep, 99), daemon=True).join(40),
        lambda: POOL.submit(time.sleep, 40).result(),
    ],
)
def test_a_wait_takes_simulated_time(where, wait):
    def go(self):
        began = time.monotonic()
        wait()
        return time.monotonic() - began

    assert once(where(go)) == 40


@pytest.mark.costly
@everywhere
def test_a_race_of_two_threads_is_found(where):
    def go(self):
        with ThreadPoolExecutor(2) as pool:
            first = pool.submit(lambda: time.sleep(1) or self.increment())
            second = pool.submit(lambda: time.sleep(1) or self.increment())
        assert (first.result(), second.result(), self.value("n")) == (None, None, "2")

    trace = failure_of(where(go))
    assert interruptions(trace) == ["switch"]
    assert ", thread 1) is overtaken" in brief(trace, "Cause")


def test_the_procedure_races_with_its_own_thread():
    def go(self):
        thread = start(self.increment)
        self.increment()
        thread.join()
        assert self.value("n") == "2"

    assert interruptions(failure_of(go)) == ["switch"]


def test_a_client_lasts_as_long_as_its_threads_except_daemons():
    def go(self):
        def write(key, seconds):
            time.sleep(seconds)
            self.etcd_client().put(key, "x")

        def client():
            start(partial(write, "plain", 5))
            start(partial(write, "daemon", 9), daemon=True)

        self.concurrently(client)
        time.sleep(20)
        return self.value("plain"), self.value("daemon")

    assert once(go) == ("x", "")


def test_a_client_lasts_while_a_librarys_thread_waits_for_a_time():
    def go(self):
        jobs = sched.scheduler(time.monotonic, threading.Event().wait)
        jobs.enter(5, 1, self.etcd_client().put, ("late", "x"))
        self.concurrently(lambda: start(jobs.run), pause=0)
        return self.value("late")

    assert once(go) == "x"


def test_a_client_does_not_wait_for_a_librarys_thread_that_waits_for_work():
    def go(self):
        began = time.monotonic()
        self.concurrently(lambda: start(queue.Queue().get), pause=0)
        return time.monotonic() - began

    assert once(go) < 1


@pytest.mark.costly
def test_a_real_wait_in_the_standard_library_names_the_line_that_started_the_thread(monkeypatch):
    def go(self):
        threading.Thread(target=os.read, args=(os.pipe()[0], 1)).start()

    monkeypatch.setattr(blocking, "MAX_BLOCKED_SECONDS", blocking.TICK_SECONDS)
    line = go.__code__.co_firstlineno + 1
    with pytest.raises(BadInput, match=f"test_threads.py:{line}: a client blocks in real time"):
        once(go)


def test_each_client_and_thread_has_its_own_identity():
    def go(self):
        def identity(name):
            assert not hasattr(LOCAL, "name")
            LOCAL.name = name
            time.sleep(1)
            assert threading.main_thread().is_alive()
            is_main = threading.current_thread() is threading.main_thread()
            return LOCAL.name, is_main, threading.get_ident()

        LOCAL.name = "procedure"
        in_thread = lambda: POOL.submit(identity, "c").result()  # noqa: E731
        found = self.concurrently(partial(identity, "a"), partial(identity, "b"), in_thread)
        return found, vars(LOCAL).pop("name")

    found, own = once(go)
    assert [each[:2] for each in found] == [("a", True), ("b", True), ("c", False)]
    assert len({each[2] for each in found} | {threading.get_ident()}) == 4
    assert own == "procedure"


def test_a_client_can_use_hypothesis_and_sets_no_signal_handler():
    def client():
        note("in a client")
        assume(True)
        signal.signal(signal.SIGTERM, print)

    before = signal.getsignal(signal.SIGTERM)
    summary_of(lambda self: self.concurrently(client, pause=0))
    assert signal.getsignal(signal.SIGTERM) == before


@pytest.mark.costly
def test_a_modules_pool_serves_each_client_each_run_and_the_code_after_the_test():
    def go(self):
        def client(key):
            pool.submit(self.etcd_client().put, key, "x").result()

        self.concurrently(partial(client, "a"), partial(client, "b"))
        assert self.value("a") + self.value("b") == "xx"

    with ThreadPoolExecutor(2) as pool:
        assert "complete: all" in summary_of(go)
        assert pool.submit(int, "1").result(timeout=10) == 1


@pytest.fixture
def real_pool():
    with OlderThread() as thread:
        yield thread


def slowly(value):
    time.sleep(0.02)
    return value


@pytest.mark.costly
@everywhere
def test_no_timeout_expires_while_a_real_thread_works_on_the_result(where, real_pool):
    def go(self):
        began = time.monotonic()
        replies = queue.Queue()
        real_pool.submit(lambda: replies.put(slowly("a")))
        first = replies.get(timeout=10)
        second = real_pool.submit(slowly, "b").result(timeout=10)
        return first, second, round(time.monotonic() - began, 3)

    assert once(where(go)) == ("a", "b", 0)


@everywhere
def test_no_timeout_expires_while_a_child_process_works_on_the_result(where):
    def go(self):
        with subprocess.Popen(["sh", "-c", "sleep 0.05; echo"], stdout=subprocess.PIPE) as child:
            readable, _, _ = select.select([child.stdout], [], [], 10)
            return len(readable)

    assert once(where(go)) == 1


@pytest.mark.costly
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_pool_of_processes_answers_in_each_run():
    def go(self):
        with ProcessPoolExecutor(1) as pool:
            return pool.submit(int, "1").result(timeout=20)

    assert [once(go), once(go), once(go)] == [1, 1, 1]


@pytest.mark.usefixtures("real_pool")
def test_a_line_waits_only_once_for_real_threads_that_never_wake_it(monkeypatch):
    pauses = []
    monkeypatch.setattr(real_workers, "real_sleep", pauses.append)

    def go(self):
        began = time.monotonic()
        for _ in range(3):
            threading.Event().wait(40)
        seconds.append(time.monotonic() - began)

    seconds = []
    summary_of(go)
    assert len(seconds) > 1
    assert set(seconds) == {120}
    assert tuple(pauses) == real_workers.PAUSES


def test_a_real_thread_can_wait_on_a_future_of_the_procedure_beyond_its_end(real_pool):
    def go(self):
        stop = Future()
        job = real_pool.submit(stop.result, 30)
        while not stop._condition._waiters:
            real_workers.real_sleep(0.001)
        return stop, job

    stop, job = once(go)
    stop.set_result("done")
    assert job.result(30) == "done"


@pytest.mark.costly
def test_a_wait_in_vain_takes_no_real_time_from_a_later_test(real_pool):
    def reply_to(work):
        replies = queue.Queue()
        real_pool.submit(work, replies)
        try:
            return replies.get(timeout=10)
        except queue.Empty:
            return None

    assert once(lambda self: reply_to(lambda replies: None)) is None
    assert once(lambda self: reply_to(lambda replies: replies.put(slowly("a")))) == "a"


@pytest.mark.costly
@pytest.mark.usefixtures("real_pool")
def test_the_wait_for_real_threads_does_not_count_as_blocking(monkeypatch):
    monkeypatch.setattr(blocking, "MAX_BLOCKED_SECONDS", blocking.TICK_SECONDS)

    def go(self):
        start(partial(time.sleep, 99), daemon=True)
        return threading.Event().wait(40)

    assert once(go) is False


class Singleton:
    def __new__(cls):
        if not hasattr(cls, "instance"):
            cls.instance = super().__new__(cls)
            cls.instance.thread = threading.Thread(target=cls.instance.serve, daemon=True)
            cls.instance.thread.start()
        return cls.instance

    def serve(self):
        self.jobs = queue.Queue()
        while True:
            self.jobs.get().set()

    def call(self):
        while not hasattr(self, "jobs"):
            pass
        self.jobs.put(is_done := threading.Event())
        is_done.wait()


def test_a_singleton_with_a_thread_begins_again_in_each_run():
    def go(self):
        Singleton().call()
        self.concurrently(self.increment)

    assert "complete: all" in summary_of(go)
    assert not hasattr(Singleton, "instance")


class Worker:
    thread = None

    def __init__(self):
        self.jobs = queue.Queue()

    def call(self):
        self.thread = self.thread or start(self.serve, daemon=True)
        self.jobs.put(is_done := threading.Event())
        is_done.wait()

    def serve(self):
        while True:
            self.jobs.get().set()


WORKER = Worker()


@pytest.mark.costly
@pytest.mark.parametrize("clients", [1, 2])
def test_each_client_starts_the_thread_of_a_module_itself(clients):
    def go(self):
        self.concurrently(*[WORKER.call] * clients, self.increment)

    assert "complete: all" in summary_of(go)


def test_a_thread_that_the_procedure_has_started_for_a_module_makes_its_clients_undecided():
    def go(self):
        WORKER.call()
        self.concurrently(WORKER.call, WORKER.call)

    with pytest.raises(BadInput, match=r"is undecided: .*test_threads\.WORKER"):
        summary_of(go)


def test_a_failure_that_an_earlier_run_has_caused_is_no_counterexample():
    written = set()

    def go(self):
        def client():
            if "a" not in written:
                written.add("a")
                self.etcd_client().put("a", "x")

        self.concurrently(client, self.increment)
        assert self.value("a")

    with pytest.raises(BadInput, match="after the same events it passed, and in a later run fail"):
        summary_of(go)


def test_an_exception_in_the_users_thread_fails_the_test():
    def go(self):
        start(lambda: {}["missing"]).join()

    with pytest.raises(KeyError):
        once(go)


def test_the_warning_about_a_librarys_thread_names_its_exception_and_line():
    def go(self):
        start(partial(yaml.safe_load, "*undefined")).join()
        assert self.value("n") == ""

    warning = r"a thread of yaml that can end with ComposerError at composer.py:\d+"
    with pytest.warns(WeakPassWarning, match=warning):
        summary_of(go)


@pytest.mark.costly
@everywhere
@pytest.mark.parametrize("has_heart", [False, True])
def test_a_wait_that_nothing_ends_fails_with_its_line(where, has_heart):
    def beat():
        while has_heart:
            threading.Event().wait(5)

    def go(self):
        start(beat, daemon=True)
        queue.Queue().get()

    line = go.__code__.co_firstlineno + 2
    assert f"blocks forever at test_threads.py:{line}" in " ".join(failure_of(where(go)).evidence)


@pytest.mark.costly
def test_a_procedure_that_spins_until_its_thread_acts_is_an_error(monkeypatch):
    def go(self):
        thread = start(partial(time.sleep, 1))
        while thread.is_alive():
            pass

    monkeypatch.setattr(blocking, "MAX_BUSY_SECONDS", 0.01)
    with pytest.raises(BadInput, match=r"test_threads.py:\d+: .* loops without a call or a wait"):
        once(go)


def test_a_client_cannot_end_the_real_process():
    with pytest.raises(BadInput, match=r"test_threads.py:\d+: client 1 calls os._exit"):
        once(lambda self: self.concurrently(lambda: os._exit(0)))


def test_stop_after_ends_the_clients_that_have_not_returned():
    def go(self):
        def count():
            try:
                while True:
                    self.increment()
                    time.sleep(10)
            finally:
                self.etcd_client().put("n", "cleaned up")

        began = time.time()
        results = self.concurrently(count, threading.Event().wait, lambda: 7, stop_after=25)
        return results, time.time() - began, self.value("n")

    assert once(go) == ([None, None, 7], 25, "3")


@pytest.mark.costly
def test_a_killed_procedure_loses_its_threads():
    def go(self):
        def overwrite():
            time.sleep(5)
            self.etcd_client().put("a", "stale")

        if not self.value("begun"):
            thread = start(overwrite, daemon=True)
            self.etcd_client().put("begun", "x")
            thread.join()
        self.etcd_client().put("a", "last")
        time.sleep(9)
        assert self.value("a") == "last"

    summary_of(go, restart_after=1)


def test_the_patches_end_with_the_procedure():
    before = dict(vars(threading.Thread)), dict(vars(queue.SimpleQueue)), threading.get_ident()
    thread = once(lambda self: start(threading.Event().wait, daemon=True))

    assert (vars(threading.Thread), vars(queue.SimpleQueue), threading.get_ident()) == before
    thread.join()
    assert not thread.is_alive()
    assert thread not in threading.enumerate()
