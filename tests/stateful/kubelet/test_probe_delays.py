"""A plain test waits for ``initialDelaySeconds`` without any ``durations``."""

import pytest

pytestmark = pytest.mark.slow

DELAYED = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 20}


def is_ready(cluster):
    return cluster.state.get("Pod", "p").status.ready


@pytest.mark.parametrize("probe", ["readinessProbe", "startupProbe"])
def test_a_new_pod_waits_for_its_first_probe(with_pod, probe):
    cluster = with_pod({probe: DELAYED}, start_converged=False)
    cluster.run_for(19)
    assert not is_ready(cluster)
    cluster.run_for(2)
    assert is_ready(cluster)


def test_a_restarted_container_waits_and_can_still_lose_readiness(with_pod):
    cluster = with_pod({"readinessProbe": DELAYED})
    assert is_ready(cluster)
    assert cluster.inject("container_crashes", "default/p")
    cluster.run_for(19)
    assert not is_ready(cluster)
    cluster.run_for(2)
    assert cluster.inject("lose_readiness", "default/p")


@pytest.mark.costly
def test_lost_readiness_outlasts_a_restart_and_can_recur(with_pod):
    probe = {"tcpSocket": {"port": 80}, "periodSeconds": 4}
    cluster = with_pod({"readinessProbe": probe})
    assert cluster.inject("lose_readiness", "default/p")
    assert cluster.inject("container_crashes", "default/p")
    cluster.run_for(30)
    assert not is_ready(cluster)
    assert cluster.converge()
    assert is_ready(cluster)
    assert cluster.inject("lose_readiness", "default/p")
