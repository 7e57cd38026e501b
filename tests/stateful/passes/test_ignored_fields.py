"""Every kind of pass names the ignored fields of its objects, and what it cannot read in hooks."""

import json

import pytest
from hypothesis import settings
from hypothesis.stateful import initialize, invariant

from wavetank.cli import main
from wavetank.stateful import KubeMachine
from wavetank.stateful.passes.plain_summary import describe_plain_run
from wavetank.stateful.passes.statistics import pop_totals

pytestmark = pytest.mark.slow

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: web:v1
        imagePullPolicy: Always
        lifecycle: {preStop: {exec: {command: [sh, -c, "/bin/drain && sleep 5"]}}}
"""
SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "front"},
    "spec": {"selector": {"app": "web"}, "ports": [{"port": 80}], "externalIPs": ["192.0.2.1"]},
}
FIELDS = "ignored fields: externalIPs (front), imagePullPolicy (web)"
HOOKS = (
    "not read in hooks, and assumed to leave the server running and to succeed at once, or after "
    "hook_takes: drain (web)"
)


@pytest.fixture
def path(tmp_path):
    (tmp_path / "web.yaml").write_text(WEB)
    return tmp_path / "web.yaml"


def test_a_plain_test_names_them_also_for_applied_and_patched_objects(tank_simulation, path):
    cluster = tank_simulation(path)
    cluster.kubectl.apply(SERVICE)
    cluster.kubectl.patch(
        "deployment/web", {"spec": {"template": {"spec": {"securityContext": {"fsGroup": 1}}}}}
    )
    expected = f"; {FIELDS}, securityContext.fsGroup (web); {HOOKS}"
    assert expected in describe_plain_run("test", cluster)


@pytest.mark.costly
def test_a_machine_names_them_also_for_applied_objects(path):
    class Web(KubeMachine):
        manifests, faults, user_operations, vary = path, {}, [], ()

        @initialize()
        def expose(self):
            self.kubectl.apply(SERVICE)

        @invariant()
        def is_deployed(self):
            assert len(self.state.objects("Deployment")) <= 1

    case = Web.TestCase()
    case.settings = settings(case.settings, max_examples=1, stateful_step_count=3)
    case.runTest()
    (totals,) = (each for each in pop_totals() if each.facts.machine == "Web")
    assert {f"  {FIELDS}", f"  {HOOKS}"} <= {*totals.describe()}


@pytest.mark.costly
def test_check_names_them(path, capsys, monkeypatch):
    monkeypatch.chdir(path.parent)
    assert main(["check", str(path), "--steps", "10", "--no-questions", "--no-patch", "-v"]) == 0
    output = " ".join(capsys.readouterr().out.split())
    assert "ignored fields: imagePullPolicy (web)" in output
    assert "to succeed at once, or after hook_takes: drain (web)" in output
    main(["check", str(path), "--steps", "10", "--no-questions", "--format=json"])
    field = {"type": "field", "name": "imagePullPolicy", "object": "web"}
    assert field in json.loads(capsys.readouterr().out)["unmodelled"]
