"""A container whose postStart hook fails is killed, and restarts as its policy says."""

import pytest
from hypothesis import Phase
from hypothesis.stateful import invariant, rule

from tests.stateful.apps import run_test
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.stateful import KubeMachine

pytestmark = pytest.mark.slow

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: web:v1
        ports: [{name: http, containerPort: 8080}]
        envFrom: [{configMapRef: {name: settings}}]
        lifecycle: HOOKS
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {MODE: strict}
"""


def manifest(folder, hook=None):
    path = folder / ("hook.yaml" if hook else "web.yaml")
    path.write_text(WEB.replace("HOOKS", f"{{postStart: {hook}}}" if hook else "{}"))
    return str(path)


def script(text):
    return f"{{exec: {{command: [sh, -c, '{text}']}}}}"


@pytest.mark.costly
@pytest.mark.parametrize(
    ("hook", "startup", "restarts"),
    [
        (script("exit 1"), 0, 3),
        (script("sleep 20; false"), 0, 2),
        (script('[ "$MODE" = lax ]'), 0, 3),
        ("{exec: {command: [sleep 5]}}", 5, 3),
        ("{httpGet: {port: http}}", 5, 3),
        (script("false; sleep 1"), 0, 0),
        (script("check && exit 1; true"), 0, 0),
        ("{httpGet: {port: http}}", 0, 0),
        ("{httpGet: {port: 15000}}", 5, 0),
        ("{httpGet: {port: http, host: example.com}}", 5, 0),
    ],
)
def test_a_failing_hook_restarts_its_container_with_backoff(
    tank_simulation, tmp_path, hook, startup, restarts
):
    durations = {"web": {"startup": startup}, "endpoints": 1}
    cluster = tank_simulation(
        manifest(tmp_path), durations=durations, fix_seconds=0, check_model=True
    )
    cluster.kubectl.apply(manifest(tmp_path, hook))
    was_ready = cluster.run_until(
        lambda state: [
            p for p in state.ready_pods("web") if p.spec.containers[0].rest["lifecycle"]
        ],
        within=60,
    )
    (pod,) = cluster.state.pods_of("web")
    assert pod.status.container_statuses[0].restart_count == restarts
    assert bool(was_ready) == (not restarts)


@pytest.mark.costly
def test_a_machine_names_the_hook_as_the_cause(tmp_path):
    class Release(KubeMachine):
        manifests = manifest(tmp_path)
        start_converged = True
        faults = {}
        user_operations = []
        fix_seconds = 0

        @rule()
        def release(self):
            self.kubectl.apply(manifest(tmp_path, script("exit 1")))

        @invariant()
        def nothing_restarts(self):
            for pod in self.state.pods_of("web"):
                assert not any(each.restart_count for each in pod.status.container_statuses)

    with pytest.raises(AssertionError, match="its postStart hook failed: its command fails"):
        run_test(Release, phases=[Phase.generate])


def test_a_cluster_with_a_failing_command_does_not_start_converged(tank_simulation, tmp_path):
    with pytest.raises(BadInput, match="its postStart hook failed"):
        tank_simulation(manifest(tmp_path, script("exit 1")))


def test_check_reports_a_failing_command(tmp_path, capsys):
    assert main(["check", manifest(tmp_path, script("exit 1")), "--no-save"]) == 1
    assert "postStart hook of container web" in capsys.readouterr().out
