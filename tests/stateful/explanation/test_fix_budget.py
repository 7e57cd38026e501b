"""The search for a fix puts a verified diff first, shows its progress, and can be interrupted."""

import os
import subprocess
import sys
from contextlib import nullcontext, suppress

import pytest
from hypothesis.stateful import invariant, rule

from tests.docs.output import assert_documented
from tests.stateful.apps import BUDGET, NO_QUESTIONS_CONFTEST, deployment, node, run_test
from tests.stateful.explanation.test_fixes import PLAIN_TESTS, fix_of, recreated, release, service
from wavetank.core.output.status_line import showing_test_progress
from wavetank.engine.cpu_limit import (
    CpuLimit,
    OutOfTime,
    check_cpu_limit,
    cpu_limit,
    cut_short_after,
    has_cpu_limit,
)
from wavetank.stateful import requests_succeed, run_start
from wavetank.stateful.explanation.fixes import _MachineTrials

pytestmark = pytest.mark.usefixtures("whole_search")

NAMES = ("api", "auth", "cart", "web")
SLEEP = "a preStop sleep of 5 s"


@pytest.fixture(autouse=True)
def in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def shop(app):
    """Pods of api and auth are deleted. Those of cart and web have the same lack, and are not."""

    documents = [text for name in NAMES for text in (deployment(name, 1), service(name))]

    class Shop(app(*documents, node("n1"))):
        fix_seconds, max_disturbances, vary = 3600, 1, ()
        is_up = requests_succeed("web", needs={"web": ["api", "auth", "cart"]})

        @rule()
        def release(self):
            self.kubectl.set_image("api", "api:v2")
            self.kubectl.set_image("auth", "auth:v2")

    return Shop


def interrupted_at(stage, tested):
    def show(text):
        if stage in text:
            raise KeyboardInterrupt

    with showing_test_progress(lambda: nullcontext(show)):
        return fix_of(tested)


@pytest.fixture
def no_time_for_shortcuts(monkeypatch):
    monkeypatch.setattr("wavetank.engine.fixes.search.SHORTCUT_SHARE", -1)


@pytest.mark.costly
@pytest.mark.usefixtures("no_time_for_shortcuts", "no_questions")
def test_a_fix_for_all_needed_workloads_is_verified_before_it_is_minimised(app):
    lines = interrupted_at("minimising", shop(app))
    assert list(lines[:4]) == [f"Deployment {name}: {SLEEP}" for name in NAMES]
    assert lines[4].startswith("tried: the same test passes")
    assert lines[6].startswith("note: it may not be the smallest") and "--- ./app.yaml" in lines


@pytest.mark.costly
@pytest.mark.usefixtures("no_climb", "no_questions", "no_time_for_shortcuts")
def test_the_time_that_is_left_makes_a_verified_fix_smaller(app, monkeypatch):
    results, verify = [], _MachineTrials.verify
    monkeypatch.setattr(
        _MachineTrials, "verify", lambda self: results.append(verify(self)) or results[-1]
    )
    lines = fix_of(shop(app))
    assert list(lines[:2]) == [f"Deployment {name}: {SLEEP}" for name in NAMES[:2]]
    assert lines[2].startswith("tried:") and not any("smallest" in each for each in lines)
    assert results == [None, None]


@pytest.mark.costly
@pytest.mark.usefixtures("no_questions", "only_singles")
def test_an_interrupted_search_reports_the_failure_without_a_diff(app):
    lines = interrupted_at("running the whole test", recreated(app))
    assert list(lines) == [
        "none was verified before the search was interrupted",
        "- Deployment web: strategy RollingUpdate: "
        "passed the screening, but not yet the whole test",
    ]


@pytest.mark.costly
@pytest.mark.usefixtures("no_questions", "only_singles")
def test_a_limit_that_ends_a_random_run_does_not_refute_the_candidate(app, monkeypatch):
    allow_idle_steps = run_start.allow_idle_steps
    tests = []

    def begin_until_out_of_time(machine):
        if has_cpu_limit():
            tests.append(machine._wavetank_test)
        if tests.count(machine._wavetank_test) == 3:
            raise OutOfTime(None)
        allow_idle_steps(machine)

    monkeypatch.setattr(run_start, "allow_idle_steps", begin_until_out_of_time)
    lines = fix_of(recreated(app), examples=5)
    assert lines[0].startswith("none was verified within") and "passed the screening" in lines[1]


@pytest.mark.costly
def test_no_remedy_is_tried_for_a_misspelt_field(app):
    def reads_image(self):
        assert all(pod.status.ready or pod.image for pod in self.state.pods_of("web"))

    body = {"fix_seconds": 3600, "release": rule()(release), "reads": invariant()(reads_image)}
    with pytest.raises(AttributeError) as caught:
        run_test(type("Shop", (app(deployment()),), body))
    lines = caught.value.wavetank_trace.explanation[-1].lines
    assert list(lines) == ["none tried: the test itself raises AttributeError; correct that first"]


def test_a_share_of_the_time_does_not_hide_the_limit():
    with cpu_limit(CpuLimit(3600)), cut_short_after(-1):
        check_cpu_limit()
        pytest.fail("the block was not cut short")
    with pytest.raises(OutOfTime), cpu_limit(CpuLimit(-1)), cut_short_after(-1):
        check_cpu_limit()


@pytest.mark.costly
@pytest.mark.usefixtures("only_singles")
def test_progress_has_the_time_used_and_the_stage(app, monkeypatch):
    monkeypatch.setattr("wavetank.engine.cpu_limit.process_time", lambda: 0.0)
    machine, shown = recreated(app), []
    machine.fix_seconds = 60
    with showing_test_progress(lambda: nullcontext(shown.append)):
        fix_of(machine)
    assert_documented("\n".join(shown))


@pytest.mark.costly
def test_progress_is_shown_on_a_terminal_and_then_removed(app, tmp_path):
    app(deployment(), BUDGET)
    (tmp_path / "test_plain.py").write_text(PLAIN_TESTS)
    (tmp_path / "conftest.py").write_text(NO_QUESTIONS_CONFTEST)
    command = [sys.executable, "-m", "pytest", "-q", "test_plain.py::test_drain"]
    reader, terminal = os.openpty()
    output = b""
    with subprocess.Popen(command, stdout=terminal, env=os.environ | {"TERM": "xterm"}):
        os.close(terminal)
        with suppress(OSError):  # Linux reports the end of the output as an error
            while chunk := os.read(reader, 4096):
                output += chunk
    os.close(reader)
    progress, _, report = output.rpartition(b"\x1b[2K")
    assert b"Ctrl-C ends it): running the whole test" in progress
    assert b"Fix:" in report and b"Ctrl-C" not in report
