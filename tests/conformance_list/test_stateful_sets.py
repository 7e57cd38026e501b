"""StatefulSets."""

from tests.conformance_list.objects import (
    IMAGE,
    NEW_IMAGE,
    READINESS_PROBE,
    container,
    labels_patch,
    pod,
    pod_spec,
    template_patch,
    workload,
)
from wavetank import Behaviour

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
    slow = Behaviour(opens_after=3, stops_in=3)  # or a real cluster takes two steps between reads
    cluster = start(stateful_set(), behaviours={IMAGE: slow})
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


def test_154_statefulset_scale_subresource(cluster):
    """A write to `scale` changes a StatefulSet's replicas.

    A test cannot read the subresource.
    """
    cluster.apply(workload("StatefulSet", replicas=1))
    cluster.wait_for("StatefulSet/web", "status.readyReplicas", 1)
    assert cluster.kubectl.scale("web", 2)
    assert cluster.get("StatefulSet/web")["spec.replicas"] == 2
    cluster.patch("StatefulSet/web", {"spec": {"replicas": 4}}, subresource="scale")
    cluster.wait_for("StatefulSet/web", "status.replicas", 4)


def versions_of_pods(cluster):
    return [
        (each["spec.containers.0.image"], each["metadata.labels.controller-revision-hash"])
        for each in cluster.list("Pod")
    ]


def test_156_statefulset_rolling_update_with_partition(cluster):
    """Only pods from the partition up are updated, and a deleted pod returns with its revision."""

    def strategy(partition):
        return {
            "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": partition}}
        }

    cluster.apply(workload("StatefulSet", replicas=3, **strategy(3)))
    cluster.wait_for_ready(3)
    assert cluster.kubectl.set_image("web", NEW_IMAGE)
    cluster.run_for(10)
    status = cluster.get("StatefulSet/web")["status"]
    old, new = (IMAGE, status["currentRevision"]), (NEW_IMAGE, status["updateRevision"])
    assert status["currentRevision"] != status["updateRevision"]
    assert versions_of_pods(cluster) == [old] * 3
    for partition in (2, 1, 0):
        cluster.patch("StatefulSet/web", {"spec": strategy(partition)})
        cluster.run_for(10)
        assert versions_of_pods(cluster) == [old] * partition + [new] * (3 - partition)
        if partition == 2:
            cluster.delete("Pod/web-0")
            cluster.delete("Pod/web-2")
            cluster.wait_for_ready(3)
            assert versions_of_pods(cluster) == [old, old, new]
    cluster.wait_for("StatefulSet/web", "status.currentRevision", status["updateRevision"])


def test_157_statefulset_rolling_update(cluster):
    """Pods are updated from the last to the first, and an earlier template reuses its revision."""

    def roll_to(image):
        before = versions_of_pods(cluster)
        assert cluster.inject("lose_readiness", "default/web-1")
        cluster.wait_for_ready(2)
        assert cluster.kubectl.set_image("web", image)
        cluster.run_for(10)
        assert versions_of_pods(cluster) == before
        cluster.heal()
        cluster.wait_for("Pod/web-2", "spec.containers.0.image", image)
        assert versions_of_pods(cluster)[:2] == before[:2]
        assert cluster.kubectl.rollout_status("web")
        revision = cluster.get("StatefulSet/web")["status.updateRevision"]
        cluster.wait_for("StatefulSet/web", "status.currentRevision", revision)
        assert versions_of_pods(cluster) == [(image, revision)] * 3
        return revision

    cluster.apply(
        workload(
            "StatefulSet", pods=pod_spec(container(readinessProbe=READINESS_PROBE)), replicas=3
        )
    )
    cluster.wait_for_ready(3)
    first = cluster.get("StatefulSet/web")["status.currentRevision"]
    assert roll_to(NEW_IMAGE) != first
    assert roll_to(IMAGE) == first
