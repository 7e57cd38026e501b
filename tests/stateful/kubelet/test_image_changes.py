"""A new image in a pod's spec restarts its container. The built-in invariants watch each run."""

import pytest

from wavetank import Behaviour, KubeConfig

pytestmark = pytest.mark.slow

PROBE = {"readinessProbe": {"tcpSocket": {"port": 80}}}
TIMINGS = [{}, {"shutdown": 3}]


def run_time(policy):
    return {} if policy == "Always" else {"p": {"run": 600}}


def set_image(cluster, image, name="main", group="containers"):
    assert cluster.kubectl.patch("pod/p", {"spec": {group: [{"name": name, "image": image}]}})


def status(cluster):
    return cluster.state.get("Pod", "p").status


def containers(cluster):
    found = (*status(cluster).init_container_statuses, *status(cluster).container_statuses)
    return [(each.image, each.restart_count, each.ready) for each in found]


@pytest.mark.parametrize("durations", TIMINGS)
@pytest.mark.parametrize("policy", ["Always", "OnFailure", "Never"])
def test_each_new_image_restarts_at_once_under_any_policy(with_pod, policy, durations):
    cluster = with_pod(spec={"restartPolicy": policy}, durations=durations | run_time(policy))
    for count in (1, 2, 3):
        set_image(cluster, f"app:new-{count}")
        cluster.run_for(5)
        assert containers(cluster) == [(f"app:new-{count}", count, True)]
    assert "Container main definition changed, will be restarted" in cluster.kubectl.get_events()


@pytest.mark.parametrize("durations", TIMINGS)
def test_the_old_image_runs_during_the_pre_stop_hook(with_pod, durations):
    cluster = with_pod({"lifecycle": {"preStop": {"sleep": {"seconds": 8}}}}, durations=durations)
    set_image(cluster, "app:v2")
    cluster.run_for(7)
    assert containers(cluster) == [("app:v1", 0, True)]
    cluster.run_for(6)
    assert containers(cluster) == [("app:v2", 1, True)]
    set_image(cluster, "app:v3")
    cluster.run_for(2)
    assert cluster.kubectl.delete("pod/p")
    cluster.run_for(30)
    assert cluster.state.get("Pod", "p") is None


@pytest.mark.parametrize("durations", TIMINGS)
def test_a_sidecar_restarts_alone_and_an_init_container_not_at_all(with_pod, durations):
    init = {"name": "init", "image": "init:v1"}
    sidecar = {"name": "proxy", "image": "proxy:v1", "restartPolicy": "Always"}
    cluster = with_pod(spec={"initContainers": [init, sidecar]}, durations=durations)
    set_image(cluster, "init:v2", "init", "initContainers")
    set_image(cluster, "proxy:v2", "proxy", "initContainers")
    cluster.run_for(10)
    assert containers(cluster) == [("init:v1", 0, True), ("proxy:v2", 1, True), ("app:v1", 0, True)]


@pytest.mark.parametrize("durations", TIMINGS)
def test_a_bad_image_is_unready_until_it_is_replaced(with_pod, durations):
    pair = [{"name": name, "image": "app:v1", **PROBE} for name in ("other", "main")]
    config = KubeConfig(bad_images=("app:v1-bad",))
    cluster = with_pod(spec={"containers": pair}, durations=durations, config=config)
    set_image(cluster, "app:v1-bad")
    cluster.run_for(20)
    assert containers(cluster) == [("app:v1", 0, True), ("app:v1-bad", 1, False)]
    assert cluster.inject("container_crashes", "default/p")
    cluster.run_for(5)
    set_image(cluster, "app:v2")
    cluster.run_for(20)
    assert containers(cluster) == [("app:v1", 1, True), ("app:v2", 2, True)]


def test_only_the_image_of_a_workload_has_a_bad_variant(with_pod):
    images = {"main": "app:v1", "other": "app:v1-bad"}
    pair = [{"name": name, "image": image, **PROBE} for name, image in images.items()]
    cluster = with_pod(spec={"containers": pair}, start_converged=False)
    cluster.run_for(20)
    assert status(cluster).ready


@pytest.mark.parametrize(("policy", "phase"), [("Always", "Running"), ("Never", "Failed")])
def test_the_policy_decides_again_if_the_new_image_cannot_start(with_pod, policy, phase):
    cluster = with_pod(spec={"restartPolicy": policy}, durations=run_time(policy))
    assert status(cluster).phase == "Running"
    set_image(cluster, "Not-An-Image")
    cluster.run_for(20)
    assert (status(cluster).phase, containers(cluster)) == (phase, [("app:v1", 0, False)])


def test_a_new_image_ends_a_crash_loop_back_off(with_pod):
    cluster = with_pod(
        behaviours={"app:v1": Behaviour(ends_after=1, exit_code=1)}, start_converged=False
    )
    cluster.run_for(50)
    assert status(cluster).container_statuses[0].state.waiting.reason == "CrashLoopBackOff"
    set_image(cluster, "app:v3")
    cluster.run_for(2)
    assert status(cluster).ready
