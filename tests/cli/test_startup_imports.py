"""What a command loads before it begins: its start is felt each time, so only what it needs."""

import os
import subprocess
import sys

import pytest

from tests.support.paths import ROOT
from wavetank.selftest.add_ons import CHECK, add_on_of

LISTED = """
import sys
from wavetank.cli import main
try:
    main(sys.argv[1:])
finally:
    print(*sys.modules, file=sys.stderr)
"""

MODEL = {"attrs", "wavetank.model", "wavetank.invariants"}
SELDOM = {
    "hypothesis",
    "pytest",
    "rich",
    "yaml",
    "z3",
    "wavetank.search.walks",
    "wavetank.manifests",
}
OF_FULL = {
    "wavetank.model.assembled.full",
    "wavetank.model.raft.node",
    "wavetank.model.etcd.cluster",
}


@pytest.mark.costly
@pytest.mark.parametrize(
    ("command", "spared"),
    [
        ("--help", MODEL | SELDOM),
        ("linearizable --help", SELDOM | {"wavetank.model.api.pod"}),
        ("serve -- true", SELDOM | OF_FULL),
    ],
)
def test_command_imports_only_the_modules_it_needs(command: str, spared: set[str]) -> None:
    done = subprocess.run(
        [sys.executable, "-c", LISTED, *command.split()],
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
    )
    loaded = set(done.stderr.splitlines()[-1].split())
    assert "wavetank.cli" in loaded
    assert not loaded & spared


MANIFEST = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "shop:v1"}]}
"""

MACHINE = """\
import atexit, sys

from hypothesis import settings
from hypothesis.stateful import invariant

from wavetank.stateful import KubeMachine

atexit.register(lambda: print(*sys.modules, file=sys.__stderr__))


class Web(KubeMachine):
    manifests = "web.yaml"
    start_converged = True
    faults = {{"crash_node": 1}}
    user_operations = []

    @invariant()
    def claim(self):
        assert {claim}


TestWeb = Web.TestCase
TestWeb.settings = settings(TestWeb.settings, max_examples=2)
"""

CLAIM = """\
from wavetank import always


@always("kube")
def no_pod_exists(cluster):
    assert not cluster.objects("Pod")
"""


@pytest.fixture
def project(tmp_path):
    (tmp_path / "web.yaml").write_text(MANIFEST)
    return tmp_path


def own_modules(project, *arguments, code):
    """Run Python, and return the modules of wavetank that it lists last on standard error."""
    done = subprocess.run(
        [sys.executable, *arguments],
        cwd=project,
        env={**os.environ, "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
    )
    assert done.returncode == code, done.stdout + done.stderr
    return {each for each in done.stderr.splitlines()[-1].split() if each.startswith("wavetank.")}


def run_command(project, command, code):
    script = LISTED.replace("main(sys.argv[1:])", "sys.exit(main(sys.argv[1:]))")
    return own_modules(project, "-c", script, *command.split(), code=code)


def run_machine(project, claim, code):
    (project / "test_web.py").write_text(MACHINE.format(claim=claim))
    options = ["-p", "wavetank.plugin.plugin", "--tank-fix-seconds", "0"]
    return own_modules(project, "-m", "pytest", *options, code=code)


def assert_spares_model_tests(loaded):
    """Assert that no add-on and few guarantees are loaded."""
    assert {each for each in loaded if add_on_of(each)} <= {"wavetank.invariants.reference"}
    assert sum(each.startswith("wavetank.invariants.kube.") for each in loaded) <= 20


@pytest.mark.costly
def test_a_passing_test_of_an_application_imports_no_add_on(project):
    loaded = run_machine(project, 'self.state.objects("Deployment")', 0)
    others = {each for each in loaded if add_on_of(each)}
    assert all(each.startswith("wavetank.invariants.reference") for each in others)


@pytest.mark.costly
def test_the_replay_of_a_machine_imports_no_add_on(project):
    run_machine(project, 'self.state.serving_pods("web")', 1)
    (trace,) = project.glob("traces/*.json")
    loaded = run_command(project, f"replay traces/{trace.name} --with test_web.py", 1)
    assert_spares_model_tests(loaded)
    assert not loaded & {"wavetank.stateful.runner", "wavetank.manifests.repository.discovery"}


@pytest.mark.costly
def test_the_replay_of_a_custom_invariant_imports_no_add_on(project):
    (project / "claim.py").write_text(CLAIM)
    run_command(project, "hunt web.yaml --with claim.py --steps 2000", 1)
    (trace,) = project.glob("traces/*.json")
    loaded = run_command(project, f"replay traces/{trace.name} --with claim.py", 1)
    assert_spares_model_tests(loaded)


@pytest.mark.costly
def test_check_imports_no_other_add_on_than_the_reference_checks_that_it_runs(project):
    loaded = run_command(project, "check web.yaml --no-save", 0)
    others = {each for each in loaded if add_on_of(each) not in (None, CHECK)}
    assert all(each.startswith("wavetank.invariants.reference") for each in others)
