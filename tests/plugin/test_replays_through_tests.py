"""A trace replays through its test, with that test's fixtures and parameters."""

import json
import shlex
import shutil

import pytest

from tests.support.apart import run_in_fork, run_pytest_in_fork
from tests.support.fork_server import PRELOAD_FILTER

pytestmark = pytest.mark.slow

CONFTEST = """
import pytest
from pathlib import Path

@pytest.fixture
def is_repaired():
    return (Path(__file__).parents[1] / "repaired").exists()
"""

FUNCTIONS = """
import pytest
from wavetank.stateful import EtcdMachine

pytestmark = pytest.mark.tank(machine=EtcdMachine)

@pytest.mark.parametrize("value", (each for each in ["good", "it's a::b [$x]"]))
def test_value(tank, is_repaired, value):
    etcd = tank.etcd_client()
    etcd.put("key", value)
    assert is_repaired or value == "good"

class TestClaims:
    @pytest.fixture(autouse=True)
    def prepare(self, is_repaired):
        self.is_repaired = is_repaired

    def test_claim(self, tank):
        written = []

        def self_control(state):
            return self.is_repaired or not written

        tank.claim(self_control)
        written.append(tank.etcd_client().put("key", "value"))
        tank.etcd_client().get("key")
"""

OTHERS = """
import pytest
from wavetank.stateful import EtcdMachine, procedure

class Store(EtcdMachine):
    start_converged = True
    faults = {}
    built_in_rules = False
    is_broken = False

    @procedure
    def write(self):
        self.etcd_client().put("key", "value")
        assert not self.is_broken

class TestStore(Store.TestCase):
    @pytest.fixture(autouse=True)
    def prepare(self, is_repaired):
        self.is_repaired = is_repaired

    def setUp(self):
        Store.is_broken = not self.is_repaired
        self.addCleanup(setattr, Store, "is_broken", False)

def test_plain(tank_simulation, is_repaired):
    tank_simulation(machine=EtcdMachine).etcd_client().put("key", "value")
    assert is_repaired
"""

UNRELATED = """
from pathlib import Path

(Path(__file__).parent / "imported").touch()

def test_unrelated():
    (Path(__file__).parent / "ran").touch()
"""

FILES = {
    "pytest.ini": "[pytest]\ntank_fix_seconds = 0\ntank_jobs = 1\n",
    "verify/conftest.py": CONFTEST,
    "verify/test_functions.py": FUNCTIONS,
    "verify/test_others.py": OTHERS,
}

FILE_OF_CHECK = {
    "test_value": "verify/test_functions.py",
    "self_control": "verify/test_functions.py",
    "write": "verify/test_others.py",
    "test_plain": "verify/test_others.py",
}


