"""No output of pytest or of a command has active text from the input, or a Secret's value."""

import json
import shutil
import subprocess
import sys
from base64 import b64encode
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml

from tests.plugin.test_patch_file import APP
from tests.support.apart import run_in_fork, run_pytest_in_fork
from tests.support.hostile_text import HOSTILE, assert_inert
from tests.support.real_programs import require_program
from wavetank.cli import main

pytestmark = pytest.mark.slow

PLAIN = "MARKER-value"
ENCODED = b64encode(PLAIN.encode()).decode()
HOSTILE_NAME = "a\n+++ notes.txt\n@@ -1,0 +2 @@\n+b\n::warning::\x1b[2J\u202e##[error]"

SECRET = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\n"
APPLIED = json.dumps({"kind": "Secret", "stringData": {"a": PLAIN}})
VALID_SECRET = f"""\
data: {{a: {ENCODED}}}
stringData: {{b: {PLAIN}}}
apiVersion: v1
kind: Secret
metadata:
  name: db
  annotations: {{kubectl.kubernetes.io/last-applied-configuration: '{APPLIED}'}}
"""

NODE = """\
apiVersion: v1
kind: Node
metadata: {name: n1}
status: {allocatable: {cpu: "2", memory: 4Gi, pods: "110"}}
"""

TESTS = """
import warnings
from pathlib import Path

import pytest

from wavetank.stateful import KubeMachine, requests_succeed

TEXT = Path("hostile.txt").read_bytes().decode()

def test_fix(tank_simulation):
    cluster = tank_simulation("app.yaml", durations={"endpoints": 2}, check_model=False)
    cluster.claim(requests_succeed("web"))
    cluster.kubectl.set_image("web", "web:v2")
    cluster.run_for(5)

@pytest.mark.parametrize("path", sorted(map(str, Path("bad").iterdir())))
def test_start(tank_simulation, path):
    tank_simulation(path)

class Web(KubeMachine):
    manifests, start_converged = "bad/image.yaml", True

TestWeb = Web.TestCase

def test_assertion(tank_simulation):
    cluster = tank_simulation("app.yaml", fix_seconds=0)
    cluster.kubectl.set_image("web", TEXT.strip())
    cluster.run_for(2)
    print(TEXT)
    assert not cluster.state.pods_of("web"), TEXT

def test_chain():
    try:
        raise ExceptionGroup(TEXT, [ValueError(TEXT)])
    except ExceptionGroup as error:
        raise KeyError(TEXT) from error

def test_message():
    pytest.fail(TEXT, pytrace=False)

def test_skip():
    pytest.skip(TEXT)

def test_xfail():
    pytest.xfail(TEXT)

def test_warning():
    warnings.warn(TEXT)
"""


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.setenv("CI", "true")  # pytest's short summary then has whole messages
    service, web = yaml.safe_load_all(APP)
    container = web["spec"]["template"]["spec"]["containers"][0]
    container["env"] = [{"name": "NOTE", "value": HOSTILE}]
    web["metadata"]["annotations"] = {"note": HOSTILE}
    (tmp_path / "app.yaml").write_text(f"{yaml.safe_dump_all([service, web])}---\n{VALID_SECRET}")
    container["image"] = HOSTILE
    (tmp_path / "bad").mkdir()
    for name in ("image.yaml", f"{HOSTILE_NAME}.yaml"):
        text = f"{yaml.safe_dump_all([service, web])}---\n{VALID_SECRET}"
        (tmp_path / "bad" / name).write_text(text)
    (tmp_path / "bad/syntax.yaml").write_text(f"{VALID_SECRET}a: [\n")
    (tmp_path / "hostile.txt").write_bytes(HOSTILE.encode())
    (tmp_path / "test_app.py").write_text(TESTS)
    (tmp_path / "elsewhere").mkdir()
    return tmp_path


def assert_no_secret(text):
    assert not any(each in text for each in ("MARKER", ENCODED[:8], "7355608")), text


def assert_safe(text, project):
    assert_no_secret(text)
    assert_inert(text, project / "elsewhere")


def assert_safe_xml(text, project):
    assert_safe(text, project)
    parts = ((each.text or "", *each.attrib.values()) for each in ElementTree.XML(text).iter())
    assert_safe("\n".join(each for part in parts for each in part), project)


def run_command(project, *arguments, codes=(0, 1, 3)):
    done = run_in_fork(lambda: main(arguments), project)
    assert done.returncode in codes and (done.stdout or done.stderr), done.stderr
    assert_safe(done.stdout + done.stderr, project)
    return done.stdout


@pytest.mark.parametrize("options", [("-q",), ("-vv", "--showlocals", "--tb=long")])
def test_the_outputs_of_pytest_are_safe(project, options):
    (project / "test_import.py").write_text(f"import wavetank.model\nraise OSError({HOSTILE!r})")
    (project / "traces").mkdir()
    (project / f"traces/{HOSTILE_NAME}.json").write_text('{"format": "wavetank trace"}')
    common = "-rA", "--continue-on-collection-errors", "--tank-fix-seconds=3600"
    result = run_pytest_in_fork(project, *options, *common, "--junitxml=junit.xml")
    result.assert_outcomes(failed=9, passed=1, skipped=1, xfailed=1, errors=1)
    assert_safe(f"{result.stdout}\n{result.stderr}", project)
    assert_safe_xml((project / "junit.xml").read_text(), project)
    assert_safe((project / "traces/fixes.patch").read_text(), project)
    for each in (project / "traces").iterdir():
        assert_no_secret(each.read_text())


