"""Child processes, temporary files and recordings after signals and failures."""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.support.clock import HANG_SECONDS
from tests.support.paths import ROOT
from wavetank.core.errors import BadInput
from wavetank.core.files.temporary_files import create_atomically
from wavetank.core.interrupts.signals import sigterm_as_interrupt
from wavetank.core.traces.trace_file import read_trace
from wavetank.programs.processes.launcher import Process

ENVIRONMENT = {**os.environ, "PYTHONPATH": str(ROOT)}

KILLED_PARENT = """
import os, signal
from wavetank.programs.processes.launcher import Process
from wavetank.core.processes.watchdog import guarded_temp_folder
with guarded_temp_folder("wavetank-test-") as folder:
    with Process("sleep", ["sleep", "600"], folder / "log", stdout=None):
        print(folder, flush=True)
        os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.mark.slow
def test_children_and_folders_do_not_outlive_a_killed_parent():
    # The child shares the output pipe, so this returns only when the child has ended.
    command = [sys.executable, "-c", KILLED_PARENT]
    done = subprocess.run(
        command, env=ENVIRONMENT, capture_output=True, text=True, timeout=HANG_SECONDS
    )
    assert done.returncode == -signal.SIGKILL
    folder, until = Path(done.stdout.strip()), time.monotonic() + HANG_SECONDS
    while folder.exists() and time.monotonic() < until:
        time.sleep(0.05)
    assert not folder.exists()


def test_a_child_does_not_receive_the_signals_of_the_terminal(tmp_path):
    with Process("sleep", ["sleep", "600"], tmp_path / "log") as process:
        assert os.getsid(process.pid) != os.getsid(0)


def test_sighup_is_an_interrupt_unless_it_is_ignored():
    before = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    try:
        with pytest.raises(KeyboardInterrupt), sigterm_as_interrupt():
            signal.raise_signal(signal.SIGHUP)
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        with sigterm_as_interrupt():
            assert signal.getsignal(signal.SIGHUP) is signal.SIG_IGN
    finally:
        signal.signal(signal.SIGHUP, before)


def test_a_go_panic_is_reported_with_its_reason(tmp_path):
    script = "echo 'panic: no space left'; seq 20; exit 2"
    with (
        Process("etcd", ["sh", "-c", script], tmp_path / "log") as process,
        pytest.raises(BadInput, match="etcd exited with code 2: panic: no space left"),
    ):
        process.wait()


def test_a_failed_write_leaves_no_temporary_file(tmp_path):
    with pytest.raises(UnicodeEncodeError):
        create_atomically(tmp_path / "a", "\ud800")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("error", [KeyboardInterrupt, PermissionError])
def test_a_failed_move_frees_the_reserved_name(tmp_path, monkeypatch, error):
    def fail(source, target):
        raise error

    monkeypatch.setattr(Path, "replace", fail)
    with pytest.raises(error):
        create_atomically(tmp_path / "a", "text")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupt_after_a_name_is_reserved_leaves_the_whole_file(tmp_path, monkeypatch, number):
    touch = Path.touch

    def touch_and_interrupt(path, **options):
        touch(path, **options)
        signal.raise_signal(number)

    monkeypatch.setattr(Path, "touch", touch_and_interrupt)
    with pytest.raises(KeyboardInterrupt):
        create_atomically(tmp_path / "a", "text")
    assert [each.read_text() for each in tmp_path.iterdir()] == ["text"]


@pytest.mark.costly
def test_an_interrupted_session_is_recorded_and_judged(tmp_path):
    client = ["sh", "-c", "kill -TERM $PPID; exec sleep 600"]
    command = [sys.executable, "-m", "wavetank", "serve", "--record", "a.json", "--", *client]
    done = subprocess.run(
        command, env=ENVIRONMENT, cwd=tmp_path, capture_output=True, text=True, timeout=HANG_SECONDS
    )
    assert done.returncode == 130 and "interrupted; no violation found" in done.stderr
    assert read_trace(tmp_path / "a.json").model == "served"


WITHOUT_POSIX = """
import os, signal, sys
for name in "SIGALRM SIGHUP SIGKILL SIGSTOP pause setitimer pthread_sigmask".split():
    delattr(signal, name)
del os.fork
sys.modules["fcntl"] = sys.modules["resource"] = None
from wavetank.cli import main
explore = ["explore", "--states", "20", "--no-save"]
print(main(explore), main([*explore, "--jobs", "2"]), main(["live"]), file=sys.stderr)
"""


@pytest.mark.costly
def test_without_posix_a_command_runs_or_names_the_platforms(tmp_path):
    command = [sys.executable, "-c", WITHOUT_POSIX]
    done = subprocess.run(command, env=ENVIRONMENT, cwd=tmp_path, capture_output=True, text=True)
    assert done.stderr.count("needs Linux or macOS") == 2 and done.stderr.endswith("3 2 2\n")
