"""By default, a failure fits one screen and a pass has a few lines. ``-v`` has the rest."""

import json
import re
from xml.etree import ElementTree

import pytest

from tests.docs.output import matches_transcript
from tests.docs.pages import blocks, commands
from tests.docs.test_code_blocks import run_preloaded
from tests.support.apart import run_pytest_in_fork
from tests.support.paths import ROOT
from wavetank.cli import main
from wavetank.core.traces.trace_file import read_trace
from wavetank.report.terminal import evidence_with_claim

pytestmark = pytest.mark.slow

BLOCKS = [*blocks(ROOT / "docs/getting-started.md"), *blocks(ROOT / "docs/how-to/runbooks.md")]
FILES = {each.file_name: each.text for each in BLOCKS}
GLOSSARY = re.compile(r"\b(corner|place|slice|timeline|disturbance|unlucky)s?\b")

LOOP = """
from wavetank.stateful import KubeMachine, procedure

class Roll(KubeMachine):
    start_converged, faults, user_operations = True, {}, []

    @procedure
    def roll(self):
        for number in range(10):
            self.kubectl.add_node(f"new{number}")
            self.kubectl.cordon(f"new{number}")
        assert len(self.state.objects("Node")) == 12

TestRoll = Roll.TestCase
"""

PLAIN = """
from wavetank.stateful import requests_succeed

def test_fails(tank_simulation):
    cluster = tank_simulation("k8s/", durations={"endpoints": 0})
    cluster.claim(requests_succeed("web", within=10))
    cluster.inject("crash_node", "n1")
    cluster.run_for(60)

def test_passes(tank_simulation):
    cluster = tank_simulation("k8s/")
    cluster.inject("crash_node", "n1")
    cluster.run_for(5)
    assert cluster.state.serving_pods("web")
"""

CLAIM_OF_CLASS = """
from wavetank.stateful import KubeMachine, requests_succeed

class Web(KubeMachine):
    manifests, start_converged = "k8s/", True
    recovers = requests_succeed("web", within=10)

def test_fails(tank_simulation):
    cluster = tank_simulation(machine=Web)
    cluster.inject("crash_node", "n1")
    cluster.run_for(60)
"""

MESSAGE = """
def test_fails(tank_simulation):
    cluster = tank_simulation("k8s/")
    cluster.kubectl.scale("web", 0)
    cluster.run_for(5)
    assert cluster.state.ready_pods("web"), "wanted:\\nReady"
"""

FIXED_LEADERS = """
from hypothesis import settings
from wavetank import ControlPlaneConfig
from wavetank.stateful import RunbookMachine, procedure, writes_succeed

class Idle(RunbookMachine):
    control_plane, vary = ControlPlaneConfig(hosts=3), ()
    writes_resume = writes_succeed(within=10)

    @procedure
    def cordon(self):
        assert self.kubectl.cordon("n1")

TestIdle = Idle.TestCase
TestIdle.settings = settings(TestIdle.settings, max_examples=1, stateful_step_count=1)
"""

