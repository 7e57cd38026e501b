"""Deletions, evictions and their timers. Each test also runs unchanged on a real cluster."""

import json

import pytest

from tests.conformance_list.cluster import Cluster
from tests.conformance_list.objects import (
    IMAGE,
    manifest,
    node,
    owner_reference,
    pod,
    pod_spec,
    with_metadata,
    workload,
)
from wavetank import Behaviour

pytestmark = pytest.mark.slow


@pytest.fixture
def start(tank_simulation, tmp_path):
    def start_cluster(*objects, **options):
        path = tmp_path / "cluster.yaml"
        path.write_text("\n---\n".join(map(json.dumps, objects)))
        return Cluster(tank_simulation(path, check_model=True, **options))

    return start_cluster


def pod_webhook(operation):
    """Return a webhook that denies this operation on every pod."""
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"]}
    hook = {
        "name": "gate.example.com",
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        "clientConfig": {"service": {"name": "gate", "namespace": "gate"}},
        "rules": [rule | {"operations": [operation]}],
    }
    metadata = {"annotations": {"webhook.wavetank/gate.example.com": "deny: closed"}}
    version = "admissionregistration.k8s.io/v1"
    return manifest("ValidatingWebhookConfiguration", "gate", version, metadata, webhooks=[hook])


def toleration(key, seconds):
    return {"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": seconds}


def test_a_deleted_pod_is_terminal_and_not_ready_before_it_is_removed(start):
    killed = pod("killed", terminationGracePeriodSeconds=6)
    cluster = start(node("n1"), pod("exits"), killed, behaviours={IMAGE: Behaviour(stops_in=8)})
    cluster.delete("Pod/exits")
    cluster.delete("Pod/killed")
    cluster.apply(pod_webhook("DELETE"))  # the kubelet cannot remove the objects
    cluster.wait_for("Pod/killed", "status.phase", "Failed", within=15)
    cluster.wait_for("Pod/exits", "status.phase", "Succeeded", within=15)
    assert [each.condition("Ready")["status"] for each in cluster.list("Pod")] == ["False"] * 2
    cluster.delete("ValidatingWebhookConfiguration/gate")
    cluster.wait(lambda: not cluster.list("Pod"), within=30)


def definition(kind, replicas_path):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    version = {"name": "v1", "served": True, "storage": True, "schema": schema}
    if replicas_path:
        scale = {"specReplicasPath": replicas_path, "statusReplicasPath": ".status.replicas"}
        version["subresources"] = {"scale": scale}
    names = {"kind": kind, "plural": f"{kind.lower()}s"}
    spec = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [version]}
    name = f"{names['plural']}.example.com"
    return manifest("CustomResourceDefinition", name, "apiextensions.k8s.io/v1", spec=spec)


CUSTOM_OWNERS = [
    # The kind, its specReplicasPath, the owner's spec, the budget, and the evictions of three pods.
    ("Store", ".spec.size.pods", {"size": {"pods": 2}, "replicas": 3}, {"maxUnavailable": 1}, 2),
    ("StatefulSet", ".spec.replicas", {"replicas": 4}, {"minAvailable": "50%"}, 1),
    ("ReplicaSet", ".spec.replicas", {"replicas": 3}, {"maxUnavailable": 1}, 1),
    ("Unset", ".spec.replicas", {}, {"maxUnavailable": 1}, 0),
    ("Unscalable", "", {"replicas": 3}, {"maxUnavailable": 1}, 0),
]


@pytest.mark.costly
def test_a_budget_reads_the_scale_of_a_custom_owner(start):
    cluster = start(node("n1"), *(definition(kind, path) for kind, path, *_ in CUSTOM_OWNERS))
    cluster.run_for(35)  # a real controller discovers new kinds every 30 s
    for kind, _, spec, _, _ in CUSTOM_OWNERS:
        app = kind.lower()
        cluster.apply(manifest(kind, app, "example.com/v1", spec=spec))
        owners = [
            owner_reference(cluster.get(f"{kind}.example.com/default/{app}"), controller=True)
        ]
        members = (pod(f"{app}-{number}", app=app) for number in range(3))
        cluster.apply(*(with_metadata(each, ownerReferences=owners) for each in members))
    cluster.wait_for_ready(3 * len(CUSTOM_OWNERS))
    for kind, _, _, limit, _ in CUSTOM_OWNERS:
        spec = {"selector": {"matchLabels": {"app": kind.lower()}}, **limit}
        cluster.apply(manifest("PodDisruptionBudget", kind.lower(), "policy/v1", spec=spec))
    cluster.run_for(5)
    for kind, *_, allowed in CUSTOM_OWNERS:
        evicted = [cluster.kubectl.evict(f"{kind.lower()}-{number}") for number in range(3)]
        assert sum(evicted) == allowed, kind


def test_a_toleration_runs_from_the_binding_and_ends_on_time(start):
    tainted = node("n1") | {"spec": {"taints": [{"key": "hello", "effect": "NoExecute"}]}}
    cluster = start(tainted)
    cluster.apply(workload("Deployment", pods=pod_spec(tolerations=[toleration("hello", 11)])))
    seen = set()

    def has_fourth_pod():
        seen.update(each.uid for each in cluster.list("Pod"))
        return len(seen) >= 4

    began = cluster.state.clock
    cluster.wait(has_fourth_pod)
    assert 32 <= cluster.state.clock - began <= 38


def test_a_terminating_pod_serves_on_a_partitioned_node(start):
    cluster = start(node("n1"), node("n2"), workload("Deployment"))
    (first,) = cluster.list("Pod")
    assert cluster.kubectl.cordon(first["spec.nodeName"])
    assert cluster.inject("cut_node", first["spec.nodeName"])
    cluster.delete(f"Pod/{first.name}")
    cluster.wait(lambda: len(cluster.state.serving_pods("web")) == 2, within=20)
    assert cluster.heal()
    cluster.wait(lambda: len(cluster.state.serving_pods("web")) == 1)


@pytest.mark.parametrize("kind", ["ReplicaSet", "StatefulSet"])
def test_a_pod_becomes_available_while_its_owner_backs_off(start, kind):
    spec = {"podManagementPolicy": "Parallel"} if kind == "StatefulSet" else {}
    cluster = start(node("n1"), behaviours={IMAGE: Behaviour(opens_after=50)})
    probe = {"tcpSocket": {"port": 80}, "periodSeconds": 1}
    pods = pod_spec({"name": "main", "image": IMAGE, "readinessProbe": probe})
    cluster.apply(workload(kind, pods=pods, minReadySeconds=8, **spec))
    cluster.wait(
        lambda: [each for each in cluster.list("Pod") if each["status.phase"] == "Running"]
    )
    cluster.apply(pod_webhook("CREATE"))
    cluster.run_for(2)
    cluster.patch(f"{kind}/web", {"spec": {"replicas": 2}})
    cluster.run_for(12)
    for number in range(4):  # a retry within minReadySeconds would displace the pod's timer
        cluster.patch(f"{kind}/web", {"metadata": {"annotations": {"failures": str(number)}}})
    cluster.wait_for(f"{kind}/web", "status.readyReplicas", 1)
    cluster.wait_for(f"{kind}/web", "status.availableReplicas", 1, within=14)
