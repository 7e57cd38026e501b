"""kubectl sends what its user wrote, and needs its server. These also run on a real cluster."""

import json

import pytest

from wavetank import encode_object

pytestmark = pytest.mark.slow


def manifest(kind, name, version="v1", metadata=(), **fields):
    return {"apiVersion": version, "kind": kind, "metadata": dict(metadata, name=name), **fields}


def pod_spec(container=(), **spec):
    return {"containers": [dict(container, name="main", image="app:v1")], **spec}


def deployment(replicas=1, **spec):
    template = {"metadata": {"labels": {"app": "web"}}, "spec": pod_spec(**spec)}
    fields = {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}}
    return manifest("Deployment", "web", "apps/v1", spec=fields | {"template": template})


def as_text(*objects):
    return "\n---\n".join(map(json.dumps, objects))


def read(cluster, kind, name):
    return encode_object(cluster.state.get(kind, name))


@pytest.fixture
def start(tank_simulation, tmp_path):
    def start_cluster(*objects):
        status = {"allocatable": {"cpu": "2", "memory": "16Gi", "pods": "110"}}
        nodes = [manifest("Node", name, status=status) for name in ("n1", "n2")]
        path = tmp_path / "cluster.yaml"
        path.write_text(as_text(*nodes, *objects))
        return tank_simulation(path)

    return start_cluster


def test_a_restored_volume_keeps_its_old_claim(start):
    cluster = start()
    common = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    volume = common | {"capacity": {"storage": "1Gi"}, "hostPath": {"path": "/run/disk"}}
    volume["claimRef"] = {"namespace": "default", "name": "data", "uid": "0a1b"}
    claim = common | {"resources": {"requests": {"storage": "1Gi"}}, "volumeName": "disk"}
    dumped = {"uid": "2c3d", "resourceVersion": "7"}
    assert cluster.kubectl.apply(manifest("PersistentVolume", "disk", metadata=dumped, spec=volume))
    assert cluster.kubectl.apply(manifest("PersistentVolumeClaim", "data", spec=claim))
    cluster.run_for(20)
    assert read(cluster, "PersistentVolumeClaim", "data")["status"]["phase"] == "Pending"


def test_a_restored_object_is_collected_without_its_old_owner(start):
    cluster = start(manifest("ConfigMap", "parent"))
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "parent", "uid": "0a1b"}
    dumped = {"uid": "2c3d", "ownerReferences": [owner]}
    assert cluster.kubectl.apply(manifest("ConfigMap", "child", metadata=dumped))
    assert cluster.run_until(lambda state: state.get("ConfigMap", "child") is None, within=40)


def test_gates_and_unknown_nodes_keep_pods_pending(start):
    cluster = start()
    assert cluster.kubectl.apply(deployment(schedulingGates=[{"name": "example.com/hold"}]))
    assert cluster.kubectl.apply(manifest("Pod", "lost", spec=pod_spec(nodeName="n9")))
    cluster.run_for(6)
    pods = {(each.spec.node_name, each.status.phase) for each in cluster.state.objects("Pod")}
    assert pods == {("", "Pending"), ("n9", "Pending")}


def test_a_stale_copy_is_refused(start):
    cluster = start(manifest("ConfigMap", "lock", data={"holder": ""}))
    copy = read(cluster, "ConfigMap", "lock")
    assert copy["metadata"]["resourceVersion"]
    assert cluster.kubectl.apply(copy | {"data": {"holder": "a"}})
    assert not cluster.kubectl.apply(copy | {"data": {"holder": "b"}})
    assert cluster.kubectl.last_error.code == 409
    assert cluster.kubectl.apply(manifest("ConfigMap", "lock", data={"holder": "c"}))
    with cluster.kubectl.expect_rejection():
        cluster.kubectl.apply(manifest("ConfigMap", "lock", metadata={"uid": "0a1b"}))
    assert read(cluster, "ConfigMap", "lock")["data"] == {"holder": "c"}


def test_an_invalid_object_is_rejected_and_the_others_are_applied(start):
    cluster = start()
    with cluster.kubectl.expect_rejection("spec.replicas"):
        assert not cluster.kubectl.apply(as_text(deployment(-1), manifest("ConfigMap", "valid")))
    assert cluster.kubectl.last_error.code == 422
    assert cluster.state.get("ConfigMap", "valid") is not None


