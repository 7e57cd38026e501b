"""Traces and reports of machines that are run with fixtures, parameters, marks and ``--pdb``."""

import json
import shlex
import shutil
from functools import partial

import pytest

from tests.support.apart import run_in_fork, run_pytest_in_fork

pytestmark = pytest.mark.slow

HEADER = """
import contextlib, os, unittest, pytest
from unittest import mock
from hypothesis import note, settings, strategies as st, target
from hypothesis.stateful import initialize, invariant, rule, run_state_machine_as_test
from wavetank import always
from wavetank.stateful import KubeMachine, RaftMachine, requests_succeed

FEW = settings(max_examples=2, stateful_step_count=1, deadline=None, database=None)
LIMITS = {"size": 0}

def run(machine):
    run_state_machine_as_test(machine, settings=FEW)

def extra():
    return LIMITS["size"] + int(os.environ.get("EXTRA_SIZE", 0))

class Base(RaftMachine):
    hunt_steps = 0
    size = 0

    @initialize(data=st.data())
    def check(self, data):
        total = self.size + extra() + data.draw(st.just(0), label="margin")
        note(f"the total is {total}")
        target(total)
        assert total == 0

class Bad(Base):
    size = 1
"""

HABITS = """
@pytest.fixture(autouse=True)
def unrelated(monkeypatch):
    monkeypatch.setenv("UNRELATED", "1")

class Sized(Base):
    def __init__(self, size):
        super().__init__()
        self.size = size

class Other(Bad): pass
class Third(Bad): pass
class Known(Bad): pass

TestBad = Bad.TestCase

@pytest.mark.parametrize("machine", [Other])
def test_class_as_parameter(machine, capsys, tmp_path):
    run(machine)

@pytest.mark.xfail(False, reason="elsewhere")
def test_false_condition():
    run(Third)

@pytest.mark.parametrize("size", [1, 2], ids=["it's a::b [$x]", "two"])
def test_argument(size):
    run(lambda: Sized(size))

def test_monkeypatch(monkeypatch):
    monkeypatch.setattr(Base, "size", 2)
    run(Base)

@mock.patch.dict(LIMITS, size=1)
def test_global():
    run(Base)

def test_other_fixture(unrelated):
    run(Bad)

def test_working_directory(tmp_path):
    with contextlib.chdir(tmp_path):
        run(Bad)

def test_local_class():
    class Local(Bad): pass
    run(Local)

class TestAutouse(Base.TestCase):
    @pytest.fixture(autouse=True)
    def environment(self, monkeypatch):
        monkeypatch.setenv("EXTRA_SIZE", "1")

@pytest.mark.xfail(strict=True)
class TestStrict(Known.TestCase): pass

@unittest.expectedFailure
class TestUnittest(Known.TestCase): pass

def test_imperative():
    try:
        run(Known)
    except AssertionError:
        pytest.xfail("known")

def test_raises():
    with pytest.raises(AssertionError):
        Known.TestCase().runTest()
"""


def run_tests(folder, source, *options):
    (folder / "test_habits.py").write_text(HEADER + source)
    return run_pytest_in_fork(folder, "--tank-fix-seconds=0", *options)


@pytest.fixture(scope="module")
def failed(tmp_path_factory):
    folder = tmp_path_factory.mktemp("habits")
    result = run_tests(folder, HABITS)
    result.assert_outcomes(failed=11, xfailed=3, passed=1)
    return folder, result


@pytest.fixture
def records(failed, tmp_path):
    shutil.copytree(failed[0] / "traces", tmp_path / "traces")
    shutil.copy(failed[0] / "test_habits.py", tmp_path)
    return {path: json.loads(path.read_text())["machine"] for path in tmp_path.glob("traces/*")}


@pytest.mark.costly
def test_only_unexpected_failures_are_saved_each_with_its_test(records):
    reasons = {e["saved_by"].partition("::")[2]: e.get("needs_test") for e in records.values()}
    assert reasons == {
        "TestBad::runTest": None,
        "test_class_as_parameter[Other]": None,
        "test_false_condition": None,
        "test_argument[it's a::b [$x]]": "constructs the machine",
        "test_argument[two]": "constructs the machine",
        "test_monkeypatch": "changes Base.size",
        "test_global": "changes LIMITS",
        "test_other_fixture": "uses unrelated",
        "test_working_directory": "uses tmp_path",
        "test_local_class": "creates the class Local",
        "TestAutouse::runTest": "changes $EXTRA_SIZE",
    }


