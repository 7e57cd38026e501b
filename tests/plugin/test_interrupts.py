"""A failure that has been found survives an interrupt of pytest, or its death."""

import os
import signal
import sys

import pytest

from tests.stateful.traffic_apps import app, write
from tests.support.apart import run_in_fork, run_pytest_in_fork
from tests.support.clock import HANG_SECONDS
from tests.support.paths import ROOT
from wavetank.core.traces.trace_file import read_trace

pytestmark = pytest.mark.slow

HEAD = """
import glob, os, signal, time
from wavetank.stateful import KubeMachine, requests_succeed

def interrupt():
    {send}
    for _ in range({seconds} * 100):
        time.sleep(0.01)
"""
MACHINE = """
class Shop(KubeMachine):
    manifests, start_converged = {manifests!r}, True
    faults, user_operations, max_disturbances = {{"crash_node": 1}}, [], 1
    answers = requests_succeed({target!r}, allow_partial=True)

    def __init__(self):
        super().__init__()
        if {when}:
            interrupt()

TestShop = Shop.TestCase

def test_later():
    open("later", "w").close()
"""
PLAIN_TEST = """
def test_crash(tank_simulation):
    if glob.glob("traces/*.json"):
        interrupt()
    cluster = tank_simulation({manifests!r})
    cluster.inject("crash_node", cluster.state.pods_of("basket")[0].spec.node_name)
    assert cluster.state.serving_pods("basket")
"""
ONCE_SAVED = 'glob.glob("traces/*.json")'
CAUSE = "Deployment basket has only 1 replica"


@pytest.fixture
def run(tmp_path):
    """Run a test file in a process group of its own. ``send`` is how it interrupts itself."""

    def run(source, send, *arguments, target="*", when=ONCE_SAVED):
        manifests = write(tmp_path, [*app("basket", replicas=1), *app("search", replicas=2)])
        values = {"manifests": str(manifests), "target": target, "when": when}
        text = (HEAD + source).format(send=send, seconds=HANG_SECONDS, **values)
        (tmp_path / "test_shop.py").write_text(text)

        def session():
            os.setsid()
            os.environ["PYTHONPATH"] = str(ROOT)
            sys.modules.pop("wavetank.plugin.plugin", None)  # as in run_pytest_in_fork
            return pytest.main(["-q", "--tank-fix-seconds=3600", *arguments])

        return run_in_fork(session, tmp_path)

    return run


def sections_of_trace(folder):
    (path,) = folder.glob("traces/*.json")
    return {
        each.title: "\n".join(each.lines) for each in read_trace(path, to_view=True).explanation
    }


@pytest.mark.costly
@pytest.mark.parametrize("source", [MACHINE, PLAIN_TEST], ids=["machine", "plain test"])
def test_a_failure_is_shown_and_saved_before_anything_else_is_tried(run, source, tmp_path):
    done = run(source, "os.kill(os.getpid(), signal.SIGKILL)")
    assert done.returncode == -signal.SIGKILL
    assert CAUSE in done.stderr and "saved traces/kube-" in done.stderr
    assert CAUSE in sections_of_trace(tmp_path)["Cause"]


@pytest.mark.costly
@pytest.mark.parametrize(
    "source, target, section",
    [
        (MACHINE, "*", "the others are undecided"),
        (MACHINE, "basket", "before the search was interrupted"),
        (PLAIN_TEST, "", "before the search was interrupted"),
    ],
    ids=["list", "fix", "fix of a plain test"],
)
def test_an_interrupt_gives_the_report_so_far_and_stops_pytest(
    run, source, target, section, tmp_path
):
    done = run(source, "os.kill(os.getpid(), signal.SIGTERM)", target=target)
    assert done.returncode == 1, done.stdout + done.stderr
    assert CAUSE in done.stdout and section in done.stdout
    assert section in "".join(sections_of_trace(tmp_path).values())
    assert not (tmp_path / "later").exists()


@pytest.mark.costly
@pytest.mark.parametrize(
    "send",
    ["os.kill(os.getppid(), signal.SIGTERM)", "os.killpg(0, signal.SIGINT)"],
    ids=["SIGTERM for the controller", "Ctrl-C"],
)
def test_xdist_prints_the_report_of_an_interrupted_worker(run, send, tmp_path):
    done = run(MACHINE, send, "-n1")
    assert done.returncode == 2, done.stdout + done.stderr
    assert "1 failed" in done.stdout and "the others are undecided" in done.stdout
    assert "All failures" in sections_of_trace(tmp_path)
    assert not (tmp_path / "later").exists()


@pytest.mark.costly
def test_xdist_reports_no_failure_for_an_undecided_test(run):
    done = run(MACHINE, "os.kill(os.getppid(), signal.SIGTERM)", "-n1", when="True")
    assert done.returncode == 2 and "1 skipped" in done.stdout and "failed" not in done.stdout
    assert "Shop was interrupted, so it is undecided" in done.stderr


SWALLOWING_PLAIN_TEST = """
import contextlib, pytest

@pytest.mark.timeout(600, method="signal", func_only={func_only})
def test_careless(tank_simulation):
    cluster = tank_simulation()
    with contextlib.suppress(BaseException):
        signal.raise_signal(signal.{name})
    cluster.run_for(1)
    open("went on", "w").close()
"""


@pytest.mark.costly
@pytest.mark.parametrize(
    ("name", "func_only", "code"),
    [("SIGTERM", False, 2), ("SIGALRM", False, 1), ("SIGALRM", True, 1)],
)
def test_a_plain_test_cannot_swallow_an_interrupt(tmp_path, name, func_only, code):
    source = SWALLOWING_PLAIN_TEST.format(name=name, func_only=func_only)
    (tmp_path / "test_careless.py").write_text(f"import signal\n{source}")
    assert run_pytest_in_fork(tmp_path, "test_careless.py").ret == code
    assert not (tmp_path / "went on").exists()
    assert not (tmp_path / "traces").exists()


WITHOUT_RUNNER = """
import pytest, signal
from hypothesis.stateful import rule, run_state_machine_as_test
from wavetank.stateful import RaftMachine

class Slow(RaftMachine):
    built_in_rules = False

    @rule()
    def slow(self):
        with open("calls", "a") as calls:
            calls.write("x")
        signal.raise_signal(signal.SIGALRM)

@pytest.mark.timeout(600, method="signal")
def test_slow():
    run_state_machine_as_test(Slow)
"""


@pytest.mark.costly
def test_a_timeout_ends_a_search_that_hypothesis_has_started(tmp_path):
    (tmp_path / "test_slow.py").write_text(WITHOUT_RUNNER)
    run_pytest_in_fork(tmp_path, "test_slow.py").assert_outcomes(failed=1)
    assert (tmp_path / "calls").read_text() == "x"


OWN_ALARM = """
import pytest, signal

@pytest.fixture
def alarm():
    def ring(number, frame):
        raise TimeoutError
    signal.signal(signal.SIGALRM, ring)

def test_own_timeout(alarm, tank_simulation):
    assert tank_simulation().state.objects("Pod")
    with pytest.raises(TimeoutError):
        signal.raise_signal(signal.SIGALRM)
"""


@pytest.mark.costly
def test_a_plain_test_catches_the_error_of_its_own_alarm(tmp_path):
    (tmp_path / "test_alarm.py").write_text(OWN_ALARM)
    run_pytest_in_fork(tmp_path, "test_alarm.py").assert_outcomes(passed=1)
