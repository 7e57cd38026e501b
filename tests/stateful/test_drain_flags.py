"""What ``kubectl.drain`` refuses to evict, and when it gives up."""

import pytest

from tests.stateful.traffic_apps import app, manifest, write


def pinned(**pod):
    deployment = app(replicas=1, sleep=0)[0]
    deployment["spec"]["template"]["spec"] |= {
        "nodeSelector": {"kubernetes.io/hostname": "n1"},
        **pod,
    }
    return deployment


def pods_on_n1(cluster):
    pods = cluster.state.objects("Pod")
    return [each.spec.containers[0].name for each in pods if each.spec.node_name == "n1"]


SCRATCH = [pinned(volumes=[{"name": "tmp", "emptyDir": {}}])]
UNMANAGED = [
    pinned(),
    manifest(
        "v1",
        "Pod",
        "debug",
        {
            "nodeSelector": {"kubernetes.io/hostname": "n1"},
            "containers": [{"name": "sh", "image": "sh"}],
        },
    ),
]


@pytest.mark.parametrize(
    ("documents", "flags", "is_drained"),
    [
        (SCRATCH, {}, True),
        (SCRATCH, {"force": False}, True),
        (SCRATCH, {"delete_emptydir_data": False}, False),
        (UNMANAGED, {"delete_emptydir_data": False}, True),
        (UNMANAGED, {"force": False}, False),
    ],
)
def test_a_missing_flag_stops_all_evictions(
    tank_simulation, tmp_path, documents, flags, is_drained
):
    cluster = tank_simulation(write(tmp_path, documents))
    before = pods_on_n1(cluster)
    assert cluster.kubectl.drain("n1", **flags) is is_drained
    cluster.run_for(10)
    assert cluster.state.get("Node", "n1").spec.unschedulable
    assert pods_on_n1(cluster) == ([] if is_drained else before)


def budget(name):
    spec = {"selector": {"matchLabels": {"app": "web"}}, "maxUnavailable": 1}
    return manifest("policy/v1", "PodDisruptionBudget", name, spec)


def test_an_error_ends_the_eviction_of_that_pod(tank_simulation, tmp_path):
    cluster = tank_simulation(write(tmp_path, [*UNMANAGED, budget("one"), budget("two")]))
    cluster.kubectl.drain("n1")
    cluster.run_for(10)
    cluster.kubectl.delete("pdb/two")
    cluster.run_for(20)
    assert pods_on_n1(cluster) == ["web"]
    assert cluster.kubectl.drain("n1")
    cluster.run_for(10)
    assert not pods_on_n1(cluster)
