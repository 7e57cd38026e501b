"""Only the time that an operator has had counts, so a busy or paused machine changes no verdict."""

import asyncio
import signal
import sys
from contextlib import nullcontext
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.programs.operators.process.test_clock import URL
from tests.programs.operators.process.test_process_hunt import KILL, hunt_for, run_creation_scenario
from tests.support.clock import eventually
from wavetank.programs.operators.process.stopwatch import (
    CutShortError,
    Stopwatch,
    WaitMeasurement,
)
from wavetank.programs.operators.process.webhooks import OperatorWebhooks
from wavetank.programs.processes import process_group
from wavetank.programs.processes.process_group import GroupThreadActivity, ProcessGroup


class FakeProcess:
    """Between two samples, it runs and waits for a CPU for the given seconds."""

    def __init__(self, is_asleep=True, running=0, queued=0):
        self._samples = (
            GroupThreadActivity(is_asleep, {1: (n * running, n * queued)}) for n in count()
        )

    def usage(self):
        return next(self._samples)


def measure_second_lap(*processes, traffic=(False, False)):
    stopwatch, polls = Stopwatch(), iter((False, False, *traffic))
    return [stopwatch.wait(processes, lambda _: next(polls), 8) for _ in range(2)][1]


@pytest.mark.parametrize(
    ("usage", "seconds", "idle"),
    [
        pytest.param((True, 0, 0), 8, 8, id="asleep"),
        pytest.param((True, 1, 5), 3, 2, id="starved between samples"),
        pytest.param((False, 2, 6), 2, 0, id="a quarter of a CPU"),
        pytest.param((False, 16, 0), 8, 0, id="two CPUs"),
        pytest.param((False, 0, 0), 0, 0, id="stopped"),
    ],
)
def test_a_lap_is_the_time_that_the_slowest_replica_had(usage, seconds, idle):
    assert measure_second_lap(FakeProcess(), FakeProcess(*usage)) == WaitMeasurement(
        False, seconds, idle
    )


@pytest.mark.parametrize("traffic", [(True,), (False, True)])
def test_waiting_for_a_response_is_not_idle(traffic):
    assert measure_second_lap(FakeProcess(), traffic=traffic) == WaitMeasurement(True, 0, 0)


@pytest.mark.skipif(not Path("/proc/self/schedstat").exists(), reason="no scheduler statistics")
def test_a_new_child_is_seen_at_once(tmp_path, monkeypatch):
    monkeypatch.setattr(process_group, "monotonic", lambda: 1000.0)  # no periodic scan
    program = (
        "import os, signal as s; s.pthread_sigmask(s.SIG_BLOCK, [s.SIGUSR1]); print('ready'); "
        "s.sigwait([s.SIGUSR1]); os.fork() or os.kill(os.getpid(), s.SIGSTOP); "
        "print('forked'); s.pause()"
    )
    with ProcessGroup("operator", [sys.executable, "-Suc", program], tmp_path, URL) as process:
        eventually(lambda: process.log.read_text() and process.is_asleep)
        process.send_signal(signal.SIGUSR1)
        eventually(lambda: "forked" in process.log.read_text())
        eventually(lambda: len(process.usage().threads) == 2)
        assert not process.is_asleep


@pytest.mark.parametrize(("is_asleep", "error"), [(True, TimeoutError), (False, CutShortError)])
def test_webhook_times_out_only_if_it_had_time_to_respond(monkeypatch, is_asleep, error):
    monkeypatch.setattr("wavetank.programs.operators.process.stopwatch.MAX_STALL_S", 0.05)
    namespaces = SimpleNamespace(entered=lambda network_only: nullcontext())
    pod = SimpleNamespace(process=FakeProcess(is_asleep), namespaces=namespaces)
    webhooks = SimpleNamespace(_simulation=SimpleNamespace(pod=pod, stopwatch=Stopwatch()))
    call = asyncio.wait_for(asyncio.Event().wait(), 0.02)
    with pytest.raises(error):
        OperatorWebhooks._finish(webhooks, call, lambda: None)


@pytest.mark.costly
def test_pauses_of_the_machine_change_no_verdict(tmp_path, monkeypatch):
    hours = count(step=3600)
    monkeypatch.setattr(
        "wavetank.programs.operators.process.simulation.monotonic", lambda: next(hours)
    )
    hunt = hunt_for(tmp_path, "def reconcile(queue): create('first'), create('second')", 0.05)
    outcome = run_creation_scenario(hunt, KILL)
    assert (outcome.faults, outcome.cluster.broken, hunt.undecided) == ((KILL,), (), 0)