@pytest.mark.costly
def test_a_trace_replays_faithfully_or_is_skipped(records, tmp_path):
    result = run_pytest_in_fork(tmp_path, "traces")
    result.assert_outcomes(failed=4, skipped=7)
    result.stdout.fnmatch_lines(["skipped traces/*; run: pytest test_habits.py::test_monkeypatch"])
    run_tests(tmp_path, HABITS + "Bad.size = 0", "traces").assert_outcomes(
        failed=1, passed=3, skipped=7
    )


@pytest.mark.costly
def test_replay_prints_a_command_that_runs_the_test(records, tmp_path, wavetank):
    path = next(str(path) for path, each in records.items() if "it's" in each["saved_by"])
    done = wavetank("replay", path, "--with", "test_habits.py")
    assert done.returncode == 3
    arguments = shlex.split(done.stdout.rpartition("run: pytest ")[2])
    run_pytest_in_fork(tmp_path, *arguments).assert_outcomes(failed=1)
    assert wavetank("show", path, "--with", "test_habits.py", "-o", "page.html").returncode == 0


@pytest.mark.costly
@pytest.mark.parametrize(
    ("condition", "xfailed"), [("", 1), ("'sys.maxsize > 0'", 1), ("'not sys'", 0), ("'1 +'", 0)]
)
def test_a_trace_follows_a_later_xfail_mark(records, tmp_path, condition, xfailed):
    source = HABITS.replace("= Bad.TestCase", f"= pytest.mark.xfail({condition})(Bad.TestCase)")
    result = run_tests(tmp_path, source, "traces")
    result.assert_outcomes(failed=4 - xfailed, xfailed=xfailed, skipped=7)


@pytest.mark.costly
def test_notes_and_labelled_draws_are_shown(failed):
    lines = ["  Notes:", "    Draw 1 (margin): 0", "    the total is 1"]
    failed[1].stdout.fnmatch_lines(lines, consecutive=True)
    assert failed[1].stdout.lines.count("  Notes:") >= 10


CLUSTER = """
class Shrink(KubeMachine):
    start_converged = True
    faults = {}
    user_operations = []
    vary = ()

    @rule()
    def scale(self):
        where = "rule"
        self.kubectl.scale("web", 0)
        self.run_for(5)
"""
CHECKS = {
    "method": """
    @invariant()
    def serves(self):
        where = "method"
        assert self.state.serving_pods("web")
""",
    "function": """
@always("kube")
def serves(state):
    where = "function"
    assert state.serving_pods("web")
""",
    "rule": """
@always("kube")
def serves(state):
    if not state.serving_pods("web"):
        yield "no pod serves"
""",
}


@pytest.mark.costly
@pytest.mark.parametrize("where", CHECKS)
def test_pdb_stops_at_the_users_line_in_a_test_and_in_its_trace(tmp_path, where):
    source = HEADER.partition("class Base")[0] + CLUSTER + CHECKS[where]
    (tmp_path / "test_habits.py").write_text(source + "TestShrink = Shrink.TestCase")
    for path in ("test_habits.py", "traces"):
        session = partial(pytest.main, ["--pdb", "--tank-fix-seconds=0", path])
        done = run_in_fork(session, tmp_path, "p 'in the ' + where\ncontinue\n")
        assert f"in the {where}'" in done.stdout, done.stdout


LATE_OPTIONS = """
class Late(Base):
    def __init__(self, faults, size):
        super().__init__()
        self.faults = faults
        self.size = size
        self.user_invariants = []

    @invariant()
    def reads_its_own_attribute(self):
        assert not self.user_invariants

@pytest.mark.parametrize("size", [0, 1])
def test_late(size):
    run(lambda: Late({}, size))
"""


@pytest.mark.costly
def test_an_option_on_the_instance_is_an_error(tmp_path):
    result = run_tests(tmp_path, LATE_OPTIONS, "-k", "test_late")
    result.assert_outcomes(failed=2)
    result.stdout.fnmatch_lines(["*Late: faults is set on the instance*"])
    result.stdout.no_fnmatch_line("*user_invariants is set*")
