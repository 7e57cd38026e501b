"""Faults have the same effects in the model and on a real cluster."""

import json

import pytest

from tests.conformance_list.cluster import Cluster
from tests.conformance_list.objects import container, node, pod, workload

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")


@pytest.fixture
def cluster(tank_simulation, tmp_path):
    path = tmp_path / "cluster.yaml"
    path.write_text("\n---\n".join(map(json.dumps, [*map(node, NODES), workload("DaemonSet")])))
    return Cluster(tank_simulation(path))


def test_a_partition_keeps_the_containers_that_a_crash_stops(cluster):
    def ready_nodes():
        return [each.name for each in cluster.list("Node") if each.is_true("Ready")]

    assert cluster.inject("crash_node", "n1")
    assert cluster.inject("cut_node", "n2")
    assert not cluster.run_until(lambda: len(ready_nodes()) < 3, within=30)
    cluster.wait(lambda: ready_nodes() == ["n3"], within=35)
    assert {each.spec.node_name for each in cluster.state.serving_pods("web")} == {"n2", "n3"}
    assert cluster.converge()
    restarts = {
        each["spec.nodeName"]: each["status.containerStatuses.0.restartCount"]
        for each in cluster.list("Pod")
    }
    assert restarts == {"n1": 1, "n2": 0, "n3": 0}


def test_a_restarted_scheduler_places_the_pods_that_fit(cluster):
    assert cluster.inject("crash_process", "scheduler")
    for name, cpu in (("fits", "4"), ("large", "4100m")):
        cluster.apply(pod(name, container(resources={"requests": {"cpu": cpu}}), app=name))
    cluster.run_for(5)
    assert not cluster.get("Pod/fits")["spec.nodeName"]
    assert cluster.inject("crash_api_server", "api-1")
    assert cluster.heal()
    cluster.wait_for("Pod/fits", "status.phase", "Running")
    assert cluster.get("Pod/large").condition("PodScheduled")["reason"] == "Unschedulable"