def test_initial_objects_are_as_written(start):
    endpoints = {"addressType": "IPv4", "endpoints": [{"addresses": ["192.0.2.9"]}]}
    cluster = start(
        manifest("Lease", "lock", "coordination.k8s.io/v1", spec={"holderIdentity": "a"}),
        manifest("EndpointSlice", "db", "discovery.k8s.io/v1", **endpoints),
        *(manifest("Pod", name, spec=pod_spec(nodeName="n2")) for name in "ab"),
    )
    assert read(cluster, "Lease", "lock")["spec"]["holderIdentity"] == "a"
    assert read(cluster, "EndpointSlice", "db")["endpoints"][0]["addresses"] == ["192.0.2.9"]
    assert [each.spec.node_name for each in cluster.state.objects("Pod")] == ["n2", "n2"]


def test_a_secret_changes_exactly_where_its_values_do(start):
    def secret(**values):
        return manifest("Secret", "login", stringData=values)

    def changed_by(**values):
        cluster.kubectl.apply(secret(**values))
        assert cluster.kubectl.last_error is None
        data = read(cluster, "Secret", "login")["data"]
        return {key for key in data if data[key] != first[key]}

    cluster = start(secret(a="value-1", b="value-2"))
    first = read(cluster, "Secret", "login")["data"]
    assert changed_by(a="value-1", b="value-2") == set()
    assert changed_by(a="value-1", b="value-3") == {"b"}
    assert changed_by(a="value-2", b="value-1") == {"a", "b"}
    assert changed_by(a="value-1", b="value-2") == set()
    assert cluster.kubectl.patch("secret/login", {"immutable": True})
    with cluster.kubectl.expect_rejection("immutable"):
        cluster.kubectl.apply(secret(a="value-1", b="value-4"))


@pytest.mark.costly
def test_an_undo_replaces_the_whole_template(start):
    cluster = start(deployment(container={"ports": [{"containerPort": 53, "protocol": "UDP"}]}))
    earlier = read(cluster, "Deployment", "web")["spec"]["template"]
    path = "/spec/template/spec/containers/0/ports/-"
    patch = [{"op": "add", "path": path, "value": {"containerPort": 53, "protocol": "TCP"}}]
    assert cluster.kubectl.patch("deployment/web", patch, type="json")
    assert cluster.kubectl.rollout_status("web")
    assert cluster.kubectl.rollout_undo("web")
    assert read(cluster, "Deployment", "web")["spec"]["template"] == earlier


def test_calls_that_write_nothing_need_the_server(start):
    cluster = start(deployment())
    assert cluster.inject("crash_api_server", "api-1")
    with cluster.kubectl.expect_rejection():
        assert not cluster.kubectl.rollout_status("deployment/web", timeout=5)
    with cluster.kubectl.expect_rejection():
        assert not cluster.kubectl.uncordon("n1")


def test_an_image_cannot_change_the_default_pull_policy_of_a_pod(start):
    def replace(image):
        container = {"name": "main", "image": image}
        operation = {"op": "replace", "path": "/spec/containers/0", "value": container}
        live = read(cluster, "Pod", "one")["spec"]["containers"][0]
        container.update({k: v for k, v in live.items() if k not in ("image", "imagePullPolicy")})
        return cluster.kubectl.patch("pod/one", [operation], type="json")

    cluster = start(manifest("Pod", "one", spec=pod_spec()))
    assert replace("app:v2")
    with cluster.kubectl.expect_rejection("may not change fields"):
        replace("app:latest")
    only_image = {"spec": {"containers": [{"name": "main", "image": "app:latest"}]}}
    assert cluster.kubectl.patch("pod/one", only_image)
    assert read(cluster, "Pod", "one")["spec"]["containers"][0]["imagePullPolicy"] == "IfNotPresent"


def test_an_apply_keeps_the_default_pull_policy_of_a_pod(start):
    cluster = start(manifest("Pod", "one", spec=pod_spec()))
    latest = {"containers": [{"name": "main", "image": "app:latest"}]}
    assert cluster.kubectl.apply(manifest("Pod", "one", spec=latest))
    assert read(cluster, "Pod", "one")["spec"]["containers"][0]["imagePullPolicy"] == "IfNotPresent"
