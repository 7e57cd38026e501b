"""One run of pytest has one patch, in a file and in its output."""

import os
import subprocess

import pytest

from tests.stateful.apps import NO_QUESTIONS_CONFTEST
from tests.stateful.apps import no_questions as no_questions
from tests.support.apart import run_pytest_in_fork

APP = """\
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: web:v1
"""

TESTS = """
import os

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant

from wavetank.stateful import KubeMachine, requests_succeed

def roll_out(tank_simulation, lag=2):
    cluster = tank_simulation("app.yaml", durations={"endpoints": lag}, check_model=False)
    cluster.claim(requests_succeed("web"))
    cluster.kubectl.set_image("web", "web:v2")
    cluster.run_for(lag + 3)

def test_a_rollout(tank_simulation):
    roll_out(tank_simulation)

def test_b_same_fix(tank_simulation):
    roll_out(tank_simulation)

def test_c_longer_sleep(tank_simulation):
    roll_out(tank_simulation, 12)

class Drain(KubeMachine):
    manifests, start_converged, faults, vary = "app.yaml", True, {}, ()
    user_operations, max_user_operations, max_disturbances = ["drain"], 1, 1

    @invariant()
    def a_pod_serves(self):
        assert self.state.serving_pods("web")

TestDrain = Drain.TestCase
TestDrain.settings = settings(max_examples=1, stateful_step_count=1, database=None)

def test_interrupt():
    raise KeyboardInterrupt

def test_kill():
    os._exit(9)

def test_pass():
    pass
"""

pytestmark = pytest.mark.slow


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("CI", "true")  # pytest's short summary then repeats each report
    (tmp_path / "app.yaml").write_text(APP)
    (tmp_path / "test_app.py").write_text(TESTS)

    def run(names, *options):
        options = ("-q", "--tank-fix-seconds=3600", "-k", names, *options)
        return run_pytest_in_fork(tmp_path, *options).stdout.str() + "\n"

    return run


def applied(tmp_path, text):
    """Return the manifest that both programs make of the text."""
    results = set()
    for command in (["patch", "-p0", "--batch", "--fuzz=0"], ["git", "apply"]):
        subprocess.run(command, input=text, text=True, check=True)
        results.add((tmp_path / "app.yaml").read_text())
        (tmp_path / "app.yaml").write_text(APP)
    (result,) = results
    return result


@pytest.mark.costly
@pytest.mark.parametrize("options", [(), ("-n1",)], ids=["one process", "xdist"])
def test_fixes_are_merged_and_a_conflict_is_named(run, tmp_path, options):
    (tmp_path / "conftest.py").write_text(NO_QUESTIONS_CONFTEST)
    output = run("rollout or same_fix or longer_sleep", *options)
    assert "saved traces/fixes.patch\n  apply: patch -p0 < traces/fixes.patch\n" in output
    assert "left out: the fix of test_app.py::test_c_longer_sleep: another fix changes" in output
    assert output.count("    | +++ ./app.yaml") == 1
    fixed = applied(tmp_path, (tmp_path / "traces/fixes.patch").read_text())
    assert fixed == applied(tmp_path, output)
    assert fixed.count("preStop") == 1 and "seconds: 5" in fixed


@pytest.mark.costly
@pytest.mark.usefixtures("no_questions")
def test_the_fixes_of_a_machine_and_a_plain_test_are_merged(run, tmp_path, monkeypatch):
    monkeypatch.setattr("wavetank.stateful.searches.budget.STEPS_PER_RULE", 84_000)
    output = run("rollout or TestDrain", "-vv", "--junitxml=junit.xml")
    assert "it merges the fixes of 2 tests" in output
    assert "| +++ ./app.yaml" in (tmp_path / "junit.xml").read_text()
    # The second run also replays the saved traces, whose reports have the same fixes.
    fixed = applied(tmp_path, run("rollout or holds_now"))
    assert fixed.count("preStop") == 1
    (tmp_path / "app.yaml").write_text(applied(tmp_path, output))
    assert "2 passed" in run("(rollout or TestDrain) and not holds_now")
    assert not (tmp_path / "traces/fixes.patch").exists()


@pytest.mark.costly
@pytest.mark.parametrize("end", ["test_interrupt", "test_kill"])
@pytest.mark.usefixtures("no_questions")
def test_a_run_that_ends_early_keeps_its_fixes(run, tmp_path, end):
    output = run(f"rollout or {end}")
    assert "preStop" in applied(tmp_path, (tmp_path / "traces/fixes.patch").read_text())
    assert end == "test_kill" or "preStop" in applied(tmp_path, output)


@pytest.mark.costly
@pytest.mark.usefixtures("no_questions")
def test_the_diff_is_printed_if_a_users_file_is_in_the_way(run, tmp_path):
    (tmp_path / "traces").write_text("mine")
    output = run("rollout")
    assert "not saved: " in output and "saved traces/fixes.patch" not in output
    assert "preStop" in applied(tmp_path, output) and (tmp_path / "traces").read_text() == "mine"


@pytest.mark.costly
@pytest.mark.usefixtures("no_questions")
def test_an_edited_patch_stays_and_the_new_one_gets_another_name(run, tmp_path):
    run("rollout")
    patch = tmp_path / "traces/fixes.patch"
    edited = patch.read_text() + "# reviewed\n"
    patch.write_text(edited)
    output = run("rollout and not holds_now")
    assert "saved traces/fixes-2.patch\n  apply: patch -p0 < traces/fixes-2.patch\n" in output
    assert "kept fixes.patch" in output
    assert "preStop" in applied(tmp_path, (tmp_path / "traces/fixes-2.patch").read_text())
    run("test_pass")
    assert [each.read_text() for each in patch.parent.glob("*.patch")] == [edited]


@pytest.mark.costly
@pytest.mark.usefixtures("no_questions")
def test_the_diff_is_printed_if_saving_is_off(run, tmp_path):
    output = run("rollout", "--tank-save=no", "--tb=no")
    assert "preStop" in applied(tmp_path, output) and not (tmp_path / "traces").exists()


@pytest.mark.costly
@pytest.mark.usefixtures("no_questions")
def test_an_earlier_file_that_cannot_be_deleted_is_named(run, tmp_path, monkeypatch):
    run("rollout")
    run("test_pass", "--collect-only")
    unlink = os.unlink

    def refuse(path, **options):
        if str(path).endswith(".patch"):
            raise PermissionError(13, "Permission denied", str(path))
        unlink(path, **options)

    monkeypatch.setattr(os, "unlink", refuse)
    assert "fixes.patch: it is out of date" in run("test_pass")