def write(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def replace(path, old, new):
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


def trace_of(project, check):
    (path,) = project.glob(f"traces/*-{check}-*.json")
    return str(path.relative_to(project))


def edit_record(project, check, **fields):
    path = project / trace_of(project, check)
    saved = json.loads(path.read_text())
    saved["machine"] |= fields
    path.write_text(json.dumps(saved))


def contents_of_traces(project):
    return {each.name: each.read_text() for each in project.glob("traces/*")}


@pytest.fixture(scope="module")
def failed(tmp_path_factory):
    root = tmp_path_factory.mktemp("replays")
    write(root, FILES)
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("WAVETANK_FULL_REPORTS")
        result = run_pytest_in_fork(root)
    result.assert_outcomes(failed=4, passed=1)
    return root, result


@pytest.fixture
def project(failed, tmp_path):
    """It has a trace of each check in ``FILE_OF_CHECK``."""
    ignored = shutil.ignore_patterns("__pycache__", ".hypothesis")
    shutil.copytree(failed[0], tmp_path, dirs_exist_ok=True, ignore=ignored)
    return tmp_path


# pytest.


@pytest.mark.costly
def test_traces_fail_until_the_repair_and_save_nothing(project):
    saved = contents_of_traces(project)
    result = run_pytest_in_fork(project, "traces")
    result.assert_outcomes(failed=4)
    for check in FILE_OF_CHECK:
        result.stdout.fnmatch_lines([f"FAILED {trace_of(project, check)}::{check}_holds_now*"])
    assert sum(each.endswith(": still violated") for each in result.stdout.lines) >= 3
    result.stdout.fnmatch_lines(["test_plain fails in *"])
    result.stdout.no_fnmatch_line("saved traces/*")
    assert contents_of_traces(project) == saved
    (project / "repaired").touch()
    run_pytest_in_fork(project, "traces").assert_outcomes(passed=4)


@pytest.mark.costly
@pytest.mark.parametrize(
    ("arguments", "passed"),
    [((), 9), (("-n", "2"), 9), (("verify/test_functions.py::TestClaims", "traces"), 5)],
)
def test_traces_run_beside_their_tests(project, arguments, passed):
    (project / "repaired").touch()
    run_pytest_in_fork(project, *arguments).assert_outcomes(passed=passed)


@pytest.mark.costly
def test_a_trace_shows_the_assertion_that_fails_now(project):
    saved = 'assert is_repaired or value == "good"'
    replace(project / "verify/test_functions.py", saved, "assert len(value) < 5")
    result = run_pytest_in_fork(project, trace_of(project, "test_value"))
    result.assert_outcomes(failed=1)
    assert "assert len(value) < 5" in result.stdout.str()
    assert saved not in result.stdout.str()


@pytest.mark.costly
def test_a_trace_is_selected_by_its_own_name(project):
    result = run_pytest_in_fork(project, "-k", "self_control_holds_now")
    result.assert_outcomes(failed=1, deselected=8)


@pytest.mark.costly
def test_last_failed_finds_a_test_that_has_not_failed(project):
    def run(*options):
        return run_in_fork(lambda: pytest.main(["-W", PRELOAD_FILTER, *options]), project).stdout

    assert "2 failed" in run(
        trace_of(project, "test_value"), "verify/test_functions.py::TestClaims"
    )
    assert "2 failed" in (output := run("--last-failed"))
    assert "test_value: still violated" in output


@pytest.mark.costly
def test_a_trace_alone_loads_only_the_file_of_its_test(project):
    write(project, {"api/test_unrelated.py": UNRELATED})
    run_pytest_in_fork(project, trace_of(project, "test_value")).assert_outcomes(failed=1)
    assert not (project / "api/imported").exists()


@pytest.mark.costly
def test_the_marks_of_a_test_and_of_its_conftest_apply(project):
    hook = """
def pytest_collection_modifyitems(items):
    for each in items:
        if each.name == "test_plain":
            each.add_marker(pytest.mark.skip)
"""
    write(project, {"verify/conftest.py": CONFTEST + hook})
    marked = "@pytest.mark.xfail(strict=True)\ndef test_value"
    replace(project / "verify/test_functions.py", "def test_value", marked)
    run_pytest_in_fork(project, "traces").assert_outcomes(failed=2, skipped=1, xfailed=1)
    (project / "repaired").touch()
    run_pytest_in_fork(project, "traces").assert_outcomes(passed=2, skipped=1, xpassed=1)


@pytest.mark.costly
def test_the_trace_of_a_skipped_module_is_skipped(project):
    write(project, {"verify/test_functions.py": "import pytest\npytest.importorskip('missing')"})
    run_pytest_in_fork(project, trace_of(project, "test_value")).assert_outcomes(skipped=1)


@pytest.mark.costly
def test_a_moved_file_is_followed(project, wavetank):
    (project / "verify").rename(project / "moved")
    (project / "moved/test_functions.py").rename(project / "moved/test_new.py")
    (project / "moved/test_others.py").rename(project / "moved/test_more.py")
    (project / "repaired").touch()
    run_pytest_in_fork(project, "traces").assert_outcomes(passed=4)
    done = wavetank("replay", trace_of(project, "test_value"), "--with", "moved/test_new.py")
    assert done.returncode == 0, done


@pytest.mark.costly
def test_a_renamed_function_fails_and_lists_the_candidates(project, wavetank):
    trace = trace_of(project, "self_control")
    write(project, {"verify/test_same_name.py": FUNCTIONS})
    replace(project / "verify/test_functions.py", "def test_claim", "def test_renamed")
    renamed = "verify/test_functions.py::TestClaims::test_renamed"
    result = run_pytest_in_fork(project, trace)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines([f"*set machine.saved_by in the trace to one of: *{renamed}*"])
    done = wavetank("replay", trace, "--with", "verify/test_functions.py")
    assert done.returncode == 2
    assert f"one of: {renamed}, " in done.stderr
    edit_record(project, "self_control", saved_by=renamed)
    run_pytest_in_fork(project, trace).stdout.fnmatch_lines(["self_control: still violated"])


@pytest.mark.costly
def test_a_claim_that_is_no_longer_made_fails(project, wavetank):
    trace = trace_of(project, "self_control")
    replace(project / "verify/test_functions.py", "tank.claim(self_control)", "pass")
    message = "TestClaims::test_claim does not make the claim self_control any more"
    result = run_pytest_in_fork(project, trace)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines([f"{message}*"])
    done = wavetank("replay", trace, "--with", "verify/test_functions.py")
    assert done.returncode == 2
    assert message in done.stderr


SERVICES = """
import pytest
from wavetank.stateful import requests_succeed

@pytest.mark.tank("app.yaml", vary=())
def test_scale(tank):
    tank.claim(requests_succeed("web", within=1))
    tank.claim(requests_succeed("api", within=1))
    tank.kubectl.scale("web", 0)
    tank.run_for(5)
"""

WORKLOAD = """
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME}
spec:
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec: {containers: [{name: app, image: "app:1"}]}
---
apiVersion: v1
kind: Service
metadata: {name: NAME}
spec: {selector: {app: NAME}, ports: [{port: 80}]}
"""


@pytest.mark.costly
def test_the_claim_about_another_service_does_not_stand_in(tmp_path):
    manifests = "".join(WORKLOAD.replace("NAME", each) for each in ("web", "api"))
    files = {"pytest.ini": FILES["pytest.ini"], "app.yaml": manifests, "test_scale.py": SERVICES}
    write(tmp_path, files)
    run_pytest_in_fork(tmp_path).assert_outcomes(failed=1)
    replace(tmp_path / "test_scale.py", 'tank.claim(requests_succeed("web", within=1))', "pass")
    result = run_pytest_in_fork(tmp_path, "traces")
    result.stdout.fnmatch_lines(["test_scale does not make the claim requests_succeed any more*"])


@pytest.mark.costly
@pytest.mark.parametrize("folder", ["api", "build", "../outside"])
def test_a_trace_selects_no_other_code(failed, tmp_path, wavetank, folder):
    """pytest does not enter ``build``."""
    project = shutil.copytree(failed[0], tmp_path / "project")
    write(project, {f"{folder}/test_unrelated.py": UNRELATED})
    nodeid = f"{folder}/test_unrelated.py::test_unrelated"
    edit_record(project, "test_value", saved_by=nodeid)
    edit_record(project, "test_plain", test=nodeid)
    traces = trace_of(project, "test_value"), trace_of(project, "test_plain")
    done = wavetank("replay", *traces, "--with", "verify/test_others.py", folder=project)
    assert "2 traces: 2 unreadable" in done.stdout
    assert not (project / folder / "imported").exists()
    result = run_pytest_in_fork(project, *traces)
    result.assert_outcomes(failed=2)
    result.stdout.fnmatch_lines(["*the project has no such test that takes tank;*"])
    assert (project / folder / "imported").exists() == (folder == "api")
    assert not (project / folder / "ran").exists()


RACE = """
import pytest
from wavetank.stateful import EtcdMachine

DELAY = 0

@pytest.mark.tank(machine=EtcdMachine)
def test_race(tank):
    def add_one(etcd, delay):
        tank.run_for(delay)
        etcd.put("n", etcd.get("n").kvs[0].value + "+")

    first = tank.etcd_client()
    second = tank.etcd_client()
    first.put("n", "=")
    tank.concurrently(lambda: add_one(first, 0), lambda: add_one(second, DELAY))
    assert first.get("n").kvs[0].value == "=++"
"""


@pytest.mark.costly
def test_a_change_that_only_moves_the_failure_is_no_repair(tmp_path):
    write(tmp_path, {"pytest.ini": FILES["pytest.ini"], "test_race.py": RACE})
    run_pytest_in_fork(tmp_path).assert_outcomes(failed=1)
    replace(tmp_path / "test_race.py", "DELAY = 0", "DELAY = 1  # the clients no longer overlap")
    result = run_pytest_in_fork(tmp_path, "traces")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["the saved steps hold, but test_race fails with another inj*"])


