"""Rules of the kubelet, of volumes and of quotas. Each test also passes on a real cluster."""

import pytest

from wavetank import Behaviour, encode_object

pytestmark = pytest.mark.slow

DONGLE = "example.com/dongle"


def manifest(kind, name, spec, **metadata):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, **metadata}, "spec": spec}


def pod(container=(), **spec):
    containers = [{"name": "main", "image": "app:1", **dict(container)}]
    return manifest("Pod", "app", {"containers": containers, **spec})


def status(cluster, kind="Pod", name="app"):
    return encode_object(cluster.state.get(kind, name)).get("status", {})


def shows(cluster, text, within=30):
    return cluster.run_until(lambda: text in str(status(cluster)), within=within)


def test_allocatable_follows_the_capacity_of_an_extended_resource(tank_simulation):
    cluster = tank_simulation()

    def follows(amount):
        patch = {"status": {"capacity": {DONGLE: amount}}}
        assert cluster.kubectl.patch("node/n1", patch, subresource="status")
        return cluster.run_until(
            lambda: status(cluster, "Node", "n1")["allocatable"].get(DONGLE) == amount, within=30
        )

    for amount in ("4", "0", "4", None, "4", None):
        assert follows(amount)


def pod_with_sub_path(env):
    mount = {"name": "logs", "mountPath": "/logs", "subPathExpr": "$(FOLDER)"}
    return pod({"env": env, "volumeMounts": [mount]}, volumes=[{"name": "logs", "emptyDir": {}}])


@pytest.mark.parametrize(
    "variable",
    [
        {"name": "OTHER", "value": "a"},
        {"name": "FOLDER", "value": ""},
        {"name": "FOLDER", "valueFrom": {"fieldRef": {"fieldPath": "metadata.labels['team']"}}},
    ],
)
def test_a_sub_path_needs_a_value_for_its_variable(tank_simulation, variable):
    cluster = tank_simulation()
    assert cluster.kubectl.apply(pod_with_sub_path([variable]))
    assert shows(cluster, "missing value for FOLDER")
    assert shows(cluster, "CreateContainerConfigError")


def test_a_pod_on_the_host_network_has_the_address_of_its_node(tank_simulation):
    cluster = tank_simulation()
    assert cluster.kubectl.apply(pod(hostNetwork=True))
    assert shows(cluster, "Running")
    assert status(cluster)["podIP"] == status(cluster)["hostIP"]


def test_the_memory_limit_of_a_pod_binds_its_container(tank_simulation):
    cluster = tank_simulation(behaviours={"app:1": Behaviour(memory="150Mi")})
    assert cluster.kubectl.apply(pod(resources={"limits": {"memory": "128Mi"}}))
    assert shows(cluster, "OOMKilled")


def test_a_quota_does_not_charge_a_pod_that_is_stuck_terminating(tank_simulation):
    cluster = tank_simulation()
    quota = {"hard": {"pods": "1"}, "scopes": ["BestEffort"]}
    assert cluster.kubectl.apply(manifest("ResourceQuota", "pods", quota))
    cluster.run_for(3)
    stuck = pod(nodeSelector={"pool": "none"})
    stuck["metadata"]["finalizers"] = ["example.com/hold"]
    assert cluster.kubectl.apply(stuck)
    assert status(cluster, "ResourceQuota", "pods")["used"] == {"pods": "1"}
    assert cluster.kubectl.delete("pod/app")
    cluster.run_for(2)
    assert cluster.kubectl.patch("resourcequota/pods", {"spec": {"hard": {"pods": "2"}}})
    cluster.run_for(2)
    assert status(cluster, "ResourceQuota", "pods")["used"] == {"pods": "0"}


DISK = {"accessModes": ["ReadWriteOnce"], "storageClassName": "manual"}
CLAIM = manifest(
    "PersistentVolumeClaim", "data", {**DISK, "resources": {"requests": {"storage": "1Gi"}}}
)
ISCSI = {"targetPortal": "127.0.0.1:3260", "iqn": "iqn.2001-04.com.example:disk", "lun": 0}
"""A volume source that is attached without a driver. No test needs it to be mounted."""
VOLUME = manifest(
    "PersistentVolume", "disk", {**DISK, "capacity": {"storage": "1Gi"}, "iscsi": ISCSI}
)
CLASS = {
    "apiVersion": "storage.k8s.io/v1",
    "kind": "StorageClass",
    "metadata": {"name": "manual"},
    "provisioner": "kubernetes.io/no-provisioner",
}


@pytest.mark.costly
def test_a_deleted_node_holds_its_volume_for_six_minutes(tank_simulation):
    cluster = tank_simulation()
    main = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]

    def lists(node, field, within):
        return cluster.run_until(lambda: status(cluster, "Node", node).get(field), within=within)

    for each in (CLASS, VOLUME, CLAIM, pod(main, volumes=volumes, nodeName="n1")):
        assert cluster.kubectl.apply(each)
    assert lists("n1", "volumesAttached", within=60)
    assert lists("n1", "volumesInUse", within=60)
    assert cluster.kubectl.delete("node/n1")
    assert cluster.kubectl.delete("pod/app", force=True)
    assert cluster.kubectl.apply(pod(main, volumes=volumes, nodeName="n2"))
    assert not lists("n2", "volumesAttached", within=345)
    assert lists("n2", "volumesAttached", within=30)


def test_a_waiting_claim_finds_a_new_volume_at_the_next_resync(tank_simulation):
    cluster = tank_simulation()
    assert cluster.kubectl.apply(CLASS)

    def seconds_to_bind(name):
        began = cluster.state.clock
        assert cluster.kubectl.apply(CLAIM | {"metadata": {"name": name}})
        cluster.run_for(2)
        assert cluster.kubectl.apply(VOLUME | {"metadata": {"name": name}})
        assert cluster.run_until(
            lambda: status(cluster, "PersistentVolumeClaim", name)["phase"] == "Bound", within=20
        )
        return cluster.state.clock - began

    seconds_to_bind("first")  # it ends at a resync
    assert seconds_to_bind("second") >= 10


@pytest.mark.parametrize("pods", ["500", "5"])
def test_the_kubelet_resets_the_resources_of_its_node(tank_simulation, pods):
    """Source: ``MachineInfo`` in pkg/kubelet/nodestatus/setters.go."""
    cluster = tank_simulation()

    def resources():
        found = status(cluster, "Node", "n1")
        return found["capacity"], found["allocatable"]

    measured = resources()
    patch = {"status": {"capacity": {"pods": pods}, "allocatable": {"pods": pods}}}
    assert cluster.kubectl.patch("node/n1", patch, subresource="status")
    assert cluster.run_until(lambda: resources() == measured, within=30)
