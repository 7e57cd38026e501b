"""The launcher for real programs: readiness, errors with the log's tail, and clean-up."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from wavetank.core.errors import BadInput
from wavetank.programs.etcd.server import find_binary, run_etcd
from wavetank.programs.processes.launcher import Process, free_ports, is_listening, run_program

SLEEP = ["sleep", "600"]


def _process_exists(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


@pytest.fixture
def etcd() -> Path:
    try:
        return find_binary()
    except BadInput as missing:
        pytest.skip(str(missing))


@pytest.mark.slow
def test_a_real_etcd_listens_only_inside_the_block(etcd: Path) -> None:
    with run_etcd(etcd, "--unsafe-no-fsync") as server:
        port = int(server.address.rpartition(":")[2])
        assert is_listening(port)
    assert not is_listening(port)


def test_a_real_etcd_that_exits_is_reported_with_its_log(etcd: Path) -> None:
    with pytest.raises(BadInput, match=r"(?s)etcd exited with code 1; .*election-timeout"):  # noqa: SIM117
        with run_etcd(etcd, "--election-timeout=1"):
            pass


@pytest.mark.parametrize("follows", [False, True])
def test_an_error_shows_the_last_lines_of_both_streams(tmp_path: Path, follows: bool) -> None:
    command, lines = ["sh", "-c", "seq 9; echo fatal >&2; exit 3"], []
    with (
        Process("counter", command, tmp_path / "log", lines.append if follows else None) as process,
        pytest.raises(BadInput) as raised,
    ):
        process.wait_until(lambda: False, timeout=600, interval=0.01)
    tail = "\n  6\n  7\n  8\n  9\n  fatal"
    assert str(raised.value) == f"counter exited with code 3; its log ends with:{tail}"
    assert len(lines) == (10 if follows else 0)


def test_a_program_that_is_not_ready_in_time_is_killed(tmp_path: Path) -> None:
    with (
        pytest.raises(BadInput, match="sleeper is not ready after 0 s; its log is empty"),
        Process("sleeper", SLEEP, tmp_path / "log") as process,
    ):
        pid = process.pid
        process.wait_until(lambda: False, timeout=0, interval=0.01)
    assert not _process_exists(pid)


def test_a_paused_program_can_be_killed_and_started_again(tmp_path: Path) -> None:
    with Process("sleeper", SLEEP, tmp_path / "log") as process:
        first = process.pid
        process.start()
        assert process.pid == first
        process.send_signal(signal.SIGSTOP)
        process.kill()
        assert not _process_exists(first)
        process.start()
        assert _process_exists(process.pid)


def test_an_interrupt_during_the_start_leaves_nothing(tmp_path: Path, monkeypatch) -> None:
    popen, started = subprocess.Popen, []

    def interrupted(command, **options):
        child = popen(command, **options)
        if command == SLEEP:  # not the watchdog, which the first program of a process starts
            started.append(child)
            signal.raise_signal(signal.SIGINT)
        return child

    monkeypatch.setattr(subprocess, "Popen", interrupted)
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            Process("sleeper", SLEEP, tmp_path / "log").start()
    finally:
        signal.signal(signal.SIGINT, before)
    assert not _process_exists(started[0].pid)


@pytest.mark.slow
def test_programs_are_killed_when_the_interpreter_exits(tmp_path: Path) -> None:
    """The program inherits the pipe, so the output ends only when the program is gone."""
    code = (
        "import sys, pathlib; from wavetank.programs.processes.launcher import Process; "
        f"Process('sleeper', {SLEEP}, pathlib.Path(sys.argv[1]), stdout=None).start()"
    )
    command = [sys.executable, "-c", code, str(tmp_path / "log")]
    assert subprocess.run(command, stdout=subprocess.PIPE, timeout=300, check=True).stdout == b""


def test_a_program_that_cannot_run_is_bad_input(tmp_path: Path) -> None:
    with pytest.raises(BadInput, match=r"cannot run .*missing: No such file"):
        Process("missing", [str(tmp_path / "missing")], tmp_path / "log").start()
    with pytest.raises(BadInput, match="sh exited with code 4; its log ends with:\n  no"):
        run_program("sh", "-c", "echo no >&2; exit 4")


def test_free_ports_are_distinct() -> None:
    assert len(set(free_ports(8))) == 8
