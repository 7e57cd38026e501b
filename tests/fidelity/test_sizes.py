"""No small size and no guess of the model changes a result. A real cluster agrees with these."""

import json

import pytest

pytestmark = pytest.mark.slow

HASH = "pod-template-hash"
HOSTNAME = "kubernetes.io/hostname"
SAME_REVISION = {
    "topologyKey": HOSTNAME,
    "labelSelector": {"matchLabels": {"app": "web"}},
    "matchLabelKeys": [HASH],
}
APART = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [SAME_REVISION]}}


def made(kind, name, version="v1", **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def node(name):
    status = {"allocatable": {"cpu": "8", "memory": "16Gi", "pods": "110"}}
    metadata = {"name": name, "labels": {HOSTNAME: name}}
    return made("Node", name, status=status) | {"metadata": metadata}


def workload(name, replicas=1, kind="Deployment", container=None, **pod):
    labels = {"app": "web", "track": name}
    main = {"name": "main", "image": f"{name}:v1", "readinessProbe": {"tcpSocket": {"port": 80}}}
    pod["containers"] = [main | (container or {})]
    template = {"metadata": {"labels": labels}, "spec": pod}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    return made(kind, name, "apps/v1", spec=spec)


def write(folder, *objects):
    path = folder / "cluster.yaml"
    path.write_text("\n---\n".join(map(json.dumps, objects)))
    return path


@pytest.mark.parametrize("initial", [3, 1])
def test_three_templates_that_avoid_their_own_hash_share_a_node(tank_simulation, tmp_path, initial):
    tracks = [workload(name, affinity=APART) for name in "abc"]
    cluster = tank_simulation(write(tmp_path, node("n1"), *tracks[:initial]))
    for each in tracks[initial:]:
        assert cluster.kubectl.apply(each)
    assert cluster.run_until(lambda state: all(map(state.ready_pods, "abc")), within=40)
    assert len({each.metadata.labels[HASH] for each in cluster.state.objects("Pod")}) == 3


def test_a_hash_selects_no_pods_of_later_workloads(tank_simulation, tmp_path):
    cluster = tank_simulation(write(tmp_path, node("n1"), workload("a", affinity=APART)))
    for name in "bcdef":
        assert cluster.kubectl.apply(workload(name))
    assert cluster.run_until(lambda state: all(map(state.ready_pods, "bcdef")), within=40)


def test_a_service_that_switches_by_hash_selects_one_workload(tank_simulation, tmp_path):
    service = made("Service", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]})
    cluster = tank_simulation(write(tmp_path, node("n1"), service, *map(workload, "abc")))
    for pod in cluster.state.objects("Pod"):
        selector = {HASH: pod.metadata.labels[HASH]}
        assert cluster.kubectl.patch("service/web", {"spec": {"selector": selector}})
        cluster.run_for(3)
        assert len(cluster.state.ready_endpoints("web")) == 1


def test_a_budget_that_selects_a_hash_covers_no_later_workload(tank_simulation, tmp_path):
    cluster = tank_simulation(write(tmp_path, node("n1"), workload("a")))
    [pod] = cluster.state.pods_of("a")
    same = {"key": HASH, "operator": "In", "values": [pod.metadata.labels[HASH]]}
    spec = {"minAvailable": 1, "selector": {"matchExpressions": [same]}}
    assert cluster.kubectl.apply(made("PodDisruptionBudget", "a", "policy/v1", spec=spec))
    for name in "bcdef":
        assert cluster.kubectl.apply(workload(name))
    assert cluster.run_until(lambda state: all(map(state.ready_pods, "bcdef")), within=40)
    assert cluster.state.get("PodDisruptionBudget", "a").status.expected_pods == 1


def test_three_stateful_sets_have_three_revision_hashes(tank_simulation, tmp_path):
    sets = [workload(name, kind="StatefulSet") for name in "abc"]
    pods = tank_simulation(write(tmp_path, node("n1"), *sets)).state.objects("Pod")
    revisions = [each.metadata.labels["controller-revision-hash"] for each in pods]
    assert len({each.partition("-")[2] for each in revisions}) == 3


def test_a_replica_set_is_not_mistaken_for_a_workload(tank_simulation, tmp_path):
    others = ("api-0", "api-1")
    path = write(tmp_path, node("n1"), workload("api", 0), *map(workload, others))
    cluster = tank_simulation(path, durations={"api": {"startup": 60}})
    cluster.kubectl.scale("api", 1)
    cluster.run_for(20)
    assert not cluster.state.ready_pods("api")
    assert all(map(cluster.state.ready_pods, others))
