"""Timers share the process's one alarm with each other and with other libraries.

Tests on the real clock wait for the alarm however long it takes, and bound no duration.
"""

import signal
import threading

import pytest

from tests.support.apart import run_in_fork
from tests.support.clock import compute_forever
from wavetank.core.interrupts.deadlines import SystemClock, time_limit, timer
from wavetank.core.runs.step_failures import StepHangs, hang_watchdog, running_step
from wavetank.model.raft.group.clocks import Tick

NEVER = 3600


def spin():
    while True:
        pass


def test_an_inner_deadline_ends_only_its_own_block(clock):
    with time_limit(NEVER) as outer:
        with time_limit(1) as inner:
            compute_forever()
        assert inner.passed
    assert not outer.passed and clock.now() == 1


def test_an_outer_deadline_ends_the_inner_block_too(clock):
    with time_limit(1) as outer:
        with time_limit(NEVER):
            compute_forever()
        pytest.fail("the outer deadline was swallowed")
    assert outer.passed and clock.now() == 1


def test_a_blocked_step_is_noticed_on_the_real_clock():
    with pytest.raises(StepHangs), hang_watchdog(0.05), running_step(Tick(1)):
        threading.Event().wait()


def test_the_real_clock_counts_sleeps_and_continuations(tmp_path):
    def measure():
        signal.signal(signal.SIGCONT, signal.SIG_DFL)
        clock = SystemClock()
        clock.count_continuations()
        before = clock.usage()
        while clock.usage().sleeps == before.sleeps:
            threading.Event().wait(0.001)
        signal.raise_signal(signal.SIGCONT)
        return int(clock.usage().stalls <= before.stalls)

    assert run_in_fork(measure, tmp_path).returncode == 0


def test_a_hanging_step_is_noticed_within_a_deadline():
    with pytest.raises(StepHangs), time_limit(NEVER), hang_watchdog(0.01), running_step(Tick(1)):
        spin()


def test_a_deadline_passes_while_steps_are_watched(clock):
    with hang_watchdog(), time_limit(NEVER) as limit:
        compute_forever()
    assert limit.passed and clock.now() == pytest.approx(NEVER, abs=0.01)


@pytest.fixture
def foreign_alarm():
    rings = []
    before = signal.signal(signal.SIGALRM, lambda *_: rings.append(1))
    yield rings
    signal.setitimer(signal.ITIMER_REAL, 0)
    signal.signal(signal.SIGALRM, before)


def test_another_librarys_alarm_still_fires(foreign_alarm, clock):
    clock.set_alarm(2)
    with time_limit(NEVER):
        clock.sleep(1)
        assert not foreign_alarm
        clock.sleep(1)
        assert foreign_alarm
    assert clock.set_alarm(0) == (0, 0)


def test_another_librarys_alarm_is_handed_back(foreign_alarm):
    handler = signal.getsignal(signal.SIGALRM)
    signal.setitimer(signal.ITIMER_REAL, NEVER)
    with time_limit(0.01) as limit:
        spin()
    assert limit.passed and not foreign_alarm
    assert signal.getsignal(signal.SIGALRM) is handler
    assert 0 < signal.getitimer(signal.ITIMER_REAL)[0] < NEVER


def test_a_timer_in_another_thread_leaves_the_alarm_alone(foreign_alarm):
    signal.setitimer(signal.ITIMER_REAL, 0)  # the time limit of this test
    seen = []

    def work():
        with timer(NEVER, print):
            seen.append(signal.getitimer(signal.ITIMER_REAL))

    thread = threading.Thread(target=work)
    thread.start()
    thread.join()
    assert seen == [(0, 0)]
