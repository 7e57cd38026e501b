"""Adding, deleting, replacing and upgrading nodes, and losing a zone."""

import pytest
from hypothesis.stateful import invariant

from tests.stateful.apps import (
    BUDGET,
    action_type_names,
    brief_counterexample,
    deployment,
    run_test,
    whole_search_for,
)
from wavetank import read_trace, replay, save_trace
from wavetank.core.errors import BadInput
from wavetank.stateful import FullMachine, KubeMachine, NetworkMachine

pytestmark = pytest.mark.slow

ZONE = "topology.kubernetes.io/zone"
AGENT = deployment("agent").replace("Deployment", "DaemonSet").replace("  replicas: 2\n", "")
AGENT = AGENT.replace("strategy", "updateStrategy")
DATABASE = """
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: disk}
provisioner: ebs.csi.aws.com
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: "db:v1", volumeMounts: [{name: d, mountPath: /d}]}]}
  volumeClaimTemplates:
  - metadata: {name: d}
    spec: {storageClassName: disk, accessModes: [ReadWriteOnce],
           resources: {requests: {storage: 1Gi}}}
"""


def node_names(cluster):
    return [node.metadata.name for node in cluster.state.objects("Node")]


def hosts(cluster, workload="web"):
    return sorted(pod.spec.node_name for pod in cluster.state.serving_pods(workload))


def test_an_applied_node_runs_pods(tank_simulation, app):
    cluster = tank_simulation(machine=app(deployment(pod="\n      nodeSelector: {}")))
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n4", "labels": {"a": "b"}}}
    assert cluster.kubectl.apply(node)
    assert "n4" in node_names(cluster)
    cluster.kubectl.apply(deployment(pod="\n      nodeSelector: {a: b}"))
    cluster.run_for(10)
    assert hosts(cluster) == ["n4", "n4"]


def test_add_node_copies_a_node(tank_simulation, app):
    cluster = tank_simulation(machine=app(AGENT))
    name = cluster.kubectl.add_node(like="n2", zone="zone-d", labels={"pool": "new"})
    labels = cluster.state.get("Node", name).metadata.labels
    assert (labels[ZONE], labels["pool"], labels["kubernetes.io/hostname"]) == (
        "zone-d",
        "new",
        name,
    )
    cluster.run_for(10)
    assert name in hosts(cluster, "agent")


@pytest.mark.costly
@pytest.mark.parametrize(
    "machine, surge",
    [
        (KubeMachine, True),
        (KubeMachine, False),
        pytest.param(NetworkMachine, True, marks=pytest.mark.slow),
        pytest.param(FullMachine, True, marks=pytest.mark.slow),
    ],
)
def test_an_upgrade_replaces_all_nodes_within_the_budget(tank_simulation, app, machine, surge):
    class Upgrade(app(deployment(replicas=3), BUDGET, AGENT, machine=machine)):
        sizes = frozenset()

        @invariant()
        def two_pods_serve(self):
            self.sizes |= {len(node_names(self))}
            assert len(hosts(self)) >= 2

    cluster = tank_simulation(machine=Upgrade)
    done = cluster.kubectl.upgrade_nodes(surge=surge)
    assert done
    assert list(done.new_nodes) == node_names(cluster) == ["n1-new", "n2-new", "n3-new"]
    assert cluster.sizes == {3, 4 if surge else 2}
    assert cluster.converge()
    assert cluster.run_until(lambda state: len(state.pods_of("agent")) == 3, within=120)


def test_a_blocked_drain_names_the_budget_and_continues_later(tank_simulation, app):
    cluster = tank_simulation(machine=app(deployment(spread=True), BUDGET))
    pod = cluster.state.ready_pods("web")[0]
    result = cluster.kubectl.delete_node(pod.spec.node_name)
    assert not result
    assert result.blocked_pods == (f"default/{pod.metadata.name}",)
    assert "PodDisruptionBudget default/web (2 healthy, 2 required)" in repr(result)
    cluster.kubectl.delete("pdb/web")
    cluster.run_for(30)
    assert pod.spec.node_name not in node_names(cluster)


def test_the_node_goes_when_its_drain_times_out(tank_simulation, app):
    cluster = tank_simulation(machine=app(deployment(spread=True), BUDGET))
    began = cluster.state.clock
    assert cluster.kubectl.replace_node(hosts(cluster)[0], drain_timeout=3600, boot_seconds=30)
    assert (cluster.state.clock - began, len(hosts(cluster))) == (3630, 1)
    assert cluster.run_until(lambda: len(hosts(cluster)) == 2, within=120)


