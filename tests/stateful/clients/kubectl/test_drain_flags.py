"""What ``kubectl.drain`` refuses to evict, and when it gives up."""

import pytest

from tests.stateful.traffic_apps import app, manifest, write
from wavetank.core.traces.disturbances import is_disturbance
from wavetank.model.assembled.kube import KUBE
from wavetank.model.cluster.users import DrainOnce
from wavetank.stateful import operations_finish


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


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*kubectl cannot delete")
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


@pytest.mark.slow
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


@pytest.mark.slow
@pytest.mark.parametrize(
    ("documents", "flags", "obstacle"),
    [
        ([pinned(), budget("one"), budget("two")], {}, "more than one PodDisruptionBudget"),
        (UNMANAGED, {"force": False}, "cannot delete default/debug without --force"),
    ],
)
def test_a_drain_that_gives_up_has_not_finished(
    tank_simulation, tmp_path, documents, flags, obstacle
):
    cluster = tank_simulation(write(tmp_path, documents), fix_seconds=0)
    cluster.claim(operations_finish(within=30))
    cluster.kubectl.drain("n1", **flags)
    cluster.run_for(10)
    cluster.kubectl.uncordon("n1")
    cluster.run_for(40)
    cluster.kubectl.drain("n1", **flags)
    with pytest.raises(AssertionError, match=obstacle):
        cluster.run_for(40)


def test_a_drain_with_flags_is_a_disturbance():
    assert is_disturbance(KUBE, DrainOnce("n1", ()))
