"""kubectl."""

from tests.conformance_list.objects import (
    IMAGE,
    NEW_IMAGE,
    pod,
    workload,
)
from tests.conformance_list.results import cannot_be_expressed


@cannot_be_expressed
def test_173_kubectl_describe_pod_or_rc():
    """`kubectl describe` prints the main fields of several kinds.

    It tests kubectl's own output, and a test has no `describe`.
    """


@cannot_be_expressed
def test_175_kubectl_create_service_replication_controller():
    """`kubectl expose` derives a Service from another object.

    kubectl itself builds that Service, and a test has no `expose`.
    """


def test_177_kubectl_patch_to_annotate(start):
    """A patch annotates the running pods of a ReplicationController."""
    cluster = start(workload("ReplicationController", replicas=2))
    for name in cluster.names("Pod"):
        cluster.patch(f"Pod/{name}", {"metadata": {"annotations": {"seen": "yes"}}})
    cluster.run_for(5)
    assert [each["metadata.annotations.seen"] for each in cluster.ready_pods()] == ["yes", "yes"]


def test_178_kubectl_replace(start):
    """A pod that is read, edited and written back runs its new image."""
    cluster = start(pod("web"))
    edited = cluster.get("Pod/web")
    edited["spec.containers.0"]["image"] = NEW_IMAGE
    cluster.apply(dict(edited))
    assert cluster.get("Pod/web")["spec.containers.0.image"] == NEW_IMAGE
    cluster.wait_for("Pod/web", "status.containerStatuses.0.image", NEW_IMAGE)


def test_184_kubectl_replication_controller(cluster):
    """A ReplicationController runs its replicas until it is deleted by force."""
    cluster.apply(workload("ReplicationController", replicas=2))
    cluster.wait(lambda: cluster.ready_images() == [IMAGE, IMAGE])
    cluster.delete("ReplicationController/web", force=True)
    cluster.wait(lambda: not cluster.list("ReplicationController") and not cluster.list("Pod"))


def test_185_kubectl_scale_replication_controller(cluster):
    """`kubectl scale` removes and adds the pods of a ReplicationController."""
    cluster.apply(workload("ReplicationController", replicas=2))
    cluster.wait_for_ready(2)
    for replicas in (1, 2):
        assert cluster.kubectl.scale("rc/web", replicas)
        cluster.wait_for_ready(replicas)