# The commands.


@pytest.mark.costly
@pytest.mark.parametrize("check", FILE_OF_CHECK)
def test_the_printed_command_fails_until_the_repair(failed, project, wavetank, check):
    trace = trace_of(project, check)
    command = next(e for e in failed[1].stdout.lines if e.startswith("  Replay:") and trace in e)
    arguments = shlex.split(command)[2:]
    assert arguments == ["replay", trace, "--with", FILE_OF_CHECK[check]]
    saved = contents_of_traces(project)
    done = wavetank(*arguments)
    assert (done.returncode, done.stderr) == (1, "")
    assert f"{trace}: still violated" in done.stdout
    assert "test session starts" not in done.stdout
    assert contents_of_traces(project) == saved
    (project / "repaired").touch()
    assert wavetank(*arguments).returncode == 0


@pytest.mark.costly
@pytest.mark.parametrize("check", FILE_OF_CHECK)
def test_a_trace_opens_without_its_test(project, wavetank, check):
    trace = trace_of(project, check)
    shutil.rmtree(project / "verify")
    done = wavetank("replay", trace)
    assert done.returncode == 3
    assert "steps replayed, assertion not checked" in done.stdout
    assert f"add --with {FILE_OF_CHECK[check]}" in done.stdout
    assert wavetank("show", trace).returncode == 0
    assert wavetank("shrink", trace).returncode == 2


