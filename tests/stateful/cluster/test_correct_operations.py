"""On the correct model, no documented operation fails or warns in any class of machine."""

import pytest

from tests.stateful.apps import run_test
from wavetank.stateful import FullMachine, KubeMachine, NetworkMachine, RunbookMachine

pytestmark = [pytest.mark.costly, pytest.mark.filterwarnings("error")]

APP = """
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 8080}]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {mode: a}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: "web:v1", readinessProbe: {tcpSocket: {port: 8080}}}]
"""


def job(**spec):
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "once:v1"}]}
    spec["template"] = {"spec": pod}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "once"}, "spec": spec}


def pod(cluster):
    return cluster.state.pods_of("web")[0]


def busy(cluster):
    return pod(cluster).spec.node_name


def empty(cluster):
    used = {each.spec.node_name for each in cluster.state.objects("Pod")}
    return next(each for each in cluster.workers.names() if each not in used)


def roll_out(cluster):
    return cluster.kubectl.set_image("web", "web:v2") and cluster.kubectl.rollout_status("web")


def reboot(cluster, node):
    return cluster.workers.reboot(node) and cluster.workers.wait_until_ready(node)


def switch_off(cluster, node, seconds):
    assert cluster.workers.shut_down(node)
    cluster.run_for(seconds)
    return cluster.workers.power_on(node)


OPERATIONS = {
    "apply": lambda c: c.kubectl.apply(job()),
    "scale": lambda c: c.kubectl.scale("web", 3),
    "set_image": roll_out,
    "rollout_restart": lambda c: c.kubectl.rollout_restart("web"),
    "rollout_undo": lambda c: roll_out(c) and c.kubectl.rollout_undo("web"),
    "patch": lambda c: c.kubectl.patch("configmap/settings", {"data": {"mode": "b"}}),
    "delete pod": lambda c: c.kubectl.delete(pod(c)),
    "force delete pod": lambda c: c.kubectl.delete(pod(c), force=True),
    "delete deployment": lambda c: c.kubectl.delete("deployment/web", cascade="foreground"),
    "delete service": lambda c: c.kubectl.delete("service/web"),
    "delete node object": lambda c: c.kubectl.delete(f"node/{busy(c)}"),
    "evict": lambda c: c.kubectl.evict(pod(c)),
    "drain": lambda c: c.kubectl.drain(busy(c)),
    "cordon": lambda c: c.kubectl.cordon(busy(c)) and c.kubectl.uncordon(busy(c)),
    "add_node": lambda c: c.kubectl.add_node(),
    "delete_node": lambda c: c.kubectl.delete_node(busy(c)),
    "replace_node": lambda c: c.kubectl.replace_node(busy(c)),
    "upgrade_nodes": lambda c: c.kubectl.upgrade_nodes(),
    "get": lambda c: c.kubectl.scale("web", 1) and c.kubectl.get_pods() and c.kubectl.get_events(),
    "reboot": lambda c: reboot(c, busy(c)),
    "shut_down": lambda c: c.workers.shut_down(busy(c)),
    "power_on": lambda c: switch_off(c, busy(c), 120),
    "silent empty node": lambda c: switch_off(c, empty(c), 20),
    "expiring Job": lambda c: c.kubectl.apply(job(ttlSecondsAfterFinished=5)),
}

# The others need an earlier operation, or another cluster.
USER_OPERATIONS = (
    *("scale", "rollout", "apply", "delete_object", "delete_pod", "cordon", "drain", "remove_node"),
    *("taint_node", "remove_labels", "delete_with_policy", "switch_off_node", "rollout_restart"),
    *("replace_node", "upgrade_nodes", "delete_node"),
)


@pytest.mark.parametrize("operation", OPERATIONS)
@pytest.mark.parametrize("machine", [KubeMachine, NetworkMachine, FullMachine, RunbookMachine])
def test_plain_call(simulate_documents, machine, operation):
    options = {"durations": {"run": 20}} if operation == "expiring Job" else {}
    cluster = simulate_documents(APP, machine=machine, check_model=True, **options)
    assert OPERATIONS[operation](cluster)
    cluster.run_for(70)
    assert cluster.state.objects("ConfigMap")


@pytest.mark.parametrize("operation", USER_OPERATIONS)
def test_searched_operation(only_singles, operation):
    """A search ends with the recovery phase. This class has the most invariants that judge it."""

    class Network(NetworkMachine):
        start_converged = True
        faults = {}
        user_operations = [operation]
        max_user_operations = 1
        max_disturbances = 1
        vary = ()

    assert f"user operations: {operation}" in run_test(Network, stateful_step_count=10)
