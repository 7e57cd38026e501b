"""``stale_containers`` follows a Secret or ConfigMap into the containers that use it."""

import pytest

from tests.stateful.apps import cause_of, counterexample
from wavetank.model.api.kind_names import QueryError
from wavetank.model.api.meta import key_of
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


@pytest.mark.costly
@pytest.mark.parametrize("machine", [KubeMachine, FullMachine])
def test_a_rotation_needs_a_restart(tank_simulation, manifests, machine):
    cluster = tank_simulation(manifests, machine=machine)
    assert cluster.kubectl.patch("secret/db", {"metadata": {"labels": {"a": "b"}}})
    assert stale(cluster) == []
    assert cluster.kubectl.patch("secret/db", {"stringData": {"password": "second-value"}})
    assert stale(cluster, rereads_files=True) == ["env", "files", "file"]
    cluster.run_for(90)
    assert stale(cluster, rereads_files=True) == ["env", "file"]
    assert stale(cluster) == ["env", "files", "file"]
    cluster.kubectl.rollout_restart("web")
    assert cluster.kubectl.rollout_status("web")
    cluster.run_for(0)
    assert stale(cluster) == []


@pytest.mark.parametrize("machine", [KubeMachine, FullMachine])
def test_a_rotation_takes_90_seconds_whenever_it_begins(tank_simulation, manifests, machine):
    cluster = tank_simulation(manifests, machine=machine, check_model=True)
    for idle in (0, 40):
        cluster.run_for(idle)
        assert cluster.kubectl.patch("secret/db", {"stringData": {"password": f"value-{idle}"}})
        cluster.run_for(89)
        assert "files" in stale(cluster, rereads_files=True)
        cluster.run_for(1)
        assert "files" not in stale(cluster, rereads_files=True)


def test_the_last_of_several_rotations_takes_90_seconds(tank_simulation, manifests):
    cluster = tank_simulation(manifests, check_model=True)
    for number in range(3):
        assert cluster.kubectl.patch("secret/db", {"stringData": {"password": f"value-{number}"}})
        cluster.run_for(30)
    cluster.run_for(59)
    assert "files" in stale(cluster, rereads_files=True)
    cluster.run_for(1)
    assert "files" not in stale(cluster, rereads_files=True)


def test_a_change_does_not_delay_the_stop_of_a_replaced_pod(tank_simulation, manifests):
    pod = """
    apiVersion: v1
    kind: Pod
    metadata: {name: a}
    spec:
      nodeName: n1
      volumes: [{name: db, configMap: {name: db}}]
      containers:
      - name: main
        image: a
        volumeMounts: [{name: db, mountPath: /db}]
        lifecycle: {preStop: {sleep: {seconds: 5}}}
    """
    cluster = tank_simulation(manifests, check_model=True)
    assert cluster.kubectl.apply(pod)
    cluster.run_for(10)
    (first,) = (each for each in cluster.state.machines["n1"].pods.values() if "/a" in each.key)
    assert cluster.kubectl.delete("pod/a", force=True)
    assert cluster.kubectl.apply(pod)
    cluster.run_for(0)
    assert first.uid in cluster.state.machines["n1"].pods
    assert cluster.kubectl.patch("configmap/db", {"data": {"host": "two"}})
    cluster.run_for(10)
    assert first.uid not in cluster.state.machines["n1"].pods


def with_volumes(manifests, files, other):
    """Change the volume of the container ``files``, and mount another in ``host``."""
    volumes = f"[{{name: db, {files}}}, {{name: other, {other}}}]"
    text = MANIFESTS.replace("[{name: db, secret: {secretName: db}}]", volumes)
    mount = "volumeMounts: [{name: other, mountPath: /other}]"
    manifests.write_text(text.replace("envFrom: [{configMapRef: {name: db}}]", mount))
    return manifests


def test_a_restarted_container_reads_what_its_own_volume_has(tank_simulation, manifests):
    required = "{secret: {name: db, items: [{key: password, path: password}]}}"
    frozen = f"projected: {{sources: [{{configMap: {{name: db}}}}, {required}]}}"
    cluster = tank_simulation(with_volumes(manifests, frozen, "configMap: {name: db}"))
    assert cluster.kubectl.patch("secret/db", {"data": {"password": None}})
    assert cluster.kubectl.patch("configmap/db", {"data": {"host": "two"}})
    (pod,) = cluster.state.pods_of("web")
    images = [{"name": name, "image": "b"} for name in ("files", "host")]
    assert cluster.kubectl.patch(f"pod/{pod.metadata.name}", {"spec": {"containers": images}})
    cluster.run_for(30)
    assert stale(cluster, "ConfigMap") == ["files"]


@pytest.mark.parametrize("mount", ["mountPath: /other", "mountPath: /other, subPath: host"])
def test_a_container_restarts_with_a_key_that_only_its_volume_keeps(
    tank_simulation, manifests, mount
):
    required = "configMap: {name: db, items: [{key: host, path: host}]}"
    path = with_volumes(manifests, "configMap: {name: db}", required)
    text = path.read_text().replace(", subPath: password", "")
    path.write_text(text.replace("mountPath: /other", mount))
    cluster = tank_simulation(path, check_model=True)
    assert cluster.kubectl.patch("configmap/db", {"data": {"host": None}})
    assert cluster.inject("container_crashes", key_of(cluster.state.pods_of("web")[0]))
    cluster.run_for(30)
    assert cluster.state.ready_pods("web")
    assert stale(cluster, "ConfigMap", rereads_files=True) == ["host"]


def test_a_deleted_object_leaves_only_an_optional_volume(tank_simulation, manifests):
    path = with_volumes(manifests, "configMap: {name: db}", "configMap: {name: db, optional: true}")
    cluster = tank_simulation(path, check_model=True)
    assert cluster.kubectl.delete("configmap/db")
    cluster.run_for(90)
    assert cluster.kubectl.apply(MANIFESTS.split("---")[1])
    assert stale(cluster, "ConfigMap", rereads_files=True) == ["host"]
    cluster.run_for(90)
    assert stale(cluster, "ConfigMap", rereads_files=True) == []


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


@pytest.mark.costly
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
