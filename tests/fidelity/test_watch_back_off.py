"""Recovery from an outage takes time. Each test also runs unchanged on a real cluster."""

import json

import pytest

from tests.conformance_list.cluster import Cluster
from tests.conformance_list.objects import node, workload

pytestmark = pytest.mark.slow


@pytest.fixture
def cluster(tank_simulation, tmp_path):
    path = tmp_path / "cluster.yaml"
    path.write_text("\n---\n".join(map(json.dumps, [node("n1"), workload("Deployment")])))
    return Cluster(tank_simulation(path))


def test_the_controllers_wait_for_their_lease_after_an_outage_of_the_api_server(cluster):
    assert cluster.inject("crash_api_server", "api-1")
    cluster.run_for(20)
    assert cluster.heal()
    assert cluster.kubectl.scale("web", 2)
    assert not cluster.run_until(lambda: len(cluster.list("Pod")) == 2, within=8)
    cluster.wait(lambda: len(cluster.list("Pod")) == 2, within=20)
    assert len(cluster.ready_pods()) >= 1
    cluster.wait_for_ready(2)


def test_the_watches_of_a_kubelet_survive_a_short_partition(cluster):
    assert cluster.inject("cut_node", "n1")
    cluster.run_for(20)
    assert cluster.heal()
    assert cluster.kubectl.scale("web", 2)
    cluster.wait(lambda: len(cluster.ready_pods()) == 2, within=10)