PASS = """
from hypothesis import settings
from wavetank.stateful import KubeMachine, requests_succeed

class Web(KubeMachine):
    manifests, start_converged, max_disturbances = "k8s/", True, 1
    faults, user_operations = {}, ["rollout_restart"]
    recovers = requests_succeed("web", within=900)

TestWeb = Web.TestCase
TestWeb.settings = settings(TestWeb.settings, max_examples=1, stateful_step_count=2)
"""


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Return all that pytest prints for a test file."""
    monkeypatch.delenv("WAVETANK_FULL_REPORTS")
    monkeypatch.setenv("CI", "1")  # where pytest's short summary is not cut
    monkeypatch.setattr("wavetank.plugin.progress.SLOW_SECONDS", float("inf"))
    (tmp_path / "k8s").mkdir()
    probe = "        livenessProbe: {tcpSocket: {port: 8080}}\n"
    (tmp_path / "k8s/web.yaml").write_text(FILES["k8s/web.yaml"] + probe)

    def run(source, *options):
        (tmp_path / "test_runbook.py").write_text(source)
        result = run_pytest_in_fork(tmp_path, "test_runbook.py", *options)
        return "\n".join((*result.errlines, *result.outlines))

    return run


@pytest.mark.costly
def test_the_first_failure_of_a_runbook_fits_one_screen(run, tmp_path):
    output = run(FILES["test_runbook.py"], "-q")
    assert len(output.splitlines()) <= 35
    assert output.count("Cause:") == output.count("wavetank replay traces/") == 1
    assert "Failed check:\n    test_runbook.py:10: tank.claim(writes_succeed(" in output
    assert str(tmp_path) not in output and not GLOSSARY.search(output)
    consoles = (each for each in BLOCKS if each.language == "console")
    transcripts = (pair for each in consoles for pair in commands(each))
    shown = next(text for command, text in transcripts if command == "pytest -q test_runbook.py")
    assert matches_transcript(shown, output)
    assert "..." not in shown.strip().splitlines()[1:-1]
    saved = json.loads(next(tmp_path.glob("traces/*.json")).read_text())
    assert "hosts.wait_until_booted(" in saved["evidence"][0]
    trigger = "triggered by: a user removes etcd member 3; host cp1 loses power"
    assert trigger in saved["explanation"][0]["lines"]
    without_code = read_trace(next(tmp_path.glob("traces/*.json")), to_view=True)
    assert "tank.claim(writes_succeed(" in evidence_with_claim(without_code)[0]


def test_json_keeps_the_released_words_of_a_margin(run, tmp_path):
    options = '\n    vary, durations = ["durations"], dict(startup=0, shutdown=0, creation=0)'
    output = run(PASS.replace(", within=900)", f"){options}"), "-q")
    command = "wavetank replay traces/*.json --with test_runbook.py"
    for text in (output, run_preloaded(command, tmp_path)[1]):
        assert "this run passes if" in text and not GLOSSARY.search(text)
    result = json.loads(run_preloaded(f"{command} --format=json", tmp_path)[1])
    sections = {each["title"]: "\n".join(each["lines"]) for each in result["explanation"]}
    assert sections["Margin"].startswith("this timeline passes if")


@pytest.mark.costly
@pytest.mark.parametrize("source", [PLAIN, CLAIM_OF_CLASS], ids=["instance", "class"])
def test_evidence_keeps_the_wait_and_a_replay_shows_the_claim(run, tmp_path, capsys, source):
    output = run(source, "-q", "-k", "fails")
    (path,) = tmp_path.glob("traces/*.json")
    assert read_trace(path).evidence[0].endswith(": cluster.run_for(60)")
    main(["replay", str(path)])
    for text in (output, capsys.readouterr().out):
        assert re.search(r"Failed check:\n +test_runbook.py:\d+: .*requests_succeed\(", text)


@pytest.mark.costly
def test_a_report_lists_the_objects_that_its_cause_does_not_name(run):
    source = PLAIN.replace('serving_pods("web")', 'serving_pods("web")[1:]')
    cause, _, read = run(source, "-q", "-k", "passes").partition("the invariant read:")
    assert "Cause:" in cause and "web-1-1 ran on node n1" in cause
    assert "Pod web-1-2: on n2" in read and "Pod web-1-1" not in read


@pytest.mark.costly
def test_a_loop_is_folded_and_a_report_without_a_cause_keeps_its_values(run):
    brief = run(LOOP, "-q")
    assert "more iterations, up to kubectl.add_node('new7')" in brief
    assert "assert 13 == 12" in brief and "Steps" in brief
    assert "kubectl.cordon('new4')" not in brief and len(brief.splitlines()) <= 45
    full = run(LOOP, "-v")
    assert all(each in full for each in ("cordon('new4')", "Configuration:", "view:   wavetank"))


@pytest.mark.costly
def test_the_message_of_an_assertion_is_printed_as_it_is(run):
    assert re.search(r"(?m)^ +wanted:\n +Ready\n(.*\n)?  Cause:", run(MESSAGE, "-q"))


@pytest.mark.costly
def test_a_pass_names_leaders_that_were_not_varied_and_each_gap_once(run):
    output = run(FIXED_LEADERS, "-q")
    assert re.search(r"assumed: .*cp1", output)
    assert re.search(r"not tried: (.*)", output)[1].count("faults") == 1


@pytest.mark.costly
def test_junit_properties_keep_the_full_text(run, tmp_path):
    output = run(PLAIN, "-q", "--junitxml=report.xml")
    assert "test_runbook.py:6: cluster.claim(" in output
    assert "during test_runbook.py:8: cluster.run_for(60)" in output
    assert "test_passes: in one run, its checks held under crash_node\n  not tried: " in output
    properties = ElementTree.parse(tmp_path / "report.xml").iter("property")
    values = {each.get("name"): each.get("value") for each in properties}
    assert values["wavetank plain test"].startswith("test_passes (kube): 1 run, ")
    assert f"wavetank replay {tmp_path.resolve()}/traces/" in values["wavetank trace"]


@pytest.mark.costly
def test_a_failure_is_shown_early_only_if_a_long_search_follows(run, monkeypatch):
    monkeypatch.setattr("wavetank.plugin.progress.SLOW_SECONDS", 0)
    monkeypatch.setattr("wavetank.engine.progress.SECONDS_BEFORE_PROGRESS", 0)
    assert run(PLAIN, "-q", "-k", "fails").count("Cause:") == 1
    assert run(PLAIN, "-q", "-k", "fails", "--tank-fix-seconds=600").count("Cause:") == 2


@pytest.mark.costly
def test_a_pass_names_its_claim_its_gaps_and_a_start_up_that_was_cut(run):
    output = run(PASS, "-q")
    headline, *lines = output.partition("= wavetank =")[2].splitlines()[1:-1]
    assert headline == "Web: recovers held without faults, with rollout_restart"
    assert len(lines) <= 4 and not GLOSSARY.search(output)
    assert lines[-2].startswith("  not tried: faults; pairs of faults or operations, except in ")
    assert "start-up 0 to 20 s" in lines[-1] and "start-up of web is cut" in lines[-1]


def test_a_probe_phase_is_explained(run):
    source = PLAIN.replace('("k8s/")', '("k8s/", durations={"startup": 5})')
    output = run(source, "-q", "-k", "passes")
    assert "probes timed as by a real kubelet" in output and "phase" not in output


@pytest.mark.costly
def test_a_hunt_needs_no_glossary(run, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    main(["hunt", "k8s/", "--start-converged", "--steps", "600", "--jobs", "1", "--seed", "1"])
    output = capsys.readouterr().out
    assert "systematic runs: " in output and not GLOSSARY.search(output)
