"""Scheduling."""

import json

from tests.conformance_list.cluster import Cluster
from tests.conformance_list.objects import (
    NODES,
    container,
    labels_patch,
    manifest,
    pod,
    pod_spec,
    with_metadata,
    workload,
)


def on_node(name, node, *containers, **spec):
    return pod(name, *containers, nodeSelector={"kubernetes.io/hostname": node}, **spec)


def with_host_port(name, address, protocol="TCP"):
    port = {"containerPort": 8080, "hostPort": 54321, "hostIP": address, "protocol": protocol}
    return on_node(name, "n1", container(ports=[port]))


def assert_unschedulable(cluster, name, cause):
    cluster.run_for(10)
    found = cluster.get(f"Pod/{name}")
    assert not found["spec.nodeName"]
    assert found.condition("PodScheduled")["reason"] == "Unschedulable"
    events = [each for each in cluster.list("Event") if each["involvedObject.name"] == name]
    assert any(each["reason"] == "FailedScheduling" and cause in each["message"] for each in events)


def prepare_preemption(cluster, slots):
    """Add three priorities, and an extended resource to each node."""
    for name, value in {"low": 1, "medium": 100, "high": 1000}.items():
        cluster.apply(manifest("PriorityClass", name, "scheduling.k8s.io/v1", value=value))
    for name in NODES:
        cluster.patch(
            f"Node/{name}",
            {"status": {"capacity": {"example.com/slot": slots}}},
            subresource="status",
        )


SLOT_USER = container(resources={"limits": {"example.com/slot": "1"}})


def test_159_conformance_tests_minimum_number_of_nodes(tank_simulation, tmp_path):
    """A cluster whose manifests have no Node gets at least two without taints."""
    path = tmp_path / "web.json"
    path.write_text(json.dumps(workload("Deployment")))
    nodes = Cluster(tank_simulation(path)).list("Node")
    assert sum(each.is_true("Ready") and not each["spec.taints"] for each in nodes) >= 2


def test_210_scheduling_hostport_matching_and_hostip_and_protocol_not_matching(cluster):
    """Pods share a host port on one node if their addresses or protocols differ.

    A test cannot connect to a host port.
    """
    cluster.apply(
        with_host_port("a", "127.0.0.1"),
        with_host_port("b", "192.0.2.1"),
        with_host_port("c", "192.0.2.1", "UDP"),
    )
    assert {each["spec.nodeName"] for each in cluster.wait_for_ready(3)} == {"n1"}


def test_277_pod_eviction_toleration_limits(cluster):
    """A NoExecute taint evicts each pod when its own toleration ends."""
    taint = {"key": "maintenance", "value": "yes", "effect": "NoExecute"}
    for name, seconds in {"brief": 5, "patient": 25}.items():
        cluster.apply(on_node(name, "n1", tolerations=[{**taint, "tolerationSeconds": seconds}]))
    cluster.wait_for_ready(2)
    cluster.patch("Node/n1", {"spec": {"taints": [taint]}})
    cluster.run_for(4)
    assert len(cluster.ready_pods()) == 2
    cluster.run_for(20)
    assert [each.name for each in cluster.ready_pods()] == ["patient"]
    cluster.wait(lambda: not cluster.list("Pod"), within=10)


def test_346_scheduler_resource_limits(cluster):
    """A pod stays pending if no node has enough CPU left."""
    large = container(resources={"requests": {"cpu": "2800m"}})
    cluster.apply(*(on_node(f"filler-{name}", name, large) for name in NODES))
    cluster.wait_for_ready(2)
    cluster.apply(pod("extra", large))
    assert_unschedulable(cluster, "extra", "Insufficient cpu")


def test_347_scheduler_node_selector_matching(cluster):
    """A pod runs on the node that has just got the label which it selects."""
    cluster.patch("Node/n2", labels_patch(pool="web"))
    cluster.apply(pod("web", nodeSelector={"pool": "web"}))
    [running] = cluster.wait_for_ready(1)
    assert running["spec.nodeName"] == "n2"


def test_348_scheduler_node_selector_not_matching(cluster):
    """A pod stays pending if its selector matches no node."""
    cluster.apply(pod("web", nodeSelector={"pool": "absent"}))
    assert_unschedulable(cluster, "web", "node affinity/selector")


def test_349_scheduling_hostport_and_protocol_match_default_hostip(cluster):
    """A host port on 0.0.0.0 conflicts with that port on any address."""
    cluster.apply(with_host_port("first", "0.0.0.0"))
    cluster.wait_for_ready(1)
    cluster.apply(with_host_port("second", "192.0.2.1"))
    assert_unschedulable(cluster, "second", "free ports")


