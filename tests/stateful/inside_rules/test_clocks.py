"""The user's code has simulated time in the standard library, and nothing else does."""

import subprocess
import sys
import threading
import time
from datetime import UTC, date, datetime
from functools import partial
from time import monotonic, sleep
from unittest import mock

import pytest
import time_machine
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import run_test
from tests.stateful.concurrency.machines import Etcd, Kube, machine_of, summary_of
from wavetank import serving
from wavetank.core.errors import BadInput
from wavetank.core.interrupts.deadlines import time_limit

pytestmark = pytest.mark.slow

CLOCKS = {
    "time": time.time,
    "time_ns": lambda read=time.time_ns: read() / 10**9,
    "monotonic": monotonic,
    "perf_counter": partial(time.perf_counter),
    "now": lambda read=datetime.now: read(UTC).timestamp(),
    "today": lambda: datetime.today().timestamp(),
}


@pytest.mark.parametrize("base", [Etcd, Kube])
def test_each_clock_follows_a_sleep_through_a_name_that_was_bound_earlier(base):
    def go(self):
        began = {name: read() for name, read in CLOCKS.items()}
        clock = self.state.clock
        sleep(600)
        assert self.state.clock == clock + 600
        return {name: round(read() - began[name], 3) for name, read in CLOCKS.items()}

    assert machine_of(go, base)().go() == dict.fromkeys(CLOCKS, 600)
    assert date.today() > date(2026, 1, 2)


def test_the_date_is_realistic_and_has_a_fraction():
    now = machine_of(lambda self: datetime.now(UTC), Kube)().go()
    assert now.date() == date(2026, 1, 1)
    assert now.microsecond


def test_the_date_begins_where_the_test_has_travelled():
    with time_machine.travel(datetime(2031, 5, 6, tzinfo=UTC)):
        assert machine_of(lambda self: datetime.now(UTC).year)().go() == 2031


def test_the_constructor_the_rules_and_the_invariants_share_the_clock():
    class Timed(Etcd):
        def __init__(self):
            super().__init__()
            self.expected = time.time()

        @rule()
        def nap(self):
            with self.unchecked():
                time.sleep(2)
                self.expected += 2

        @invariant()
        def is_on_time(self):
            assert time.time() == self.expected

    run_test(Timed, examples=2, stateful_step_count=3)


def test_a_plain_test_sleeps_in_simulated_time_unless_it_serves(tank_simulation):
    cluster = tank_simulation()
    began = cluster.state.clock
    time.sleep(60)
    assert cluster.state.clock == began + 60
    with serving():
        time.sleep(0.001)
        assert date.today() > date(2026, 1, 2)


def test_a_plain_test_that_waits_for_the_clock_to_move_by_itself_ends(tank_simulation):
    def spin():
        deadline = time.monotonic() + 5
        while time.monotonic() < deadline:
            pass

    tank_simulation()
    with pytest.raises(AssertionError, match="polls without waiting"):
        spin()


def test_other_threads_and_subprocesses_keep_the_real_clock():
    dates = []
    is_due = threading.Event()
    thread = threading.Thread(target=lambda: is_due.wait() and dates.append(date.today()))
    thread.start()

    def go(self):
        is_due.set()
        thread.join()
        subprocess.run([sys.executable, "-S", "-c", ""], timeout=600, check=True)
        return self.state.clock

    assert machine_of(go)().go() == 0
    assert dates[0] > date(2026, 1, 2)


def frozen():
    """freezegun would import the lazy modules of kubernetes, which fail with its datetime."""
    return pytest.importorskip("freezegun").freeze_time("2030-01-01", ignore=["kubernetes"])


@pytest.mark.costly
@pytest.mark.parametrize("use", [lambda: time.time(), lambda: datetime.now()])
def test_a_clock_of_freezegun_is_an_error(use):
    with frozen():
        summary_of(lambda self: self.run_for(1))
        with pytest.raises(BadInput, match=r"test_clocks.py:\d+: .* freezegun"):
            summary_of(lambda self: use())


def test_freezegun_does_not_stop_the_timers_of_wavetank():
    with frozen(), time_limit(0.01) as limit:
        threading.Event().wait(60)
    assert limit.passed


@pytest.mark.parametrize(
    ("replace", "culprit"),
    [
        (lambda: mock.patch("time.sleep"), "time.sleep"),
        (lambda: mock.patch("time.monotonic", return_value=7), "time.monotonic"),
        (lambda: time_machine.travel(0, tick=False), "time_machine.travel"),
    ],
)
def test_a_clock_that_the_procedure_replaces_is_an_error(replace, culprit):
    def go(self):
        with replace():
            self.run_for(1)
            time.sleep(1)
            return time.monotonic(), time.time()

    with pytest.raises(BadInput, match=culprit):
        summary_of(go)
    assert (time.sleep, time.monotonic) == (sleep, monotonic)


def test_a_replacement_that_passes_simulated_time_is_no_error(monkeypatch):
    machine = machine_of(lambda self: time.sleep(5))()
    monkeypatch.setattr(time, "sleep", machine.run_for)
    machine.go()
    assert machine.state.clock == 5
