"""The scheduler of recording scripts, on a simulated clock, and the file that it fills."""

import json
from pathlib import Path

import pytest

from wavetank.cli.conform_report import write_recording
from wavetank.selftest.conformance import recorder
from wavetank.selftest.conformance.recorder import control_plane_process, run_timed_coroutines


class Clock:
    def __init__(self):
        self.now, self.log = 0, []

    def time(self):
        return self.now

    def sleep(self, seconds):
        self.now += seconds

    def script(self, name, *waits, busy=0, error=None):
        try:
            for wait in waits:
                self.log.append((self.now, name))
                self.now += busy
                yield self.now + wait
            if error:
                raise error
            return name
        finally:
            self.log.append((self.now, f"{name} ends"))


@pytest.fixture
def clock(monkeypatch):
    monkeypatch.setattr(recorder, "time", clock := Clock())
    return clock


def recordings(*scripts, **options):
    return list(filter(None, run_timed_coroutines(scripts, **options)))


def test_scripts_interleave_by_time(clock):
    assert recordings((1, clock.script("b", 1)), (0, clock.script("a", 3, 1))) == ["b", "a"]
    assert clock.log == [(0, "a"), (1, "b"), (2, "b ends"), (3, "a"), (4, "a ends")]


def test_late_script_ends_without_a_recording(clock):
    scripts = (0, clock.script("late", 2, 1)), (1, clock.script("slow", 0, busy=5))
    assert recordings(*scripts, max_delay=2) == ["slow"]
    assert clock.log == [(0, "late"), (1, "slow"), (6, "late ends"), (6, "slow ends")]


def test_script_waits_for_a_free_slot(clock):
    scripts = (0, clock.script("a", 3)), (1, clock.script("b", 1))
    assert recordings(*scripts, max_concurrent=1) == ["a", "b"]
    assert clock.log == [(0, "a"), (3, "a ends"), (3, "b"), (4, "b ends")]


def test_interrupt_closes_every_script_and_keeps_finished_recordings(clock, tmp_path):
    scripts = [
        (0, clock.script("done", 1)),
        (0, clock.script("running", 9)),
        (0, clock.script("interrupted", 2, error=KeyboardInterrupt)),
    ]
    lines = (each for each in run_timed_coroutines(scripts) if each)
    with pytest.raises(KeyboardInterrupt):
        write_recording(tmp_path / "new.jsonl", lines, str)
    assert (2, "running ends") in clock.log
    assert (tmp_path / "new.jsonl").read_text() == '"done"\n'


def test_component_keeps_to_loopback_and_its_folder(tmp_path):
    manager = control_plane_process(Path("bin/kube-controller-manager"), tmp_path)._command
    scheduler = control_plane_process(
        Path("bin/kube-scheduler"), tmp_path, config={"parallelism": 1}
    )._command
    for command in (manager, scheduler):
        assert {"--bind-address=127.0.0.1", "--secure-port=0"} <= set(command)
    assert f"--flex-volume-plugin-dir={tmp_path}/volume-plugins" in manager
    config = json.loads(Path(scheduler[-1].removeprefix("--config=")).read_text())
    assert (config["kind"], config["parallelism"]) == ("KubeSchedulerConfiguration", 1)
