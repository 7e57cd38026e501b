"""Every output shows the same explanation, before the steps."""

import json
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml

from tests.report.explanation.scenarios import workload
from tests.support.apart import run_in_fork, run_pytest_in_fork
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.core.runs.step_failures import NO_STEP_RAISES
from wavetank.core.traces.trace import Trace, with_section
from wavetank.core.traces.trace_file import dump_trace, load_trace, read_trace
from wavetank.model.cluster.config import KubeConfig
from wavetank.report.page_data import build_page_data
from wavetank.report.terminal import format_explanation
from wavetank.stateful.traces.machine_traces import add_section

CAUSE = "strategy Recreate stops all old pods before it starts new ones (app.yaml:11)"

MACHINE = """
from hypothesis.stateful import invariant, rule
from wavetank.stateful import KubeMachine

class Shop(KubeMachine):
    manifests = "app.yaml"
    start_converged = True
    faults, user_operations, vary = {}, [], ()

    @rule()
    def release(self):
        self.kubectl.set_image("web", "web:v2")

    @invariant()
    def web_serves(self):
        assert self.state.serving_pods("web")

TestShop = Shop.TestCase
"""

PLAIN_TEST = """
def test_release(tank_simulation):
    cluster = tank_simulation("app.yaml")
    cluster.kubectl.set_image("web", "web:v2")
    try:
        assert not cluster.run_until(
            lambda state: not state.serving_pods("web"), within=60
        )
    finally:
        print("done")
"""

INVARIANT = """
from wavetank import always

@always("kube")
def web_keeps_serving(state):
    pods = state.pods_of("web")
    if pods and all(p.metadata.deletion_timestamp is not None for p in pods):
        if not state.serving_pods("web"):
            yield "web is down"
"""

EMPTY = Trace("kube", KubeConfig(), (), NO_STEP_RAISES.name, (), verdict="held")


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("app.yaml").write_text(yaml.safe_dump(workload("web", 1, strategy={"type": "Recreate"})))
    return tmp_path


@pytest.mark.costly
@pytest.mark.parametrize("source", [MACHINE, PLAIN_TEST], ids=["machine", "plain"])
def test_pytest_junit_replay_and_page_agree(project, capsys, source):
    Path("test_web.py").write_text(source)
    output = run_pytest_in_fork(project, "-q", "--junitxml=junit.xml").stdout.str()
    (path,) = Path("traces").glob("*.json")
    (section,) = json.loads(path.read_text())["explanation"]
    assert section["title"] == "Cause" and CAUSE in section["lines"][1]
    first_lines = "\n".join(output.partition("___\n")[2].splitlines()[:10])
    junit = ElementTree.parse("junit.xml").find(".//failure").text
    for line in section["lines"]:
        assert line in first_lines and line in junit
    if source is PLAIN_TEST:  # the machine's replay would load its class into this process
        capsys.readouterr()
        main(["replay", str(path)])
        check, _, rest = capsys.readouterr().out.partition("\nCause:\n")
        assert check.startswith("Failed check:\n") and rest.startswith(f"  {section['lines'][0]}\n")
        assert build_page_data(read_trace(path))["explanation"] == [["Cause", *section["lines"]]]


@pytest.mark.costly
def test_check_reports_the_cause_of_a_users_invariant(project):
    Path("checks.py").write_text(INVARIANT)
    options = ["--with=checks.py", "--format=junit", "--summary=summary.md", "--steps=3000"]
    done = run_in_fork(lambda: main(["check", "app.yaml", "--no-questions", *options]), project)
    (path,) = Path("traces").glob("*web_keeps_serving*.json")
    (section,) = json.loads(path.read_text())["explanation"]
    for line in section["lines"]:
        assert line in done.stdout and line in Path("summary.md").read_text().replace("`", "")


@pytest.mark.costly
def test_hunt_prints_and_saves_the_cause(project):
    Path("checks.py").write_text(INVARIANT)
    options = ["--with=checks.py", "--invariant=web_keeps_serving", "--steps=3000", "--jobs=1"]
    done = run_in_fork(lambda: main(["hunt", "app.yaml", *options]), project)
    (path,) = Path("traces").glob("*.json")
    (section,) = json.loads(path.read_text())["explanation"]
    assert "\n    ".join(("  Cause:", *section["lines"])) in done.stdout


def test_sections_are_appended_replaced_and_stay_text():
    error = AssertionError()
    error.add_note("the steps")
    error.wavetank_trace = with_section(EMPTY, "Cause", ["old"])
    add_section(error, "Tried fix", ["- a\n::error::\x1b"])
    add_section(error, "Cause", ["new"])
    add_section(error, "Margin", [])
    expected = ["Cause:", "  new", "Tried fix:", "  - a", "  \\x3a:error::\\x1b"]
    assert format_explanation(error.wavetank_trace) == expected
    assert error.__notes__ == ["\n".join(expected), "the steps"]
    assert load_trace(dump_trace(error.wavetank_trace), "t.json") == error.wavetank_trace


@pytest.mark.parametrize("section", ["text", {"title": "a"}, {"title": "a", "lines": ["\x1b"]}])
def test_malformed_explanation_is_bad_input(section):
    text = json.dumps(json.loads(dump_trace(EMPTY)) | {"explanation": [section]})
    with pytest.raises(BadInput, match=r"t.json: \$.explanation\[0\]"):
        load_trace(text, "t.json")
