"""A branch in Chromium: its verdict is true, and it changes only as the user has chosen."""

import pytest
from attrs import evolve

from tests.report.browser import layout_problems, serious_axe_findings
from tests.report.viewer import position_when_idle, shipped_trace, viewer_server
from tests.stateful.apps import brief_counterexample, deployment
from wavetank.cli import main
from wavetank.core.models import model_named
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import read_trace, save_trace
from wavetank.report.viewer.session import empty_trace
from wavetank.stateful import KubeMachine, requests_succeed

pytestmark = pytest.mark.slow

SERVICE = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 8080}]}
"""

EARLY_VOTE = "raft_syncs_before_acking_or_voting"
"""The trace of R2 violates this in step 1, long before its own invariant."""


def open_at(tab, server, step):
    tab.goto(f"{server.url}#step={step}")
    position_when_idle(tab)


def click(tab, selector):
    tab.click(selector)
    return position_when_idle(tab)


def take(tab, words):
    click(tab, "#tab-Actions")
    tab.fill("#filter", words)
    tab.keyboard.press("Enter")
    return position_when_idle(tab)


def listed_invariants(tab, status):
    click(tab, "#tab-Invariants")
    group = tab.locator(f"#panel details:has(> summary:has-text('{status}'))")
    if group.get_attribute("open") is None:
        group.locator("summary").click()
    group.locator("code").first.wait_for()
    return group.locator("code").all_inner_texts()


def saved_trace(tab, folder):
    click(tab, "#save")
    (path,) = folder.glob("*.json")
    return read_trace(path)


# Verdicts.


@pytest.mark.costly
def test_a_claim_is_never_said_to_hold_on_a_branch(tab, tmp_path):
    (tmp_path / "web.yaml").write_text(f"{deployment()}---{SERVICE}")

    class Web(KubeMachine):
        manifests = tmp_path / "web.yaml"
        start_converged = True
        faults = {}
        user_operations = ["rollout"]
        fix_seconds = 0

        no_request_fails = requests_succeed("web")

    trace = brief_counterexample(Web)
    with viewer_server(trace, None) as server:
        open_at(tab, server, len(trace.actions))
        click(tab, "#back")
        assert tab.inner_text("h1") == "no_request_fails is not checked on this branch"
        assert listed_invariants(tab, "Not checked") == ["no_request_fails"]
        assert serious_axe_findings(tab) == layout_problems(tab) == []
        take(tab, trace.actions[-1].sentence())
        assert tab.inner_text("h1") == "no_request_fails is violated"
        click(tab, "#back")
        click(tab, "#converge")
        assert tab.inner_text("h1") == "no_request_fails is not checked on this branch"


@pytest.mark.costly
def test_a_branch_keeps_an_earlier_violation_as_its_replay_does(tab, tmp_path):
    headline = f"{EARLY_VOTE} is violated in step 1"
    with viewer_server(shipped_trace("raft-R2-election"), tmp_path) as server:
        open_at(tab, server, 5)
        take(tab, "is dropped")
        position = click(tab, "#converge")
        assert tab.inner_text("h1") == headline
        assert listed_invariants(tab, "Violated") == [EARLY_VOTE]
        assert serious_axe_findings(tab) == layout_problems(tab) == []
        result = replay(saved_trace(tab, tmp_path))
        assert (result.outcome, result.step, result.drifted) == ("same", 1, None)
        click(tab, "h1 button")
        assert EARLY_VOTE in tab.inner_text("[aria-current] .violation")
        click(tab, "#back")
        assert tab.inner_text("h1") == "No violation"
        assert EARLY_VOTE in listed_invariants(tab, "Holding")
        take(tab, "timer of member 2")
        assert tab.inner_text("h1") == f"{EARLY_VOTE} is violated", "it is checked again"
    (path,) = tmp_path.iterdir()
    assert main(["show", str(path)]) == 0
    tab.goto(path.with_suffix(".html").as_uri())
    assert tab.inner_text("h1") == headline
    assert position.startswith(tab.inner_text("#position")), "the saved branch has all its steps"


@pytest.mark.costly
def test_convergence_is_checked_only_once_the_branch_has_converged(tab):
    trace = shipped_trace("kube-C1-")
    with viewer_server(trace, None) as server:
        open_at(tab, server, len(trace.actions) + 1)
        click(tab, "#back")
        assert tab.inner_text("h1") == f"{trace.invariant} is not checked on this branch"
        assert listed_invariants(tab, "Not applicable")
        click(tab, "#converge")
        assert tab.inner_text("h1 code") == trace.invariant
        assert tab.locator("h1 .verdict").count() == 1


@pytest.mark.costly
def test_the_page_of_a_run_saved_without_a_violation_checks_it(opened):
    trace = shipped_trace("raft-R2-election")
    held = empty_trace("raft", trace.config, trace.defect)
    assert opened(held).inner_text("h1") == "No violation"
    tab = opened(evolve(held, actions=trace.actions[:3]))
    assert tab.inner_text("h1") == f"{EARLY_VOTE} is violated in step 1"


def test_nor_does_it_say_that_a_machine_of_the_command_line_holds(tab, tmp_path, wavetank):
    machine = tmp_path / "own_group.py"
    machine.write_text("from wavetank.stateful import RaftMachine\nclass Group(RaftMachine): pass")
    path = save_trace(empty_trace("raft", model_named("raft").config()), tmp_path)
    assert wavetank("show", str(path), "--with", str(machine)).returncode == 0
    tab.goto(path.with_suffix(".html").as_uri())
    assert tab.inner_text("h1").endswith(" is not checked")
    assert "assertions of Group" in tab.inner_text("#headline")


# Commands.


@pytest.fixture
def raft(tab, tmp_path):
    """The server of a Raft group's initial state, which is open in the tab."""
    with viewer_server(empty_trace("raft", model_named("raft").config()), tmp_path) as server:
        open_at(tab, server, 0)
        yield server