def test_352_scheduler_basic_preemption(cluster):
    """In a full cluster, an important pod displaces only the pod of the lowest priority."""
    prepare_preemption(cluster, slots="2")
    cluster.apply(on_node("victim", "n2", SLOT_USER, priorityClassName="low"))
    for name, node in {"a": "n1", "b": "n1", "c": "n2"}.items():
        cluster.apply(on_node(name, node, SLOT_USER, priorityClassName="medium"))
    cluster.wait_for_ready(4)
    cluster.apply(pod("urgent", SLOT_USER, priorityClassName="high"))
    cluster.wait(lambda: cluster.get("Pod/urgent").is_true("Ready"))
    assert [each.name for each in cluster.ready_pods()] == ["a", "b", "c", "urgent"]


def test_354_disruptiontarget_condition_is_added_to_the_preempted_pod(cluster):
    """A preempted pod gets the condition `DisruptionTarget`."""
    prepare_preemption(cluster, slots="1")
    victim = on_node("victim", "n1", SLOT_USER, priorityClassName="low")
    cluster.apply(with_metadata(victim, finalizers=["example.com/keep"]))
    cluster.wait_for_ready(1)
    cluster.apply(on_node("urgent", "n1", SLOT_USER, priorityClassName="high"))
    cluster.wait(lambda: cluster.get("Pod/victim")["metadata.deletionTimestamp"])
    assert (
        cluster.get("Pod/victim").condition("DisruptionTarget")["reason"] == "PreemptionByScheduler"
    )
    cluster.patch("Pod/victim", {"metadata": {"finalizers": None}})
    cluster.wait(lambda: not cluster.get("Pod/victim"))


def test_278_removing_a_taint_cancels_eviction(cluster):
    """A pod stays if a NoExecute taint is removed before its toleration ends."""
    taint = {"key": "example.com/evict", "value": "yes", "effect": "NoExecute"}
    cluster.apply(pod("a", tolerations=[taint | {"tolerationSeconds": 20}]))
    [running] = cluster.wait_for_ready(1)
    cluster.patch(f"Node/{running['spec.nodeName']}", {"spec": {"taints": [taint]}})
    cluster.run_for(10)
    cluster.patch(f"Node/{running['spec.nodeName']}", {"spec": {"taints": None}})
    cluster.run_for(60)
    assert [each.uid for each in cluster.ready_pods()] == [running.uid]


def offer_slots(cluster, count):
    """Give n1 an extended resource, and create the PriorityClasses p1 to p4."""
    slots = {"example.com/slot": str(count)}
    cluster.patch(
        "Node/n1", {"status": {"capacity": slots, "allocatable": slots}}, subresource="status"
    )
    for value in range(1, 5):
        cluster.apply(manifest("PriorityClass", f"p{value}", "scheduling.k8s.io/v1", value=value))


def using_slots(count):
    slots = {"example.com/slot": str(count)}
    return container(resources={"requests": slots, "limits": slots})


def test_350_preemption_execution_path(cluster):
    """A pod preempts the two lowest of three ReplicaSets, and each creates one replacement."""
    offer_slots(cluster, 100)
    for name, slots in (("p1", 20), ("p2", 30), ("p3", 45)):
        pods = pod_spec(using_slots(slots), priorityClassName=name)
        cluster.apply(workload("ReplicaSet", name, pods, app=name, replicas=1))
    seen = {each.uid: each["metadata.labels.app"] for each in cluster.wait_for_ready(3)}
    cluster.apply(pod("p4", using_slots(50), app="p4", priorityClassName="p4"))
    for _ in range(10):
        cluster.run_for(1)
        seen |= {each.uid: each["metadata.labels.app"] for each in cluster.list("Pod")}
    assert sorted(seen.values()) == ["p1", "p1", "p2", "p2", "p3", "p4"]
    assert [each["metadata.labels.app"] for each in cluster.ready_pods()] == ["p3", "p4"]


def test_353_preemption_by_a_critical_pod(cluster):
    """A critical pod in kube-system preempts only the pod with the lowest priority."""
    offer_slots(cluster, 5)
    cluster.apply(*(pod(name, using_slots(2), priorityClassName=name) for name in ("p1", "p2")))
    cluster.wait_for_ready(2)
    critical = pod("critical", using_slots(2), priorityClassName="system-cluster-critical")
    cluster.apply(with_metadata(critical, namespace="kube-system"))
    cluster.wait_for("Pod/kube-system/critical", "status.phase", "Running")
    assert sorted(cluster.names("Pod")) == ["critical", "p2"]
