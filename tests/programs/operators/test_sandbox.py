"""The operator's process: fresh at each start, on simulated time, and without a network."""

import errno
import os
import socket
import sys
from textwrap import dedent

import pytest

from tests.programs.operators.support import (
    MAPS,
    hunt_for,
    run_creation_scenario,
    story_lines,
    write_fault,
)
from wavetank.core.errors import BadInput
from wavetank.programs.operators import fork_server
from wavetank.programs.serve.fault_schedule import FaultSchedule
from wavetank.search.hunts.budget import Budget

pytestmark = pytest.mark.slow

PUBLISH = """
def reconcile(site):
    if "status" not in site:
        set_status(site, result=probe())
"""


def status_result(outcome):
    return outcome.cluster.session.plane.objects("Website.example.com")[0].status["result"]


@pytest.fixture
def listener():
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.setblocking(False)
        yield server


ATTEMPTS = """
import _socket, ctypes, socket, struct, subprocess

def outcome(attempt):
    try:
        attempt()
    except OSError:
        return "blocked"
    return "allowed"

def in_thread():
    results = []
    work = lambda: results.append(outcome(lambda: asyncio.run(asyncio.open_connection(*ADDRESS))))
    thread = threading.Thread(target=work)
    thread.start()
    thread.join()
    return results[0]

def from_c():
    raw = _socket.socket()
    address = struct.pack("H", socket.AF_INET) + struct.pack("!H4B8x", ADDRESS[1], 127, 0, 0, 1)
    if ctypes.CDLL(None).connect(raw.fileno(), address, len(address)):
        raise OSError

def probe():
    program = f"import socket; socket.create_connection({ADDRESS})"
    return {
        "client": outcome(lambda: socket.create_connection(ADDRESS)),
        "thread": in_thread(),
        "raw": outcome(lambda: _socket.socket().connect(ADDRESS)),
        "datagram": outcome(lambda: socket.socket(type=socket.SOCK_DGRAM).sendto(b"x", ADDRESS)),
        "resolver": outcome(lambda: _socket.getaddrinfo(*ADDRESS)),
        "process": outcome(lambda: subprocess.run([sys.executable, "-c", program])),
        "c": outcome(from_c) if HAS_SECCOMP else "blocked",
    }
"""


def test_real_socket_is_blocked_and_reported(tmp_path, listener):
    address = listener.getsockname()
    has_seccomp = sys.platform == "linux" and os.uname().machine in ("x86_64", "aarch64")
    source = f"ADDRESS, HAS_SECCOMP = {address}, {has_seccomp}\n{ATTEMPTS}{PUBLISH}"
    outcome = run_creation_scenario(hunt_for(tmp_path, source))
    assert [name for name, each in status_result(outcome).items() if each != "blocked"] == []
    with pytest.raises(BlockingIOError):
        listener.accept()
    reported = f"the operator tries to connect to 127.0.0.1:{address[1]}, which is blocked"
    assert reported in story_lines(outcome)


def test_a_program_that_a_c_library_starts_has_no_network(tmp_path, listener):
    if not fork_server._has_seccomp():
        pytest.skip("needs seccomp")
    (client := tmp_path / "client.py").write_text(
        f"import socket; raise SystemExit(socket.socket().connect_ex({listener.getsockname()}))"
    )
    source = f"""
import ctypes

def probe():
    return ctypes.CDLL(None).system({f"{sys.executable} -S {client}".encode()}) >> 8
"""
    outcome = run_creation_scenario(hunt_for(tmp_path, source + PUBLISH))
    assert status_result(outcome) == errno.EACCES


def test_without_seccomp_it_runs_only_if_switched_off_and_gets_no_credentials(
    tmp_path, monkeypatch
):
    monkeypatch.setattr(fork_server, "_has_seccomp", lambda: False)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "made-up")
    monkeypatch.setenv("AWS_REGION", "made-up")
    source = """
import os

def probe():
    return [name for name, value in os.environ.items() if value == "made-up"]
"""
    monkeypatch.delenv("WAVETANK_ISOLATION", raising=False)
    with pytest.raises(BadInput, match=r"use Linux .* WAVETANK_ISOLATION=0"):
        run_creation_scenario(hunt_for(tmp_path, source + PUBLISH))
    monkeypatch.setenv("WAVETANK_ISOLATION", "0")
    outcome = run_creation_scenario(hunt_for(tmp_path, source + PUBLISH))
    assert status_result(outcome) == ("AWS_REGION",)


@pytest.mark.costly
def test_an_operator_that_waits_for_a_blocked_connection_is_undecided(tmp_path, listener):
    source = f"""
    import socket

    def reconcile(site):
        if socket.socket().connect_ex({listener.getsockname()}):
            ask("POST", MAPS, child(site, f"attempt-{{int(time.time())}}"))
    """
    result = hunt_for(tmp_path, source).go(Budget(steps=1), 0)
    assert (result.found, result.undecided, len(result.refused)) == (None, 1, 1)


def test_simulated_time_advances_only_while_threads_sleep(tmp_path):
    source = """
import hashlib, queue

def probe():
    began, done = time.monotonic(), queue.Queue()

    def work():
        hashlib.sha256(bytes(10**7))
        done.put(time.monotonic() - began)
        time.sleep(36)
        done.put(time.monotonic() - began)

    threading.Thread(target=work).start()
    return [round(1000 * done.get(timeout=60)) for _ in range(2)]
"""
    assert status_result(run_creation_scenario(hunt_for(tmp_path, source + PUBLISH))) == (0, 36_000)


