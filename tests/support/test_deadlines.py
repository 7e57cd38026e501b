"""Timers share the process's one alarm with each other and with other libraries."""

import signal
import threading

import pytest

from wavetank.model.raft.group.clocks import Tick
from wavetank.runs.step_failures import StepHangs, hang_watchdog, running_step
from wavetank.support.deadlines import time_limit, timer

NEVER = 3600


def spin(until=lambda: False):
    while not until():
        pass


def test_an_inner_deadline_ends_only_its_own_block():
    with time_limit(NEVER) as outer:
        with time_limit(0.01) as inner:
            spin()
        assert inner.passed
    assert not outer.passed


def test_an_outer_deadline_ends_the_inner_block_too():
    with time_limit(0.01) as outer:
        with time_limit(NEVER):
            spin()
        pytest.fail("the outer deadline was swallowed")
    assert outer.passed


def test_a_hanging_step_is_noticed_within_a_deadline():
    with pytest.raises(StepHangs), time_limit(NEVER), hang_watchdog(0.01), running_step(Tick(1)):
        spin()


def test_a_deadline_passes_while_steps_are_watched():
    with hang_watchdog(NEVER), time_limit(0.01) as limit:
        spin()
    assert limit.passed


@pytest.fixture
def foreign_alarm():
    rings = []
    before = signal.signal(signal.SIGALRM, lambda *_: rings.append(1))
    yield rings
    signal.setitimer(signal.ITIMER_REAL, 0)
    signal.signal(signal.SIGALRM, before)


def test_another_librarys_alarm_still_fires(foreign_alarm):
    signal.setitimer(signal.ITIMER_REAL, 0.02)
    with time_limit(NEVER):
        spin(until=lambda: foreign_alarm)
    assert signal.getitimer(signal.ITIMER_REAL) == (0, 0)


def test_another_librarys_alarm_is_handed_back(foreign_alarm):
    handler = signal.getsignal(signal.SIGALRM)
    signal.setitimer(signal.ITIMER_REAL, NEVER)
    with time_limit(0.01) as limit:
        spin()
    assert limit.passed and not foreign_alarm
    assert signal.getsignal(signal.SIGALRM) is handler
    assert 0 < signal.getitimer(signal.ITIMER_REAL)[0] < NEVER


def test_a_timer_in_another_thread_leaves_the_alarm_alone():
    seen = []

    def work():
        with timer(NEVER, print):
            seen.append(signal.getitimer(signal.ITIMER_REAL))

    thread = threading.Thread(target=work)
    thread.start()
    thread.join()
    assert seen == [(0, 0)]
