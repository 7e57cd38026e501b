"""StatefulSets."""

from tests.conformance_list.objects import (
    NEW_IMAGE,
    READINESS_PROBE,
    container,
    labels_patch,
    pod,
    pod_spec,
    template_patch,
    workload,
)

ALL_PODS = ["web-0", "web-1", "web-2"]


def stateful_set(**spec):
    return workload("StatefulSet", pods=pod_spec(container(readinessProbe=READINESS_PROBE)), **spec)


def scale_while_unready(cluster, replicas):
    """Make every pod unready, scale the set, and return its pods ten seconds later."""
    for name in cluster.names("Pod"):
        assert cluster.inject("lose_readiness", f"default/{name}")
    cluster.wait_for_ready(0)
    assert cluster.kubectl.scale("web", replicas)
    cluster.run_for(10)
    return cluster.names("Pod")


def next_pods(cluster):
    """Return the pods once one has been added or removed."""
    before = cluster.names("Pod")
    cluster.wait(lambda: cluster.names("Pod") != before)
    return cluster.names("Pod")


def test_151_statefulset_burst_scaling(start):
    """A Parallel set scales up and down although its pods are unready."""
    cluster = start(stateful_set(podManagementPolicy="Parallel"))
    assert scale_while_unready(cluster, 3) == ALL_PODS
    assert cluster.heal()
    cluster.wait_for_ready(3)
    assert scale_while_unready(cluster, 0) == []


def test_152_statefulset_scaling(start):
    """An ordered set waits for unready pods, and then scales by ordinal."""
    cluster = start(stateful_set())
    assert scale_while_unready(cluster, 3) == ["web-0"]
    assert cluster.heal()
    assert next_pods(cluster) == ["web-0", "web-1"]
    cluster.wait_for_ready(3)
    assert scale_while_unready(cluster, 0) == ALL_PODS
    assert cluster.heal()
    assert next_pods(cluster) == ["web-0", "web-1"]
    assert next_pods(cluster) == ["web-0"]
    assert next_pods(cluster) == []


def test_153_statefulset_recreate_failed_pod(cluster):
    """A pod that the kubelet rejects for its host port is recreated until the port is free."""
    listener = container(ports=[{"containerPort": 8080, "hostPort": 8080}])
    cluster.apply(pod("blocker", listener, app="blocker", nodeName="n1"))
    cluster.wait_for_ready(1)
    cluster.apply(workload("StatefulSet", pods=pod_spec(listener, nodeName="n1")))
    cluster.wait_for("Pod/web-0", "status.phase", "Failed")
    rejected = cluster.get("Pod/web-0")
    cluster.wait(lambda: cluster.get("Pod/web-0").uid != rejected.uid)
    cluster.delete("Pod/blocker", force=True)
    cluster.wait_for("Pod/web-0", "status.phase", "Running")


def test_155_statefulset_list_patch_and_delete_a_collection_of_statefulsets(start):
    """A StatefulSet is patched, listed by label and deleted."""
    cluster = start(stateful_set())
    cluster.patch(
        "StatefulSet/web",
        labels_patch(patched="yes") | template_patch(container(image=NEW_IMAGE), replicas=2),
    )
    cluster.wait(lambda: cluster.ready_images() == [NEW_IMAGE, NEW_IMAGE])
    [listed] = cluster.state.objects("StatefulSet", labels={"patched": "yes"})
    assert cluster.kubectl.delete(listed)
    assert not cluster.list("StatefulSet")