@pytest.mark.costly
@pytest.mark.parametrize("waits_for_server", [False, True])
def test_a_double_click_takes_one_action(tab, raft, waits_for_server):
    action = tab.locator(".action").first
    text = action.inner_text()
    action.hover()
    for count in (1, 2):
        tab.mouse.down(click_count=count)
        tab.mouse.up(click_count=count)
        if waits_for_server:
            position_when_idle(tab)
    assert position_when_idle(tab) == "step 1 of 1"
    assert tab.inner_text("[data-step='1'] .say") == text
    assert click(tab, ".action >> nth=0") == "step 2 of 2"
    tab.dblclick("#back")
    assert position_when_idle(tab) == "step 1 of 1"


@pytest.mark.costly
def test_an_action_of_an_outdated_list_is_not_taken(tab, raft):
    with raft.lock:  # the server is busy
        tab.click(".action >> nth=0")
        tab.click(".action >> nth=1")
    assert position_when_idle(tab) == "step 1 of 1"
    assert "ignored" in tab.inner_text("#message")


@pytest.mark.costly
def test_a_held_key_takes_one_action(tab, raft):
    tab.focus("#filter")
    for _ in range(3):
        tab.keyboard.down("Enter")
        position_when_idle(tab)
    tab.keyboard.up("Enter")
    assert position_when_idle(tab) == "step 1 of 1"


@pytest.mark.costly
def test_only_a_command_that_names_the_steps_removes_them(tab, tmp_path):
    trace = shipped_trace("raft-R31-")
    last = len(trace.actions)
    with viewer_server(trace, tmp_path) as server:
        open_at(tab, server, 3)
        saved = saved_trace(tab, tmp_path)
        assert (saved.actions, saved.invariant) == (trace.actions, trace.invariant)
        tab.click("summary:has-text('Raise a fault limit')")
        assert click(tab, "text=Allow one more crash") == f"step 3 of {last}"
        assert tab.inner_text("h1") == f"{trace.invariant} is violated"
        assert f"replace steps 4 to {last}" in tab.inner_text("#converge")
        assert f"remove steps 3 to {last}" in tab.inner_text("#back")
        with server.lock:
            tab.click("#back")
            tab.click("#first")  # comes too late to change what the user has chosen
        assert position_when_idle(tab) == "step 2 of 2"
        assert "remove step 2" in tab.inner_text("#back")
