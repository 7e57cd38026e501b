"""Garbage collection."""

from tests.conformance_list.objects import manifest, owner_reference, pod, with_metadata, workload


def test_056_garbage_collector_delete_deployment_propagation_policy_background(cluster):
    """Deleting a Deployment removes its ReplicaSet and pods."""
    cluster.apply(workload("Deployment", replicas=2))
    cluster.wait_for_ready(2)
    cluster.delete("Deployment/web", cascade="background")
    cluster.wait(lambda: not cluster.list("ReplicaSet") and not cluster.list("Pod"))


def test_057_garbage_collector_delete_replication_controller_propagation_policy_background(cluster):
    """Deleting a ReplicationController removes its pods."""
    cluster.apply(workload("ReplicationController", replicas=2))
    cluster.wait_for_ready(2)
    cluster.delete("ReplicationController/web", cascade="background")
    cluster.wait(lambda: not cluster.list("Pod"))


def test_058_garbage_collector_delete_replication_controller_after_owned_pods(cluster):
    """After a foreground deletion, the owner outlasts its pods."""
    cluster.apply(workload("ReplicationController", replicas=4))
    cluster.wait_for_ready(4)
    cluster.delete("ReplicationController/web", cascade="foreground")
    assert cluster.get("ReplicationController/web")["metadata.finalizers"] == ["foregroundDeletion"]
    cluster.wait(lambda: not cluster.get("ReplicationController/web"))
    assert not cluster.list("Pod")


def test_059_garbage_collector_dependency_cycle(cluster):
    """Pods that own each other in a cycle are all collected."""
    cluster.apply(pod("a"), pod("b"), pod("c"))
    for name, owner in {"a": "c", "b": "a", "c": "b"}.items():
        reference = owner_reference(
            cluster.get(f"Pod/{owner}"), controller=True, blockOwnerDeletion=True
        )
        cluster.patch(f"Pod/{name}", {"metadata": {"ownerReferences": [reference]}})
    cluster.delete("Pod/a", cascade="foreground")
    cluster.wait(lambda: not cluster.list("Pod"), within=150)


def test_060_garbage_collector_multiple_owners(cluster):
    """A pod with a second owner survives the foreground deletion of the first."""
    cluster.apply(
        workload("ReplicationController", replicas=4),
        workload("ReplicationController", "keeper", app="keeper", replicas=0),
    )
    shared = [each.name for each in cluster.wait_for_ready(4)[:2]]
    reference = owner_reference(cluster.get("ReplicationController/keeper"))
    for name in shared:
        cluster.patch(f"Pod/{name}", {"metadata": {"ownerReferences": [reference]}})
    cluster.delete("ReplicationController/web", cascade="foreground")
    cluster.wait(lambda: not cluster.get("ReplicationController/web"))
    assert cluster.names("Pod") == shared
    assert [each.owners for each in cluster.ready_pods()] == [["keeper"], ["keeper"]]


def test_061_garbage_collector_delete_deployment_propagation_policy_orphan(cluster):
    """An orphaning deletion leaves a Deployment's ReplicaSet without an owner."""
    cluster.apply(workload("Deployment", replicas=2))
    cluster.wait_for_ready(2)
    cluster.delete("Deployment/web", cascade="orphan")
    cluster.run_for(30)
    assert not cluster.get("Deployment/web")
    assert [each.owners for each in cluster.list("ReplicaSet")] == [[]]
    assert len(cluster.ready_pods()) == 2


def test_062_garbage_collector_delete_replication_controller_propagation_policy_orphan(cluster):
    """An orphaning deletion leaves a ReplicationController's pods running."""
    cluster.apply(workload("ReplicationController", replicas=3))
    cluster.wait_for_ready(3)
    cluster.delete("ReplicationController/web", cascade="orphan")
    cluster.run_for(30)
    assert not cluster.get("ReplicationController/web")
    assert [each.owners for each in cluster.ready_pods()] == [[], [], []]


def test_070_namespace_deletion_removes_pods(cluster):
    """A namespace that is deleted and created again has no pods."""
    namespace = manifest("Namespace", "shop")
    cluster.apply(namespace)
    cluster.wait(lambda: cluster.get("ServiceAccount/shop/default"))
    cluster.apply(with_metadata(pod("web"), namespace="shop"))
    cluster.wait_for_ready(1)
    cluster.delete("Namespace/shop")
    cluster.wait(lambda: not cluster.get("Namespace/shop"))
    cluster.apply(namespace)
    assert not cluster.list("Pod")
