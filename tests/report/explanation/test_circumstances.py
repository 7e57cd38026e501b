"""What a cause adds about nodes, volumes and revisions, and when it must not."""

import pytest

from tests.report.explanation.scenarios import (
    PROBE,
    budget,
    explain,
    node,
    requests,
    resource,
    serving,
    start,
    workload,
)
from wavetank import Behaviour

pytestmark = pytest.mark.usefixtures("in_empty_folder")

NODES = node("n1"), node("n2")
COLD = {"start_converged": False}
CRASHES = {"web:v2": Behaviour(opens_after=10, ends_after=5, exit_code=1)}


@pytest.fixture
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def report(cluster):
    lines = explain(cluster, serving).lines()
    assert len(lines) <= 5
    return "\n".join(lines)


def host(cluster):
    return cluster.state.pods_of("web")[0].spec.node_name


@pytest.mark.slow
@pytest.mark.parametrize("is_uncordoned", [True, False])
def test_spread_is_blamed_only_if_another_node_was_usable(tank_simulation, is_uncordoned):
    cluster = start(tank_simulation, *NODES, workload("web", 2))
    cluster.kubectl.drain("n1")
    cluster.run_for(60)
    if is_uncordoned:
        cluster.kubectl.uncordon("n1")
    cluster.inject("crash_node", "n2")
    assert ("no topologySpreadConstraints" in report(cluster)) == is_uncordoned
    assert ("n1 was cordoned" in report(cluster)) != is_uncordoned


@pytest.mark.slow
def test_replicas_together_because_the_other_node_is_full(tank_simulation):
    batch = workload("batch", 1, requests(cpu="2"), pod={"nodeName": "n1"})
    web = workload("web", 0, requests(cpu="500m"))
    cluster = start(tank_simulation, *NODES, batch, web)
    cluster.kubectl.scale("web", 2)
    cluster.run_for(30)
    cluster.inject("crash_node", "n2")
    assert "n1 was full: Deployment batch held 2 of its cpu" in report(cluster)
    assert "topologySpread" not in report(cluster)


def affinity(*keys):
    terms = [{"matchExpressions": [{"key": k, "operator": "In", "values": ["a"]} for k in keys]}]
    required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}
    return {"affinity": {"nodeAffinity": required}}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pod", "expected"),
    [
        ({"nodeSelector": {"pool": "a", "gpu": "a"}}, "no node is labelled gpu=a ("),
        ({"nodeSelector": {"pool": "a", "disk": "a"}}, "labelled all of disk=a, pool=a"),
        (affinity("pool", "gpu"), "no node matches gpu In a ("),
        (affinity("pool") | {"nodeSelector": {"disk": "a"}}, "no node matches both"),
    ],
)
def test_the_unmatched_selector_is_named(tank_simulation, pod, expected):
    nodes = node("n1", pool="a"), node("n2", disk="a")
    cluster = start(tank_simulation, *nodes, workload("web", 1, pod=pod), options=COLD)
    cluster.run_for(30)
    assert expected in report(cluster)


@pytest.mark.slow
@pytest.mark.parametrize("is_replaced", [True, False])
def test_lost_capacity(tank_simulation, is_replaced):
    cluster = start(tank_simulation, *NODES, workload("web", 2, requests(cpu="1500m")))
    if is_replaced:
        cluster.kubectl.replace_node("n1", allocatable={"cpu": "1"})
    else:
        cluster.kubectl.delete_node("n1")
    cluster.run_for(30)
    expected = "replaced by the smaller n1-new (cpu 1)" if is_replaced else "removed"
    assert f"node n1 (cpu 2) was {expected}" in report(cluster)


@pytest.mark.costly
def test_a_slow_replacement_is_not_crowded_out(tank_simulation):
    objects = workload("web", 1, {"readinessProbe": PROBE}), budget("web", maxUnavailable=1)
    slow = {"web:v1": Behaviour(opens_after=120)}
    cluster = start(tank_simulation, *NODES, *objects, behaviours=slow)
    cluster.kubectl.delete_node(host(cluster), wait=False)
    cluster.run_for(60)
    assert "s ago and needs 120 s" in report(cluster) and "only 1 replica" in report(cluster)


@pytest.mark.slow
def test_on_delete_hides_a_new_image(tank_simulation):
    web = workload("web", 1, kind="StatefulSet", updateStrategy={"type": "OnDelete"})
    cluster = start(tank_simulation, *NODES, web, behaviours=CRASHES)
    cluster.kubectl.set_image("web", "web:v2")
    cluster.run_for(30)
    cluster.kubectl.delete(cluster.state.pods_of("web")[0])
    cluster.run_for(60)
    assert "new image web:v2, in place of web:v1; updateStrategy OnDelete hid" in report(cluster)


@pytest.mark.slow
def test_a_pod_of_the_old_revision_is_not_blamed_on_the_new(tank_simulation):
    web = workload("web", 1, kind="StatefulSet", updateStrategy={"type": "OnDelete"})
    hangs = {"web:v1": Behaviour(hangs_after=100)}
    cluster = start(tank_simulation, *NODES, web, behaviours=hangs)
    cluster.kubectl.set_image("web", "web:v2")
    cluster.run_for(120)
    assert "stopped responding" in report(cluster) and "new image" not in report(cluster)


@pytest.mark.slow
def test_a_toleration_keeps_a_pod_on_a_dead_node(tank_simulation):
    web = workload("web", 1, pod={"tolerations": [{"operator": "Exists"}]})
    cluster = start(tank_simulation, *NODES, web)
    cluster.inject("crash_node", host(cluster))
    cluster.run_for(90)
    assert "tolerates node.kubernetes.io/unreachable without tolerationSeconds" in report(cluster)


@pytest.mark.slow
def test_the_node_that_holds_a_volume_is_named(tank_simulation):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    storage = (
        resource("storage.k8s.io/v1", "StorageClass", "disk", provisioner="disk.csi.example.com"),
        resource("v1", "PersistentVolumeClaim", "data", spec=spec | {"storageClassName": "disk"}),
    )
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    mounts = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    web = workload("web", 1, mounts, pod={"volumes": volumes})
    cluster = start(tank_simulation, *NODES, *storage, web)
    cluster.inject("crash_node", old := host(cluster))
    cluster.run_for(90)
    cluster.kubectl.delete(cluster.state.pods_of("web")[0], force=True)
    cluster.run_for(30)
    assert f"node {old}, which is not Ready, still holds it" in report(cluster)


@pytest.mark.slow
def test_a_deleted_node_is_named(tank_simulation):
    cluster = start(tank_simulation, node("n1"), workload("web", 1))
    cluster.kubectl.delete("node/n1")
    cluster.run_for(90)
    assert "Node n1 is gone; its kubelet registers only when it starts" in report(cluster)


@pytest.mark.slow
def test_a_restart_for_a_new_image_is_not_blamed_on_a_probe(tank_simulation):
    slow = {"web:v2": Behaviour(opens_after=10)}
    cluster = start(tank_simulation, *NODES, workload("web", 1), behaviours=slow)
    patch = [{"op": "replace", "path": "/spec/containers/0/image", "value": "web:v2"}]
    cluster.kubectl.patch(cluster.state.pods_of("web")[0], patch, type="json")
    cluster.run_for(3)
    assert "was stopped because its image changed to web:v2" in report(cluster)
