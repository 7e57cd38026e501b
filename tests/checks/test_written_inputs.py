"""The test that ``check`` writes reads the same input, and warns of nothing that it ignored."""

import errno
import runpy
from pathlib import Path

import pytest

from tests.checks.small_inputs import as_text, container, service, workload
from tests.checks.written_tests import on_written_machine
from tests.manifests.repository.layouts import write
from tests.plugin.test_patch_file import APP
from tests.support.apart import run_pytest_in_fork
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.stateful import KubeMachine, ReadOptions
from wavetank.stateful.options.setup import load_machine_setup
from wavetank.stateful.pass_warnings import causes_of

pytestmark = pytest.mark.slow

GATED = container("web", lifecycle={"stopSignal": "SIGUSR1"})
SECRET = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData: {a: '${PASSWORD}'}\n"
REMOTE = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: cache}
spec:
  project: default
  destination: {server: "https://kubernetes.default.svc", namespace: prod}
  source: {repoURL: "https://charts.example.test", chart: cache, targetRevision: 1.0.0}
"""
FLAGS = ["--steps=1", "--no-timelines", "--no-patch", "--jobs=1", "--write-test=web"]


@pytest.fixture(autouse=True)
def in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def application(*containers, **spec):
    objects = [
        workload(*containers, name="web", replicas=1, **spec),
        service("web", {"app": "web"}),
    ]
    for each in objects:
        each["metadata"].pop("namespace", None)
    return as_text(objects)


@pytest.mark.costly
def test_a_written_test_has_the_inputs_of_check(tank_simulation):
    web = application(GATED, pod={"os": {"name": "linux"}}).replace("web:1", "web:${TAG}")
    write(
        {
            ".wavetank.yaml": "version: 3\nnamespace: prod\nexclude: [k8s/old]\n",
            ".github/workflows/ci.yml": "on: push\njobs: {}\n",
            "k8s/web.yaml": web,
            "k8s/secret.yaml": SECRET,
            "k8s/cache.yaml": REMOTE,
            "k8s/values/db.yaml": "size: 1\nsize: 2\n",
            "k8s/old/web.yaml": web.replace("TAG", "OLD"),
        }
    )
    variables = ["--variable=TAG=7", "--variable=PASSWORD=MARKER-value"]
    main(["check", ".", "--feature-gates=ContainerStopSignals=true", *variables, *FLAGS])
    (path,) = Path().glob("test_*.py")
    assert "MARKER" not in path.read_text()
    written = runpy.run_path(str(path))
    setup = on_written_machine(written, "test_rollout", load_machine_setup)
    (found,) = (each for each in setup.start.config.objects if each.kind == "Deployment")
    assert found.metadata.namespace == "prod"
    assert found.spec.template.spec.containers[0].image.endswith("web:7")
    assert any(each.startswith("not read: k8s/cache.yaml") for each in setup.notes)
    assert not on_written_machine(written, "test_rollout", causes_of)
    written["APPLICATION"]["manifests"] = Path.cwd()  # or it is relative to this file
    written["test_cold_start"](tank_simulation)


FAILING_TEST = """
from wavetank.stateful import ReadOptions, requests_succeed

def test_rollout(tank_simulation):
    options = ReadOptions(namespace="prod")
    cluster = tank_simulation("k8s", read_options=options, durations={"endpoints": 2})
    cluster.claim(requests_succeed("web"))
    cluster.kubectl.set_image("web", "web:v2")
    cluster.run_for(5)
"""


@pytest.mark.costly
def test_a_fix_has_a_diff_under_a_namespace(tmp_path):
    write({"k8s/app.yaml": APP, "test_app.py": FAILING_TEST})
    run_pytest_in_fork(tmp_path, "--tank-fix-seconds=3600").assert_outcomes(failed=1)
    assert "preStop" in Path("traces/fixes.patch").read_text()


@pytest.mark.costly
def test_a_test_that_cannot_be_written_leaves_no_file(monkeypatch, capsys):
    def fail(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    write({"web.yaml": application(container("web"))})
    monkeypatch.setattr(Path, "chmod", fail)
    assert main(["check", "web.yaml", "--no-save", *FLAGS]) == 2
    assert "cannot write test_web.py" in capsys.readouterr().err
    assert [each.name for each in Path().iterdir()] == ["web.yaml"]


@pytest.mark.parametrize("options", [{"namespace": "prod"}, ReadOptions(exclude="docs")])
def test_wrong_read_options_are_an_error(options):
    write({"web.yaml": application(container("web"))})
    machine = type("Web", (KubeMachine,), {"manifests": "web.yaml", "read_options": options})
    with pytest.raises(BadInput, match="read_options: expected"):
        load_machine_setup(machine)