def test_uncordoning_abandons_an_upgrade(tank_simulation, app):
    cluster = tank_simulation(machine=app(deployment(spread=True), BUDGET))
    assert not cluster.kubectl.upgrade_nodes()
    cluster.kubectl.uncordon(hosts(cluster)[0])
    cluster.run_for(10)
    assert not cluster.state.node_operations
    assert "n3" in node_names(cluster)


@pytest.mark.parametrize("zone, pods", [(None, 1), ("zone-d", 0)])
def test_a_volume_needs_a_replacement_in_its_zone(tank_simulation, app, zone, pods):
    cluster = tank_simulation(machine=app(DATABASE))
    assert cluster.kubectl.cordon("second-n1")
    assert cluster.kubectl.replace_node(hosts(cluster, "db")[0], zone=zone)
    cluster.run_for(420)
    assert len(hosts(cluster, "db")) == pods


def test_a_lost_zone_stays_down_until_it_is_healed(tank_simulation, app):
    cluster = tank_simulation(machine=app(AGENT))
    cluster.kubectl.add_node("n4", like="n1")
    cluster.run_for(10)
    assert cluster.inject("lose_zone", "zone-a")
    cluster.run_for(120)
    assert hosts(cluster, "agent") == ["n2", "n3"]
    assert cluster.heal("lose_zone", "zone-a")
    assert cluster.run_until(lambda: len(hosts(cluster, "agent")) == 4, within=60)


@pytest.mark.costly
@pytest.mark.parametrize(
    "options, action",
    [
        ({"user_operations": ["restart"]}, "RolloutRestart"),
        ({"user_operations": ["replace_node"]}, "ReplaceNode"),
        ({"user_operations": ["upgrade_nodes"]}, "UpgradeNodes"),
        ({"user_operations": ["delete_node"]}, "DeleteNode"),
        ({"faults": {"lose_zone": 1}}, "LoseZone"),
    ],
)
@pytest.mark.usefixtures("whole_search")
def test_timelines_try_each_by_name(app, tmp_path, options, action):
    class Single(app(deployment(replicas=1, strategy="Recreate"))):
        @invariant()
        def serves(self):
            assert hosts(self)

    trace = brief_counterexample(type("Single", (Single,), options))
    assert action_type_names(trace).count(action) == 1
    saved = read_trace(save_trace(trace, tmp_path))
    assert saved.actions == trace.actions
    assert replay(saved).outcome == "same"


@pytest.mark.costly
def test_a_budget_survives_upgrades_in_timelines_and_random_runs(app, monkeypatch):
    whole_search_for(monkeypatch, rules=3 * 20)
    probe = '"web:v1", readinessProbe: {tcpSocket: {port: 80}}'

    class Protected(app(deployment(replicas=3).replace('"web:v1"', probe), BUDGET)):
        user_operations = ["upgrade_nodes"]
        vary = ["durations"]
        max_disturbances = 1

        @invariant()
        def two_pods_serve(self):
            assert len(hosts(self)) >= 2

    assert "upgrade_nodes" in run_test(Protected, examples=3, stateful_step_count=20)


@pytest.mark.parametrize(
    "call, message",
    [
        (lambda k: k.replace_node("n9"), "unknown node 'n9'"),
        (lambda k: k.replace_node("n1", drain_timeout="1h"), "drain_timeout='1h': expected"),
        (lambda k: k.upgrade_nodes(at_once=0), "at_once=0: expected a number of 1"),
        (lambda k: k.upgrade_nodes(labels={"a b": "c"}), "label 'a b'"),
        (lambda k: k.add_node("n1"), "'n1' is not the name of a new node"),
        (lambda k: k.add_node("N 4"), "metadata.name"),
    ],
)
def test_bad_arguments_are_explained(tank_simulation, call, message):
    with pytest.raises(BadInput, match=message):
        call(tank_simulation().kubectl)


def test_smaller_nodes_leave_a_pod_pending(tank_simulation, app):
    requests = '"web:v1", resources: {requests: {memory: 1Gi}}'
    cluster = tank_simulation(machine=app(deployment(replicas=1).replace('"web:v1"', requests)))
    with pytest.raises(BadInput, match=r"unknown resource 'memroy'.*memory"):
        cluster.kubectl.upgrade_nodes(allocatable={"memroy": "1Gi"})
    assert cluster.kubectl.upgrade_nodes(allocatable={"memory": "512Mi"}, boot_seconds=0)
    assert not cluster.run_until(lambda: hosts(cluster), within=20)
    assert cluster.kubectl.replace_node("n1-new", allocatable={"memory": "2Gi"}, boot_seconds=0)
    assert cluster.run_until(lambda: hosts(cluster) == ["n1-new-new"], within=60)
