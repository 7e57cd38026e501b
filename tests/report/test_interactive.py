"""``wavetank show --interactive``: the session, its server, and branching in Chromium."""

import json
import signal
import subprocess
import sys
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest
from attrs import evolve

from tests.report.browser import layout_problems, serious_axe_findings
from tests.report.viewer import position_when_idle, shipped_trace, viewer_server
from tests.support.clock import HANG_SECONDS
from tests.support.paths import ROOT
from wavetank.cli import main
from wavetank.core.models import model_named
from wavetank.core.traces.replay import replay
from wavetank.core.traces.trace_file import read_trace
from wavetank.model.cluster.process_actions import Restart
from wavetank.report.viewer.session import InteractiveSession, empty_trace


def request(url, method, path, body=None, **headers):
    connection = HTTPConnection(urlsplit(url).netloc, timeout=HANG_SECONDS)
    path = urlsplit(url).path.rstrip("/") + path
    connection.request(method, path, body, {"Content-Type": "application/json", **headers})
    response = connection.getresponse()
    return response.status, response.read().decode()


def take_action(session, at, action):
    enabled = list(session.timeline.model.enabled(session.timeline.steps[at].state))
    return session.take(at, enabled.index(action))


@pytest.mark.costly
def test_repeating_a_trace_by_hand_finds_its_violation_and_saves_it(tmp_path):
    trace = shipped_trace("kube-B1-")
    with InteractiveSession(empty_trace("kube", trace.config, "B1"), tmp_path) as session:
        for at, action in enumerate(trace.actions):
            result = take_action(session, at, action)
        assert result["options"]["violated"]
        assert trace.invariant in dict(dict(result["options"]["invariants"])["Violated"])
        assert result["page"]["divergence"][0] == 4
        session.save()
        assert session.back(4)["page"]["held"]
        session.save()
    outcomes = [replay(read_trace(path)) for path in tmp_path.iterdir()]
    assert sorted((each.outcome, each.drifted) for each in outcomes) == [
        ("holds", None),
        ("same", None),
    ]


@pytest.mark.costly
def test_a_livelock_found_by_converging_is_saved_as_one(tmp_path):
    trace = shipped_trace("kube-C1-")
    with InteractiveSession(trace, tmp_path) as session:
        assert not session.converge(len(trace.actions))["page"]["held"]
        session.save()
    (saved,) = map(read_trace, tmp_path.iterdir())
    assert (saved.actions, saved.verdict) == (trace.actions, "livelock")
    assert replay(saved).outcome == "same"


@pytest.mark.slow
def test_a_fault_limit_can_be_raised():
    with InteractiveSession(shipped_trace("raft-R31-"), None) as session:
        assert "crash" in session.options(3)["spent"]
        options = session.allow(3, "crash")["options"]
        assert options["at"] == 3
        assert "crash" in [group["name"] for group in options["groups"] if group["fault"]]


def test_the_server_needs_its_secret_path_and_never_tells_it(tmp_path):
    with viewer_server(empty_trace("raft", model_named("raft").config()), tmp_path) as server:
        bare, _, secret = server.url.rstrip("/").rpartition("/")
        body = json.dumps({"at": 0, "version": server.session.version})
        refused = [
            request(url, *rest)
            for url in (bare, f"{bare}/{secret[:-1]}")
            for rest in (("GET", "/"), ("POST", "/api/save", body))
        ]
        assert [code for code, _ in refused] == [401] * 4 and not list(tmp_path.iterdir())
        others = [
            request(bare, "GET", "/", Host="example.test"),
            request(server.url, "GET", "/missing"),
            request(server.url, "GET", "/"),
        ]
        assert [code for code, _ in others] == [403, 404, 200]
        assert not any(secret in text for _, text in refused + others)


def test_the_server_refuses_foreign_and_malformed_requests(tmp_path):
    with viewer_server(
        empty_trace("raft", model_named("raft").config()), tmp_path / "traces"
    ) as server:
        address, port = server.server_address
        assert address == "127.0.0.1"
        url = server.url
        assert request(url, "GET", "/")[0] == 200
        body = json.dumps({"at": 0, "version": server.session.version})
        for headers in (
            {"Host": "example.test"},
            {"Host": f"127.0.0.1.example.test:{port}"},
            {"Origin": "http://example.test"},
            {"Origin": "null"},
            {"Origin": f"http://127.0.0.1:{port + 1}"},
        ):
            assert request(url, "GET", "/", **headers)[0] == 403
            assert request(url, "POST", "/api/save", body, **headers)[0] == 403
        assert request(url, "POST", "/api/save", body, **{"Content-Type": "text/plain"})[0] == 400
        assert request(url, "POST", "/api/save", "{")[0] == 400
        assert request(url, "GET", "/pyproject.toml")[0] == 404
        for command, fields, error in (
            ("take", {"index": -1}, "no action -1"),
            ("take", {"index": "0"}, "int field 'index'"),
            ("options", {"at": 9}, "no step 9"),
            ("allow", {"fault": "flood"}, "flood"),
            ("save", {"version": -1}, "another tab"),
        ):
            text = json.dumps(json.loads(body) | fields)
            assert error in json.loads(request(url, "POST", f"/api/{command}", text)[1])["error"]
        assert not list(tmp_path.iterdir())
        named = json.dumps(json.loads(body) | {"path": str(tmp_path / "elsewhere.json")})
        assert "Saved" in request(url, "POST", "/api/save", named)[1]
        assert [path.parent for path in tmp_path.rglob("*.json")] == [tmp_path / "traces"]


