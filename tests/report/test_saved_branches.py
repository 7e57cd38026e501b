"""A saved branch whose invariant was not checked is undecided, wherever it is opened."""

import json

import pytest
from hypothesis.stateful import invariant

from tests.report.viewer import position_when_idle, shipped_trace, viewer_server
from tests.stateful.apps import brief_counterexample
from tests.stateful.concurrency.machines import Etcd
from tests.support.apart import run_pytest_in_fork
from wavetank.core.models import model_named
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import read_trace
from wavetank.invariants.checker import Checker
from wavetank.report.page_data import build_page_data
from wavetank.report.viewer.session import InteractiveSession, empty_trace
from wavetank.stateful import procedure

pytestmark = pytest.mark.slow

DRAIN = "node_drain_completes"
"""The trace of F5 ends in a livelock of this. From its initial state, the cluster converges."""

UNCHECKED = f"{DRAIN} is not checked on this branch"


def step_back(session):
    session.back(session.last)


def converge_from_start(session):
    session.converge(0)


def saved_branch(trace, folder, command):
    earlier = set(folder.glob("*.json"))
    with InteractiveSession(trace, folder) as session:
        command(session)
        session.save()
    (path,) = set(folder.glob("*.json")) - earlier
    return path


def unchecked_names(path):
    return [name for name, _ in build_page_data(read_trace(path))["unchecked"]]


@pytest.fixture
def unconverged(tmp_path):
    return saved_branch(shipped_trace("kube-F5-"), tmp_path / "traces", step_back)


@pytest.mark.costly
def test_its_page_says_what_the_viewer_has_said(tab, tmp_path, wavetank):
    trace = shipped_trace("kube-F5-")
    with viewer_server(trace, tmp_path) as server:
        tab.goto(f"{server.url}#step={len(trace.actions) + 1}")
        position_when_idle(tab)
        for button in ("#back", "#save"):
            tab.click(button)
            position_when_idle(tab)
        assert tab.inner_text("h1") == UNCHECKED
    (path,) = tmp_path.glob("*.json")
    assert UNCHECKED in wavetank("show", str(path)).stdout
    tab.goto(path.with_suffix(".html").as_uri())
    assert tab.inner_text("h1") == f"{DRAIN} is not checked"
    assert "It must hold in the end" in tab.inner_text("#headline")


@pytest.mark.costly
def test_no_command_says_that_it_holds(unconverged, wavetank):
    for options in ((), ("--rebase",), ("--format", "json")):
        done = wavetank("replay", str(unconverged), *options)
        assert done.returncode == 3
        assert UNCHECKED in done.stdout
        assert "held" not in done.stdout
        assert "holds" not in done.stdout
    assert json.loads(done.stdout)["outcome"] == "undecided"
    assert DRAIN in wavetank("show", str(unconverged), "--format", "mermaid", "-o", "-").stdout
    exported = wavetank("show", str(unconverged), "--format", "itf", "-o", "-")
    assert json.loads(exported.stdout)["#meta"]["status"] == "undecided"


@pytest.mark.costly
def test_as_a_test_it_fails_and_a_converged_branch_passes(unconverged, tmp_path):
    saved_branch(shipped_trace("kube-F5-"), tmp_path / "traces", converge_from_start)
    result = run_pytest_in_fork(tmp_path, "traces")
    result.assert_outcomes(failed=1, passed=1)
    result.stdout.fnmatch_lines([f"{unconverged.name} is undecided: {UNCHECKED}"])


@pytest.mark.costly
def test_a_branch_of_a_branch_keeps_its_invariant(unconverged, tmp_path):
    shorter = saved_branch(read_trace(unconverged), tmp_path, step_back)
    assert unchecked_names(shorter) == [DRAIN]
    converged = saved_branch(read_trace(shorter), tmp_path, converge_from_start)
    assert unchecked_names(converged) == []
    assert replay(read_trace(converged)).outcome == "holds"


@pytest.mark.costly
def test_a_converged_branch_is_replayed_with_its_invariant_until_a_step_is_removed(tmp_path):
    converged = read_trace(saved_branch(shipped_trace("kube-F5-"), tmp_path, converge_from_start))
    assert replay(converged).why == f"{DRAIN} holds now"
    assert unchecked_names(saved_branch(converged, tmp_path, lambda each: each.back(2))) == [DRAIN]


@pytest.mark.costly
def test_converging_decides_no_invariant_that_is_waived(tmp_path, monkeypatch):
    monkeypatch.setattr(Checker, "waived", lambda *_: frozenset([DRAIN]))
    path = saved_branch(shipped_trace("kube-F5-"), tmp_path, converge_from_start)
    assert replay(read_trace(path)).outcome == "undecided"


class Writer(Etcd):
    is_checked_later = False

    @procedure
    def write(self):
        self.etcd_client().put("key", "value")
        assert self.is_checked_later


class CheckedWriter(Writer):
    is_checked_later = True

    @invariant()
    def key_is_absent(self):
        assert not self.value("key")


@pytest.mark.costly
@pytest.mark.parametrize(
    ("machine", "check"), [(Writer, "write"), (CheckedWriter, "key_is_absent")]
)
def test_converging_decides_no_check_of_a_machine(tmp_path, machine, check):
    path = saved_branch(brief_counterexample(machine), tmp_path, step_back)
    converged = saved_branch(read_trace(path), tmp_path, converge_from_start)
    for each in (path, converged):
        assert unchecked_names(each) == [check]
        assert replay(read_trace(each)).outcome == "undecided"


@pytest.mark.costly
def test_the_same_steps_with_other_checks_get_another_file(tmp_path):
    trace = brief_counterexample(Writer)
    of_model = saved_branch(empty_trace(trace.model, trace.config), tmp_path, lambda _: None)
    of_machine = saved_branch(trace, tmp_path, lambda each: each.back(1))
    assert replay(read_trace(of_model)).outcome == "holds"
    assert replay(read_trace(of_machine)).outcome == "undecided"


def test_a_branch_that_does_not_name_its_checks_is_undecided(tmp_path):
    start = empty_trace("raft", model_named("raft").config())
    path = saved_branch(start, tmp_path, lambda each: each.take(0, 0))
    assert replay(read_trace(path)).outcome == "holds"

    data = json.loads(path.read_text())
    data["made_by"] = {"wavetank": "0.12.0", "python": "3.11.0"}
    path.write_text(json.dumps(data))
    again = saved_branch(read_trace(path), tmp_path, lambda each: each.take(1, 0))
    for each in (path, again):
        assert unchecked_names(each) == ["the original invariant"]
        assert replay(read_trace(each)).outcome == "undecided"
