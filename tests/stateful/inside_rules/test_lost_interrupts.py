"""An interrupt ends a test wherever it lands, and leaves no patch behind."""

import asyncio
import select
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import run_test
from tests.stateful.concurrency.machines import Etcd, machine_of
from tests.support.clock import HANG_SECONDS
from wavetank.core.interception.patches import Patches
from wavetank.core.interrupts import deadlines
from wavetank.stateful.calls.concurrency import runtime
from wavetank.stateful.calls.processes import signals

pytestmark = [pytest.mark.slow, pytest.mark.timeout(HANG_SECONDS, method="signal")]


@pytest.fixture(params=[signal.SIGINT, signal.SIGALRM], ids=["Ctrl-C", "timeout"])
def interrupt(request):
    """A function that sends a signal once, and has the exception that is then ``expected``."""

    def send():
        if not send.is_sent:
            send.is_sent = True
            if request.param == signal.SIGALRM:
                for timer in deadlines._alarm.timers[:1]:  # pytest-timeout's is the first
                    timer.due = 0
            # As from outside: a signal that the user's code sends stays in its simulated process.
            signals._FUNCTIONS["raise_signal"].real(request.param)

    send.is_sent = False
    send.expected = KeyboardInterrupt if request.param == signal.SIGINT else pytest.fail.Exception
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    before = process_state()
    yield send
    after = process_state()
    signal.signal(signal.SIGINT, previous)
    assert after == before


def process_state():
    hooks = sys.gettrace(), sys.getprofile(), signal.getsignal(signal.SIGINT)
    return hooks, select.select, deadlines._alarm.users, threading.enumerate()


def in_bare_except(self, interrupt):
    with suppress(BaseException):
        interrupt()


def in_endless_retries(self, interrupt):
    while True:
        try:
            interrupt()
            time.sleep(1)
        except BaseException:
            continue


def turned_into_a_failure(self, interrupt):
    try:
        interrupt()
    except BaseException as error:
        raise AssertionError("it has failed") from error


def in_callback(self, interrupt):
    async def client():
        asyncio.get_running_loop().call_soon(interrupt)
        await asyncio.sleep(1)

    self.concurrently(client)


def in_task(self, interrupt):
    async def task():
        interrupt()

    async def client():
        await asyncio.gather(task(), return_exceptions=True)

    self.concurrently(client)


def in_unread_future(self, interrupt):
    def client():
        with ThreadPoolExecutor(1) as pool:
            pool.submit(interrupt)

    self.concurrently(client, self.increment)


def in_finalizer_of_ended_client(self, interrupt):
    class Resource:
        def __del__(self):
            interrupt()

    def client():
        try:
            time.sleep(10)
        finally:
            Resource()

    self.concurrently(client, client, stop_after=2)


def in_thread_that_is_being_ended(self, interrupt):
    def work():
        try:
            time.sleep(10)
        finally:
            interrupt()

    for _ in range(2):
        threading.Thread(target=work, daemon=True).start()


@pytest.mark.costly
@pytest.mark.parametrize("run", [run_test, lambda machine: machine().go()], ids=["search", "once"])
@pytest.mark.parametrize(
    "land",
    [
        in_bare_except,
        in_endless_retries,
        turned_into_a_failure,
        in_callback,
        in_task,
        in_unread_future,
        in_finalizer_of_ended_client,
        in_thread_that_is_being_ended,
    ],
)
def test_an_interrupt_ends_the_first_run(run, land, interrupt):
    runs = []

    def go(self):
        runs.append(self)
        land(self, interrupt)

    with pytest.raises(interrupt.expected):
        run(machine_of(go))
    assert len(runs) == 1


@pytest.mark.costly
def test_an_invariant_cannot_swallow_an_interrupt(interrupt):
    class Careless(machine_of(Etcd.increment)):
        @invariant()
        def holds(self):
            in_bare_except(self, interrupt)
            assert self.value("other") == ""

    with pytest.raises(interrupt.expected):
        run_test(Careless)


def test_an_interrupt_waits_until_the_patches_are_complete(interrupt, monkeypatch):
    def patch_polling(patches: Patches, sockets):
        real(patches, sockets)
        interrupt()

    real = runtime.patch_polling
    monkeypatch.setattr(runtime, "patch_polling", patch_polling)
    monkeypatch.setitem(globals(), "__name__", "wavetank.patching")
    with pytest.raises(interrupt.expected):
        machine_of(Etcd.increment)().go()


def test_the_cleanup_of_an_interrupted_procedure_runs(interrupt):
    cleaned = []

    def go(self):
        try:
            interrupt()
        finally:
            (lambda: cleaned.append(True))()

    with pytest.raises(interrupt.expected):
        machine_of(go)().go()
    assert cleaned


def test_a_procedures_own_handler_does_not_take_an_interrupt_from_outside(interrupt):
    def go(self):
        signal.signal(signal.SIGINT, print)
        signal.signal(signal.SIGALRM, print)
        self.run_until(interrupt, within=1)  # a condition is not the procedure's own code

    with pytest.raises(interrupt.expected):
        machine_of(go)().go()
