"""``stale_containers`` follows a Secret or ConfigMap into the containers that use it."""

import pytest

from tests.stateful.apps import cause_of, counterexample
from wavetank.model.api.kind_names import QueryError
from wavetank.stateful import FullMachine, KubeMachine, RunbookMachine, procedure

pytestmark = pytest.mark.slow

MANIFESTS = """
apiVersion: v1
kind: Secret
metadata: {name: db}
stringData: {user: shopper, password: first-value}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: db}
data: {host: one}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      volumes: [{name: db, secret: {secretName: db}}]
      containers:
      - {name: env, image: a, envFrom: [{secretRef: {name: db}}]}
      - {name: files, image: a, volumeMounts: [{name: db, mountPath: /db}]}
      - {name: file, image: a, volumeMounts: [{name: db, mountPath: /p, subPath: password}]}
      - {name: user, image: a, env: [{name: U, valueFrom: {secretKeyRef: {name: db, key: user}}}]}
      - {name: host, image: a, envFrom: [{configMapRef: {name: db}}]}
"""


@pytest.fixture
def manifests(tmp_path):
    path = tmp_path / "web.yaml"
    path.write_text(MANIFESTS)
    return path


def stale(cluster, kind="Secret", **options):
    return [each.container for each in cluster.state.stale_containers(kind, "db", **options)]


@pytest.mark.parametrize("machine", [KubeMachine, FullMachine])
def test_a_rotation_needs_a_restart(tank_simulation, manifests, machine):
    cluster = tank_simulation(manifests, machine=machine)
    assert cluster.kubectl.patch("secret/db", {"metadata": {"labels": {"a": "b"}}})
    assert stale(cluster) == []
    assert cluster.kubectl.patch("secret/db", {"stringData": {"password": "second-value"}})
    assert stale(cluster, rereads_files=True) == ["env", "files", "file"]
    cluster.run_for(70)
    assert stale(cluster, rereads_files=True) == ["env", "file"]
    assert stale(cluster) == ["env", "files", "file"]
    cluster.kubectl.rollout_restart("web")
    assert cluster.kubectl.rollout_status("web")
    cluster.run_for(0)
    assert stale(cluster) == []


def test_a_config_map_is_compared_by_its_data(tank_simulation, manifests):
    cluster = tank_simulation(manifests)
    cluster.kubectl.patch("configmap/db", {"data": {"host": "two"}})
    assert stale(cluster, "ConfigMap") == ["host"]
    cluster.kubectl.patch("configmap/db", {"data": {"host": "one"}})
    assert stale(cluster, "ConfigMap") == []
    with pytest.raises(QueryError, match="dbb"):
        cluster.state.stale_containers("Secret", "dbb")
    with pytest.raises(QueryError, match="expected the kind"):
        cluster.state.stale_containers("Deployment", "web")


def test_a_final_assertion_finds_an_ignored_restart(manifests, no_margins):
    class Rotation(RunbookMachine):
        vary = ()

        @procedure(lost_replies=True)
        def rotate(self):
            if not self.kubectl.patch("secret/db", {"stringData": {"password": "second-value"}}):
                return
            self.kubectl.rollout_restart("web")
            if not self.kubectl.rollout_status("web"):
                return
            self.run_for(60)
            assert not self.state.stale_containers("Secret", "db")

    Rotation.manifests = str(manifests)
    cause = cause_of(counterexample(Rotation))
    assert "rollout_restart('web')" in cause
    assert "container env: its environment is set only at its start" in cause


@pytest.mark.parametrize("machine", [KubeMachine, FullMachine])
def test_a_patch_that_repeats_a_secrets_value_changes_nothing(tank_simulation, manifests, machine):
    kubectl = tank_simulation(manifests, machine=machine).kubectl
    values = "second-value", "second-value", "third-value"
    results = [kubectl.patch("secret/db", {"stringData": {"password": each}}) for each in values]
    assert results == [True, False, True]
