"""A kubelet restarts, probes and stops its containers without an API server, and reports later."""

import pytest

from wavetank import Behaviour, ControlPlaneConfig
from wavetank.invariants.deadlines.repairs import control_plane_of
from wavetank.stateful import FullMachine

pytestmark = pytest.mark.slow


def status_webhook(behaviour):
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["UPDATE"]}
    hook = {
        "name": "status.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {"url": "https://status.example.com"},
        "rules": [{**rule, "resources": ["pods/status"]}],
    }
    annotations = {"webhook.wavetank/status.example.com": behaviour}
    return {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingWebhookConfiguration",
        "metadata": {"name": "status", "annotations": annotations},
        "webhooks": [hook],
    }


def the_pod(cluster):
    return next(pod for pod in cluster.state.objects("Pod") if pod.metadata.name.startswith("api"))


def sandbox_of(cluster, pod):
    return control_plane_of(cluster.state).machines[pod.spec.node_name].pods.get(pod.metadata.uid)


def container(cluster, pod):
    return sandbox_of(cluster, pod).containers[0]


def crash_container(cluster, pod):
    assert cluster.inject("container_crashes", f"default/{pod.metadata.name}")


@pytest.fixture
def sole_host(tank_simulation):
    def start(**options):
        config = ControlPlaneConfig(hosts=1)
        return tank_simulation(
            "configured.yaml", machine=FullMachine, control_plane=config, **options
        )

    return start


@pytest.mark.costly
@pytest.mark.parametrize(
    "fault", [("crash_host", "cp1"), ("pause_host", "cp1"), ("crash", 1)], ids=lambda f: f[0]
)
def test_a_container_restarts_with_its_back_off_and_is_reported_later(sole_host, fault):
    cluster = sole_host(check_model=True)
    pod = the_pod(cluster)
    assert cluster.inject(*fault)
    crash_container(cluster, pod)
    cluster.run_for(1)
    assert container(cluster, pod).state == "running"
    crash_container(cluster, pod)
    cluster.run_for(9)
    assert container(cluster, pod).state == "waiting"
    cluster.run_for(1)
    assert container(cluster, pod).state == "running"
    assert the_pod(cluster).status == pod.status

    cluster.heal()
    cluster.run_for(40)
    status = the_pod(cluster).status.container_statuses[0]
    assert (status.restart_count, status.ready) == (2, True)
    assert status.last_state.terminated.exit_code == 1


def test_a_partitioned_kubelet_acts_on_its_probes(tank_simulation):
    behaviours = {"api:1": Behaviour(hangs_after=100, stops_in=0)}
    cluster = tank_simulation("configured.yaml", behaviours=behaviours, check_model=True)
    pod = the_pod(cluster)
    assert cluster.inject("cut_node", pod.spec.node_name)
    assert cluster.run_until(lambda _: not container(cluster, pod).ready, within=110)
    assert cluster.run_until(lambda _: container(cluster, pod).restarts == 1, within=20)
    cluster.run_for(5)
    assert container(cluster, pod).ready

    cluster.heal()
    cluster.run_for(10)
    assert the_pod(cluster).status.container_statuses[0].restart_count == 1


@pytest.mark.costly
def test_a_terminating_pod_is_killed_when_its_grace_period_ends(sole_host):
    cluster = sole_host(behaviours={"api:1": Behaviour(stops_in=None)}, check_model=True)
    pod = the_pod(cluster)
    assert cluster.kubectl.delete(f"pod/{pod.metadata.name}")
    cluster.run_for(1)
    assert cluster.inject("crash_host", "cp1")
    cluster.run_for(31)
    sandbox = sandbox_of(cluster, pod)
    assert sandbox is None or sandbox.state == "stopped"


@pytest.mark.parametrize("behaviour", ["deny: no", "slow 60"])
def test_a_status_that_a_webhook_blocked_arrives_afterwards(sole_host, behaviour):
    cluster = sole_host()
    pod = the_pod(cluster)
    assert cluster.kubectl.apply(status_webhook(behaviour))
    crash_container(cluster, pod)
    cluster.run_for(1)
    assert container(cluster, pod).state == "running"
    assert the_pod(cluster).status == pod.status

    assert cluster.kubectl.apply(status_webhook("allow"))
    cluster.run_for(11)
    assert the_pod(cluster).status.container_statuses[0].restart_count == 1


def test_a_slow_status_write_is_completed(sole_host):
    cluster = sole_host(check_model=True)
    assert cluster.kubectl.apply(status_webhook("slow 3"))
    crash_container(cluster, the_pod(cluster))
    cluster.run_for(12)
    status = the_pod(cluster).status.container_statuses[0]
    assert (status.restart_count, status.ready) == (1, True)


@pytest.mark.costly
def test_blocked_pods_do_not_use_up_the_workers(full):
    cluster = full(hosts=1)
    assert cluster.kubectl.scale("web", 15)
    cluster.run_for(5)
    assert cluster.inject("crash_host", "cp1")
    for pod in cluster.state.objects("Pod"):
        crash_container(cluster, pod)
    cluster.run_for(20)
    assert len(cluster.state.serving_pods("web")) == 15


def test_a_restarted_kubelet_knows_no_pods_until_it_has_listed_them(sole_host):
    cluster = sole_host()
    pod = the_pod(cluster)
    kubelet = f"kubelet-{pod.spec.node_name}"
    assert cluster.inject("crash_host", "cp1")
    assert cluster.inject("crash_process", kubelet)
    assert cluster.heal("crash_process", kubelet)
    cluster.run_for(20)
    assert container(cluster, pod).state == "running"
    crash_container(cluster, pod)
    cluster.run_for(20)
    assert container(cluster, pod).state == "ended"

    cluster.heal()
    assert cluster.run_until(lambda _: container(cluster, pod).state == "running", within=20)
