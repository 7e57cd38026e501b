"""Waits and reports allow for a controller's back-off. ``tests/fidelity`` has its delays."""

import pytest

from tests.fidelity.conftest import start
from tests.fidelity.objects import manifest, workload
from tests.fidelity.test_retries import pods, quota, reject_for, webhook, with_settings
from tests.report.explanation.test_outage_chain import explain
from wavetank import ControlPlaneConfig, KubeConfig
from wavetank.invariants.own.trial_sync import built_in_controller
from wavetank.model.client.work_queues import WORK_QUEUES
from wavetank.report.explanation.history import History
from wavetank.report.explanation.services import explain_service
from wavetank.report.explanation.workloads import explain_workload
from wavetank.stateful import FullMachine, KubeMachine
from wavetank.stateful.passes.plain_summary import describe_plain_run

__all__ = ["start"]

pytestmark = pytest.mark.slow


class Recovers(KubeMachine):
    start_converged = True

    def teardown(self):
        assert len(self.state.ready_pods("web")) == 2


def exceed_quota(start, seconds, **options):
    cluster = start(quota({"pods": "1"}), workload(), **options)
    assert cluster.kubectl.scale("web", 2)
    cluster.run_for(seconds)
    return cluster


def raise_quota(cluster):
    assert cluster.kubectl.patch("resourcequota/quota", {"spec": {"hard": {"pods": "9"}}})


def causes(cluster):
    history = History.of_state(cluster.state)
    return "\n".join(each.text for each in explain_workload(history, "Deployment default/web"))


def test_each_work_queue_belongs_to_a_built_in_controller():
    assert [built_in_controller(name).name for name in WORK_QUEUES] == list(WORK_QUEUES)


@pytest.mark.costly
def test_converge_waits_for_a_retry_unless_it_has_a_deadline(start):
    cluster = exceed_quota(start, 700)
    raise_quota(cluster)
    assert not cluster.converge(max_rounds=5)
    assert "replicaset-controller is in back-off" in causes(cluster)
    assert cluster.converge()


@pytest.mark.costly
def test_a_retry_that_would_fail_again_is_neither_awaited_nor_blamed(start):
    cluster = exceed_quota(start, 700)
    began = cluster.state.clock
    assert not cluster.converge()
    assert cluster.state.clock - began == 300
    assert "back-off" not in causes(cluster)


@pytest.mark.costly
def test_the_recovery_phase_waits_for_the_longest_back_off(start):
    raise_quota(exceed_quota(start, 1320, machine=Recovers))


@pytest.mark.costly
def test_converge_waits_for_each_back_off_of_a_rollout(start):
    surging = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 1}}
    web = workload(replicas=3, strategy=surging)
    cluster = start(quota({"pods": "3"}), web, durations={"web": {"shutdown": 25}})
    began = cluster.state.clock
    assert cluster.kubectl.set_image("web", "app:v2")
    assert cluster.converge()
    assert cluster.state.clock - began > 600


@pytest.mark.costly
def test_only_the_recovery_phase_waits_for_a_controller_that_has_given_up(start):
    cluster = start(webhook("deny: closed", "replicasets"), machine=Recovers)
    reject_for(cluster, 180, workload(replicas=2))
    assert not cluster.converge()
    assert "deployment-controller has given up on Deployment web" in causes(cluster)


def test_a_failed_wait_names_the_back_off_and_the_past_rejection(start):
    cluster = exceed_quota(start, 180)
    raise_quota(cluster)

    def wait():
        assert cluster.run_until(lambda state: len(state.ready_pods("web")) == 2, within=60)

    cause, _ = explain(cluster, "wait", wait)
    assert "a retry would succeed, but is not due for 88 s" in cause
    assert "the API server rejected a new Pod" in cause


def test_a_cause_names_the_back_off_of_a_service(start):
    cluster = start(webhook("deny: closed", "endpointslices"), workload())
    spec = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
    reject_for(cluster, 40, manifest("Service", "web", spec=spec))
    cluster.run_for(1)
    (cause,) = explain_service(History.of_state(cluster.state), cluster.state.get("Service", "web"))
    assert cause.text.startswith("endpointslice-controller is in back-off")


def test_a_cause_names_the_back_off_of_a_mount(start):
    cluster = start()
    assert cluster.kubectl.apply(workload(pod=with_settings()))
    cluster.run_for(40)
    assert "back-off" not in causes(cluster)
    assert cluster.kubectl.apply(manifest("ConfigMap", "late"))
    cluster.run_for(1)
    assert "the kubelet's back-off delays the next mount" in causes(cluster)


def test_a_missing_image_is_pulled_at_doubling_intervals(start):
    cluster = start(config=KubeConfig(missing_images=("app:v1",)))
    assert cluster.kubectl.apply(workload())
    cluster.run_for(5)
    pulls = []
    for second in range(10, 170, 10):
        before = pod_revisions(cluster)
        cluster.run_for(10)
        if pod_revisions(cluster) != before:  # each attempt reports ErrImagePull
            pulls.append(second)
    assert pulls == [10, 30, 70, 150]


def pod_revisions(cluster):
    return [e.mod_revision for e in cluster.state.store.keys.values() if e.value.kind == "Pod"]


def test_an_idle_replica_set_has_no_timer(start):
    cluster = start(workload())
    assert cluster.kubectl.set_image("web", "app:v2")
    cluster.run_for(30)
    assert not cluster.state.processes["replicaset-controller"].later


@pytest.mark.costly
@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet", "Job"])
def test_overlapping_syncs_violate_no_built_in_invariant(start, kind):
    cluster = start(webhook("slow 3"), control_plane=ControlPlaneConfig())
    names = ("a", "b", "other")
    for name in names:
        assert cluster.kubectl.apply(workload(kind, name))
    cluster.run_for(30)
    assert all(pods(cluster, name) for name in names)
    assert "used a second worker" in describe_plain_run("test", cluster)


@pytest.mark.costly
def test_workers_wait_for_a_slow_disk_together(start):
    topology = ControlPlaneConfig(hosts=1)
    cluster = start(
        workload(name="a"), workload(name="b"), machine=FullMachine, control_plane=topology
    )
    for name in "ab":
        assert cluster.kubectl.set_image(name, "app:v2")
    cluster.inject("slow_disk", 1, 1)
    cluster.run_for(1)
    assert len(cluster.state.plane.processes["deployment-controller"].running) == 2
    cluster.run_for(40)
    assert cluster.converge()