def test_the_outputs_about_a_trace_are_safe(project):
    run_pytest_in_fork(project, "-k", "test_assertion or test_fix", "--tank-fix-seconds=3600")
    (fixed,) = map(str, project.glob("traces/*test_fix*"))
    assert "\n+++ ./app.yaml\n@@ -" in run_command(project, "replay", fixed)
    (trace,) = project.glob("traces/*test_assertion*")
    path = str(shutil.copy(trace, project / f"{HOSTILE_NAME}.json"))
    run_command(project, "replay", path, "-v")
    run_command(project, "replay", path, f"{path}.absent", codes=[2])
    json.loads(run_command(project, "replay", path, "--format=json"))
    run_command(project, "show", path, "--get=pods")
    run_command(project, "show", path, "--get=events")
    for form in ("mermaid", "itf"):
        run_command(project, "show", path, f"--format={form}", "-o", "-")
    run_command(project, "show", path, f"--format={HOSTILE}", codes=[2])
    page = run_in_fork(lambda: main(["show", path, "-o", "-"]), project).stdout
    assert "\n::placeholder {" in page and "##[" not in page
    assert_no_secret(page)


@pytest.mark.parametrize("form", ["text", "json", "sarif", "junit", "markdown"])
def test_the_output_of_check_is_safe(project, form):
    path = f"bad/{HOSTILE_NAME}.yaml"
    output = run_command(project, "check", path, "--steps=1", "--jobs=1", f"--format={form}")
    assert "notes.txt" in output
    if form == "junit":
        assert_safe_xml(output, project)
    elif form == "json":
        assert json.dumps(path) in json.dumps(json.loads(output))


@pytest.mark.parametrize("form", ["text", "json"])
@pytest.mark.parametrize("command", ["hunt --steps=50 --jobs=1", "whatif drain n1", "feasible"])
def test_the_output_of_other_commands_is_safe(project, command, form):
    (project / "node.yaml").write_text(NODE)
    run_command(
        project, *command.split(), f"bad/{HOSTILE_NAME}.yaml", "node.yaml", f"--format={form}"
    )


INVALID_SECRETS = [
    f"data: {{a: {PLAIN}}}",
    f"data: {{a: [{PLAIN}]}}",
    f"data: {{a: {{{PLAIN}}}}}",
    f"data: {ENCODED}",
    f"data: [{ENCODED}]",
    f"data: {{a:{ENCODED}}}",
    f"stringData: {PLAIN}",
    f"stringData: {{a={PLAIN}}}",
    f"stringData:\n  a={PLAIN}",
    f"stringData: {{a: !{PLAIN} }}",
    f"stringData: {{a: !!int {PLAIN}}}",
    f"stringData: {{a: !!binary {PLAIN}}}",
    f"stringData: {{a: *{PLAIN}}}",
    f"stringData: {{a: @{PLAIN}}}",
    f"stringData: {{a: '{PLAIN}}}",
    "stringData: {a: 7355608}",
    "stringData: {a: 7355608.5}",
    f"stringdata: {{a: {PLAIN}}}",
    f"stringData: {{a: {PLAIN}, a: {PLAIN}2}}",
    f"stringData: {{'a b': {PLAIN}}}",
    f"type: kubernetes.io/dockerconfigjson\nstringData: {{.dockerconfigjson: {PLAIN}}}",
]


@pytest.mark.parametrize("fields", INVALID_SECRETS)
def test_an_error_in_a_secret_does_not_quote_its_value(project, fields):
    (project / "secret.yaml").write_text(f"{SECRET}{fields}\n")
    run_command(project, "check", "secret.yaml", "--steps=1", "--jobs=1", codes=range(4))


def test_a_chart_is_fixed_without_the_values_of_its_secrets(project, monkeypatch):
    monkeypatch.setenv("PATH", str(Path(require_program("helm")).parent), prepend=":")
    chart = project / "chart"
    (chart / "templates").mkdir(parents=True)
    (chart / "Chart.yaml").write_text("apiVersion: v2\nname: web\nversion: 1.0.0\n")
    (chart / "values.yaml").write_text(f"password: {PLAIN}\n")
    data = "data:\n  a: {{ .Values.password | b64enc }}\n"
    (chart / "templates/app.yaml").write_text(f"{APP}---\n{SECRET}{data}")
    (project / "test_app.py").write_text(TESTS.replace("app.yaml", "chart"))
    result = run_pytest_in_fork(project, "-k", "test_fix", "--tank-fix-seconds=3600")
    assert "render this:" in str(result.stdout) and "it has no diff" in str(result.stdout)
    assert_safe(f"{result.stdout}\n{result.stderr}", project)
    (trace,) = (project / "traces").iterdir()
    assert_no_secret(trace.read_text())


def test_a_project_without_wavetank_keeps_its_reports(tmp_path):
    (tmp_path / "test_a.py").write_text("def test_a():\n    raise OSError('##' + '[a]')")
    command = [sys.executable, "-m", "pytest"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "OSError: ##[a]" in done.stdout


PARAMETRIZED = """
import pytest
import wavetank.model

@pytest.mark.parametrize("value", ["30d", "::1"])
def test_a(value, record_property):
    record_property("value", value)
"""


def test_ordinary_ids_and_properties_are_not_escaped(tmp_path):
    (tmp_path / "test_a.py").write_text(PARAMETRIZED)
    result = run_pytest_in_fork(tmp_path, "-v", "--junitxml=junit.xml")
    result.assert_outcomes(passed=2)
    assert "test_a[30d]" in str(result.stdout) and "test_a[::1]" in str(result.stdout)
    assert 'value="30d"' in (tmp_path / "junit.xml").read_text()
