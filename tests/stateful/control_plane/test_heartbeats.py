"""A node becomes NotReady when its heartbeats cannot succeed, never because they were skipped."""

import pytest

from tests.stateful.control_plane.observe import not_ready, seconds_until
from wavetank import ControlPlaneConfig, FullConfig, KubeConfig, Restrictions
from wavetank.core.runs.run import Run
from wavetank.invariants.checker import Checker
from wavetank.model.assembled.full import full_model
from wavetank.model.cluster.clock import PassTime
from wavetank.model.cluster.heartbeats import can_send_heartbeat, heartbeat_obstacle
from wavetank.model.cluster.obstacles import ObstacleKind
from wavetank.model.cluster.process_actions import CatchUp

pytestmark = pytest.mark.slow


def node_lease_webhook(behaviour):
    """Return a webhook that is called for the Leases of nodes, and not for those of controllers."""
    selector = {
        "key": "kubernetes.io/metadata.name",
        "operator": "NotIn",
        "values": ["kube-system"],
    }
    rule = {"apiGroups": ["coordination.k8s.io"], "apiVersions": ["*"], "resources": ["leases"]}
    hook = {
        "name": "guard.example.com",
        "sideEffects": "None",
        "timeoutSeconds": 30,
        "admissionReviewVersions": ["v1"],
        "clientConfig": {"url": "https://guard.example.com"},
        "namespaceSelector": {"matchExpressions": [selector]},
        "rules": [{**rule, "operations": ["UPDATE"]}],
    }
    annotations = {"webhook.wavetank/guard.example.com": behaviour}
    return {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingWebhookConfiguration",
        "metadata": {"name": "guard", "annotations": annotations},
        "webhooks": [hook],
    }


def test_a_dead_node_is_noticed_while_the_heartbeats_of_all_are_rejected(tank_simulation):
    cluster = tank_simulation("web.yaml")
    assert cluster.kubectl.apply(node_lease_webhook("deny: no"))
    cluster.run_for(10)
    assert heartbeat_obstacle(cluster.state, "n2").kind is ObstacleKind.WEBHOOK
    assert cluster.inject("crash_node", "n1")
    assert 40 <= seconds_until(cluster, lambda state: "n1" in not_ready(state)) <= 50
    cluster.run_for(15)
    assert not_ready(cluster.state) == ["n1"]


def test_a_new_status_gives_a_node_another_grace_period(tank_simulation):
    cluster = tank_simulation("web.yaml")
    assert cluster.kubectl.apply(node_lease_webhook("deny: no"))
    assert seconds_until(cluster, not_ready) is not None
    assert seconds_until(cluster, lambda state: not not_ready(state)) <= 10
    assert 50 < seconds_until(cluster, not_ready) <= 55


@pytest.mark.parametrize(("seconds", "is_lost"), [(3, False), (15, True)])
def test_a_webhook_must_answer_within_the_timeout_of_a_heartbeat(tank_simulation, seconds, is_lost):
    cluster = tank_simulation("web.yaml", control_plane=ControlPlaneConfig())
    assert cluster.kubectl.apply(node_lease_webhook(f"slow {seconds}"))
    assert bool(cluster.run_until(not_ready, within=120)) == is_lost


def test_skipped_heartbeats_count_until_a_fault_and_only_for_healthy_nodes(tank_simulation):
    cluster = tank_simulation("web.yaml")
    cluster.run_for(5)
    assert cluster.inject("cut_node", "n1")
    cluster._wavetank.advance(PassTime(310), as_is=True)
    assert cluster.inject("crash_node", "n2")
    cluster._wavetank.advance(CatchUp("node-lifecycle-controller"), as_is=True)
    assert not_ready(cluster.state) == ["n1"]
    assert 50 < seconds_until(cluster, lambda state: "n2" in not_ready(state)) <= 55


def test_nodes_are_lost_if_the_controller_gets_no_events(tank_simulation):
    cluster = tank_simulation("web.yaml")
    assert cluster.inject("stall_api_server", "api-1")
    assert can_send_heartbeat(cluster.state, "n1")
    assert 50 <= seconds_until(cluster, not_ready) <= 60


@pytest.mark.costly
def test_a_controller_that_outlasts_a_lost_quorum_marks_the_nodes(full):
    cluster = full(lease_duration=137, renew_deadline=107, retry_period=26)
    assert cluster.inject("crash", 2) and cluster.inject("crash", 3)
    cluster.run_for(70)
    assert heartbeat_obstacle(cluster.state.plane, "n3").kind is ObstacleKind.NO_QUORUM
    cluster.heal()
    assert cluster.run_until(not_ready, within=15)
    assert cluster.run_until(lambda state: not not_ready(state), within=60)


def test_time_passes_with_a_replicated_etcd_that_has_no_timing():
    model = full_model()
    config = FullConfig(kube=KubeConfig(precise_outages=True))
    run = Run(model, Restrictions(True, {}).apply(model, config), Checker.of(model, ()))
    start = run.state.clock
    run.step(PassTime(60))
    assert run.state.clock == start + 60