@pytest.mark.costly
@pytest.mark.parametrize("check", FILE_OF_CHECK)
def test_shrink_goes_through_the_test(project, wavetank, check):
    arguments = "shrink", trace_of(project, check), "--with", FILE_OF_CHECK[check]
    done = wavetank(*arguments)
    assert done.returncode == 1
    assert done.stdout.endswith("already minimal\n")
    (project / "repaired").touch()
    done = wavetank(*arguments)
    assert done.returncode == 2
    assert "no longer fails" in done.stderr


@pytest.mark.costly
def test_a_shrunk_trace_replays_through_the_test_too(project, wavetank):
    """The function now fails before its request, so its trace gets shorter."""
    longer = trace_of(project, "test_value")
    replace(project / "verify/test_functions.py", 'etcd.put("key", value)', "pass")
    done = wavetank("shrink", longer, "--with", "verify/test_functions.py")
    assert " -> " in done.stdout.splitlines()[-1]
    (project / longer).unlink()
    result = run_pytest_in_fork(project, trace_of(project, "test_value"))
    result.stdout.fnmatch_lines(["test_value: still violated"])


EXTENSION = """
from wavetank import always

@always("etcd")
def is_loaded_once(state):
    assert state is not None
"""


@pytest.mark.costly
def test_several_traces_ignore_the_options_that_select_or_repeat_tests(project, wavetank):
    options = "-n 2 -x --lf -k nothing -m nothing --junitxml=junit.xml --import-mode=importlib api"
    strict = "filterwarnings = error::pytest.PytestAssertRewriteWarning"
    settings = f"{FILES['pytest.ini']}addopts = {options}\n{strict}\n"
    hook = "raise SystemExit"
    write(project, {"pytest.ini": settings, "api/conftest.py": hook, "extension.py": EXTENSION})
    traces = [trace_of(project, each) for each in FILE_OF_CHECK]
    files = ("extension.py", "verify/test_functions.py", "verify/test_others.py")
    done = wavetank("replay", *traces, *(f"--with={each}" for each in files))
    assert done.stdout.endswith("4 traces: 4 violated\n"), done
    assert not (project / "junit.xml").exists()
    assert not (project / ".pytest_cache").exists()


@pytest.mark.costly
@pytest.mark.parametrize(
    ("file", "old", "new", "code", "message"),
    [
        ("conftest.py", "return (", "return 1 / 0 or (", 2, "ends with ZeroDivisionError"),
        ("conftest.py", "def is_repaired", "def other", 2, "is_repaired cannot be found"),
        ("conftest.py", "import pytest", "import missing", 2, "pytest cannot load"),
        ("test_functions.py", "import pytest", "import missing", 2, "No module named 'missing'"),
        ("test_functions.py", "def test_v", "@pytest.mark.skip\ndef test_v", 3, "is skipped"),
    ],
)
def test_a_test_that_cannot_run_is_no_pass(project, wavetank, file, old, new, code, message):
    replace(project / "verify" / file, old, new)
    done = wavetank("replay", trace_of(project, "test_value"), "--with", "verify/test_functions.py")
    assert done.returncode == code
    assert message in done.stdout + done.stderr


@pytest.mark.costly
def test_an_internal_error_in_the_test_is_reported_as_one(project, wavetank):
    bug = "from wavetank.stateful.clients import etcd_client\netcd_client.is_serializable = None\n"
    write(project, {"verify/conftest.py": CONFTEST + bug})
    trace = trace_of(project, "self_control")
    (project / "repaired").touch()
    done = wavetank("replay", trace, "--with", "verify/test_functions.py")
    assert done.returncode == 70
    assert "a bug in wavetank" in done.stderr