def test_a_restart_is_a_new_process_that_shows_nothing_of_wavetank(tmp_path):
    source = """
    import fractions

    assert not hasattr(fractions, "registered"), "library state survived"
    fractions.registered = True
    assert not {"unittest", "pytest", "wavetank"} & set(sys.modules)

    def reconcile(site):
        ask("POST", MAPS, child(site, "settings"))
    """
    outcome = run_creation_scenario(
        hunt_for(tmp_path, source), write_fault(f"POST {MAPS}", "killed")
    )
    assert (len(outcome.faults), outcome.ended, outcome.cluster.broken) == (1, (), ())
    assert "the operator creates ConfigMap default/settings and gets HTTP 409" in story_lines(
        outcome
    )


def test_a_script_that_serves_metrics_and_expects_to_be_in_a_pod_runs(tmp_path):
    source = """
    from http.server import BaseHTTPRequestHandler, HTTPServer

    def reconcile(site):
        with open("/var/run/secrets/kubernetes.io/serviceaccount/namespace") as file:
            set_status(site, result=file.read())

    if __name__ == "__main__":
        server = HTTPServer(("127.0.0.1", 0), BaseHTTPRequestHandler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        main()
    """
    outcome = run_creation_scenario(hunt_for(tmp_path, source))
    assert (status_result(outcome), outcome.cluster.refused) == ("default", {})


@pytest.mark.costly
def test_a_library_is_imported_once_with_the_environment_that_the_operator_set(
    tmp_path, monkeypatch
):
    libraries = tmp_path / "site-packages"
    libraries.mkdir()
    (libraries / "tuned.py").write_text("import os\nMODE, PID = os.environ['MODE'], os.getpid()")
    monkeypatch.setenv("PYTHONPATH", str(libraries), prepend=os.pathsep)
    source = """
import os

assert "MODE" not in os.environ
os.environ["MODE"] = "fast"
import tuned

def probe():
    return [tuned.MODE, tuned.PID == os.getppid()]
"""
    hunt = hunt_for(tmp_path, source + PUBLISH)
    assert status_result(run_creation_scenario(hunt)) == ("fast", False)
    assert status_result(run_creation_scenario(hunt, write_fault("no request", "lost"))) == (
        "fast",
        True,
    )


def _run_program(tmp_path, source):
    """Return the outcome of a run of this whole program."""
    hunt = hunt_for(tmp_path, "")
    (tmp_path / "my_operator.py").write_text(dedent(source))
    return hunt.runner.run(hunt.config, (), FaultSchedule(given=()))


@pytest.mark.costly
@pytest.mark.parametrize(
    ("registry", "entry_point"),
    [("kopf.OperatorRegistry()", "the __main__ block"), ("None", "kopf's default registry")],
)
def test_a_stray_kopf_handler_does_not_replace_a_program(tmp_path, registry, entry_point):
    (tmp_path / "kopf.py").write_text(
        "import asyncio\nfrom unittest.mock import Mock\n"
        "get_default_registry = OperatorRegistry = Mock\n"
        "async def operator(**_): await asyncio.sleep(9999)"
    )
    source = f"""
    import kopf, time
    registry = {registry}
    if __name__ == "__main__":
        time.sleep(9999)
    """
    assert entry_point in _run_program(tmp_path, source).entry_point


def test_uvloop_and_select_run_on_simulated_time(tmp_path, monkeypatch):
    (tmp_path / "uvloop.py").write_text("raise ImportError('the real one')")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    source = """
    import asyncio, os, select, time, uvloop
    def main():
        uvloop.run(asyncio.sleep(50))
        select.select([os.pipe()[0]], [], [], 50)
        print(round(time.monotonic() - began))
        time.sleep(9999)
    began = time.monotonic()
    """
    assert _run_program(tmp_path, source).output == ("100",)


def test_an_operator_that_blocks_outside_the_scheduler_is_reported(tmp_path, monkeypatch):
    monkeypatch.setattr("wavetank.programs.operators.fork_server.MAX_BLOCKED_S", 0.2)
    with pytest.raises(BadInput, match=r"is blocked at \S*my_operator\.py:3 in a call that is not"):
        _run_program(tmp_path, "import os\ndef main():\n    os.read(os.pipe()[0], 1)")


def test_a_blocked_call_that_is_retried_without_a_pause_is_named(tmp_path):
    source = """
    import contextlib, subprocess, time
    def main():
        while True:
            with contextlib.suppress(OSError):
                subprocess.run(["true"])
            {}
    """
    with pytest.raises(BadInput, match=r"without a pause .* tried to run true"):
        _run_program(tmp_path, source.format(""))
    assert not _run_program(tmp_path, source.format("time.sleep(0.1)")).ended


def test_a_thread_may_spin_until_a_new_thread_has_started_its_loop(tmp_path):
    source = """
    import asyncio, threading, time
    ready = []
    async def serve():
        await asyncio.sleep(0)
        ready.append(True)
        await asyncio.sleep(9999)
    def main():
        threading.Thread(target=asyncio.run, args=[serve()]).start()
        print(any(ready for _ in range(1000)))
        time.sleep(9999)
    """
    assert _run_program(tmp_path, source).output == ("True",)


def test_an_operator_that_reaches_its_cpu_limit_without_faults_is_not_restarted(tmp_path):
    with pytest.raises(BadInput, match="stuck in a busy loop"):
        _run_program(tmp_path, "import signal\ndef main(): signal.raise_signal(signal.SIGXCPU)")


def test_an_exception_group_is_reported_by_its_member(tmp_path):
    source = """
    import time
    def main():
        time.sleep(100)
        raise ExceptionGroup("tasks failed", [KeyError("size")])
    """
    assert _run_program(tmp_path, source).ended[0].startswith("KeyError: 'size' (")
