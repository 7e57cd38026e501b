"""ReplicaSets and ReplicationControllers."""

from tests.conformance_list.objects import (
    IMAGE,
    NEW_IMAGE,
    container,
    labels_patch,
    pod,
    quota,
    template_patch,
    workload,
)


def assert_scales(cluster, kind):
    cluster.apply(workload(kind, replicas=1))
    cluster.wait_for(f"{kind}/web", "status.readyReplicas", 1)
    cluster.patch(f"{kind}/web", {"spec": {"replicas": 2}}, subresource="scale")
    assert cluster.get(f"{kind}/web")["spec.replicas"] == 2
    cluster.wait_for_ready(2)


def assert_adopts(cluster, kind):
    cluster.apply(pod("orphan"))
    cluster.wait_for_ready(1)
    cluster.apply(workload(kind, replicas=1))
    cluster.wait_for("Pod/orphan", "metadata.ownerReferences.0.kind", kind)
    assert (
        cluster.get("Pod/orphan")["metadata.ownerReferences.0.uid"]
        == cluster.get(f"{kind}/web").uid
    )


def assert_releases(cluster):
    [owned] = cluster.wait_for_ready(1)
    assert owned.owners == ["web"]
    cluster.patch(f"Pod/{owned.name}", labels_patch(app="other"))
    cluster.wait(lambda: cluster.get(f"Pod/{owned.name}").owners == [])


def assert_serves(cluster, kind):
    cluster.apply(workload(kind, replicas=2))
    cluster.wait_for_ready(2)
    assert len(cluster.state.serving_pods("web", kind=kind)) == 2


def test_139_replicaset_is_created_replaced_and_patched(start):
    """A ReplicaSet follows an update and a patch of its replicas."""
    cluster = start(workload("ReplicaSet", replicas=1))
    cluster.apply(workload("ReplicaSet", replicas=2))
    cluster.wait_for("ReplicaSet/web", "status.readyReplicas", 2)
    cluster.patch("ReplicaSet/web", template_patch(container(image=NEW_IMAGE), replicas=3))
    cluster.wait_for("ReplicaSet/web", "status.availableReplicas", 3)
    assert cluster.ready_images() == [IMAGE, IMAGE, NEW_IMAGE]


def test_140_replicaset_completes_the_scaling_of_a_replicaset_subresource(cluster):
    """The `scale` subresource resizes a ReplicaSet."""
    assert_scales(cluster, "ReplicaSet")


def test_141_replica_set_adopt_matching_pods_and_release_non_matching_pods(cluster):
    """A ReplicaSet adopts a matching pod, and releases it when its label changes."""
    assert_adopts(cluster, "ReplicaSet")
    assert_releases(cluster)


def test_142_replicaset_list_and_delete_a_collection_of_replicasets(cluster):
    """A ReplicaSet is listed by label until it is deleted."""
    cluster.apply(workload("ReplicaSet", replicas=3))
    cluster.wait_for_ready(3)
    [listed] = cluster.state.objects("ReplicaSet", labels={"app": "web"})
    assert cluster.kubectl.delete(listed)
    assert not cluster.list("ReplicaSet")


def test_143_replica_set_run_basic_image(cluster):
    """Each pod of a ReplicaSet answers requests."""
    assert_serves(cluster, "ReplicaSet")


def test_145_replication_controller_adopt_matching_pods(cluster):
    """A ReplicationController adopts a matching pod."""
    assert_adopts(cluster, "ReplicationController")


def test_146_replication_controller_get_and_update_replicationcontroller_scale(cluster):
    """The `scale` subresource resizes a ReplicationController."""
    assert_scales(cluster, "ReplicationController")


def test_147_replication_controller_release_pods(cluster):
    """A ReplicationController releases a pod whose label changes."""
    cluster.apply(workload("ReplicationController", replicas=1))
    assert_releases(cluster)


def test_148_replication_controller_run_basic_image(cluster):
    """Each pod of a ReplicationController answers requests."""
    assert_serves(cluster, "ReplicationController")


def test_149_replication_controller_check_for_issues_like_exceeding_allocated_quota(cluster):
    """`ReplicaFailure` is set while a quota rejects a pod."""
    web = "ReplicationController/web"
    cluster.apply(quota({"pods": "2"}))
    cluster.wait_for("ResourceQuota/quota", "status.hard.pods", "2")
    cluster.apply(workload("ReplicationController", replicas=3))
    cluster.wait(lambda: cluster.get(web).is_true("ReplicaFailure"))
    cluster.patch(web, {"spec": {"replicas": 2}})
    cluster.wait(lambda: not cluster.get(web).condition("ReplicaFailure"))


def test_150_replicationcontroller_lifecycle(cluster):
    """A ReplicationController, its status and its scale can be patched, and it can be deleted."""
    reference = "ReplicationController/web"
    cluster.apply(workload("ReplicationController", replicas=1))
    cluster.wait_for(reference, "status.readyReplicas", 1)
    cluster.patch(reference, labels_patch(state="patched"))
    cluster.patch(
        reference, {"status": {"readyReplicas": 0, "availableReplicas": 0}}, subresource="status"
    )
    # The patch has changed the status, but a real controller may repair it before the next read.
    cluster.wait_for(reference, "status.readyReplicas", 1)
    cluster.patch(reference, {"spec": {"replicas": 2}}, subresource="scale")
    cluster.wait_for(reference, "status.readyReplicas", 2)
    assert cluster.names("ReplicationController", state="patched") == ["web"]
    cluster.delete(reference)
    cluster.wait(lambda: not cluster.get(reference))