@pytest.mark.costly
def test_the_command_serves_manifests_and_stops_on_ctrl_c(tmp_path):
    command = ["show", "--interactive", str(ROOT / "examples" / "port"), "--save", str(tmp_path)]
    with subprocess.Popen(
        [sys.executable, "-m", "wavetank", *command],
        stdout=subprocess.PIPE,
        text=True,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    ) as process:
        try:
            url = process.stdout.readline().split()[1]
            assert "Deployment default/harbour" in request(url, "GET", "/")[1]
            process.send_signal(signal.SIGINT)
            assert process.wait(HANG_SECONDS) == 0
        finally:
            process.kill()


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        (["--interactive"], "needs a trace, manifests, or --model"),
        (["--model", "raft"], "need --interactive"),
        (["--interactive", "raft", "--defect", "B1"], "not in the raft model"),
        (["--interactive", "raft", "--port", "70000"], "cannot listen on port 70000"),
        (["--interactive", "missing.json"], "missing.json"),
    ],
)
def test_bad_arguments_get_one_error(arguments, error, capsys):
    assert main(["show", *arguments]) == 2
    assert error in capsys.readouterr().err


@pytest.mark.costly
def test_branching_by_mouse(tab, tmp_path):
    with viewer_server(shipped_trace("kube-B1-"), tmp_path) as server:
        tab.goto(server.url)
        position_when_idle(tab)
        assert "An invariant is violated here" in tab.inner_text("#panel")
        tab.click("[data-step='2'] .say")
        position_when_idle(tab)
        assert "replaces 2 later steps" in tab.inner_text("#panel")
        tab.click("#panel summary:has-text('crash_process')")
        tab.click(
            "details:has(> summary:has-text('crash_process')) "
            ".action:has-text('replicaset-controller')"
        )
        assert position_when_idle(tab) == "step 3 of 3"
        assert tab.inner_text("h1") == "No violation"
        assert "fault: crash_process" in tab.inner_text("[data-step='3']")
        assert serious_axe_findings(tab) == layout_problems(tab) == []
        tab.click("#tab-Invariants")
        assert "Not converged yet" in tab.inner_text("#panel")
        tab.click("#converge")
        position_when_idle(tab)
        assert "Converged after" in tab.inner_text("#message")
        assert "Not converged yet" not in tab.inner_text("#panel")
        tab.click("#tab-Cluster")
        assert tab.locator(".pod.Running").count() == 3
        tab.click("#save")
        position_when_idle(tab)
        (saved,) = tmp_path.iterdir()
        assert str(saved) in tab.inner_text("#message")
        tab.click("#reset")
        assert position_when_idle(tab) == "step 4 of 4"
        assert "is violated" in tab.inner_text("h1")


@pytest.mark.costly
def test_branching_by_keyboard(tab, tmp_path):
    with viewer_server(empty_trace("raft", model_named("raft").config()), tmp_path) as server:
        tab.goto(server.url)
        position_when_idle(tab)
        tab.keyboard.press("a")
        position_when_idle(tab)
        tab.keyboard.type("member 2 tim")
        tab.keyboard.press("Enter")
        assert position_when_idle(tab) == "step 1 of 1"
        assert "member 2" in tab.inner_text("[data-step='1'] .say")
        tab.keyboard.type("member 2 sync")
        tab.keyboard.press("Enter")
        assert position_when_idle(tab) == "step 2 of 2"
        tab.keyboard.press("Escape")
        tab.keyboard.press("u")
        assert position_when_idle(tab) == "step 1 of 1"
        tab.keyboard.press("s")
        position_when_idle(tab)
    (saved,) = map(read_trace, tmp_path.iterdir())
    assert [(action.kind(), action.member) for action in saved.actions] == [("time_out", 2)]


@pytest.mark.costly
def test_a_branch_after_a_skipped_step_is_saved_without_it(tmp_path):
    trace = shipped_trace("kube-B1-")
    stale = evolve(trace, actions=(Restart("scheduler"), *trace.actions), digests=())
    with InteractiveSession(stale, tmp_path) as session:
        take_action(session, len(trace.actions), trace.actions[-1])
        session.save()
    (path,) = tmp_path.iterdir()
    assert read_trace(path).actions == trace.actions
