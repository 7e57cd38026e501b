"""Deployments."""

from tests.conformance_list.objects import (
    IMAGE,
    NEW_IMAGE,
    container,
    pod_spec,
    template_patch,
    workload,
)
from wavetank import KubeConfig

WEB = "Deployment/web"
REVISION = "deployment.kubernetes.io/revision"


def test_115_deployment_revisionhistorylimit(start):
    """With `revisionHistoryLimit: 0`, an adopted ReplicaSet is deleted after the rollout."""
    cluster = start(workload("ReplicaSet", "old"))
    cluster.apply(
        workload("Deployment", pods=pod_spec(container(image=NEW_IMAGE)), revisionHistoryLimit=0)
    )
    cluster.wait(lambda: not cluster.get("ReplicaSet/old"))
    assert len(cluster.list("ReplicaSet")) == 1
    assert cluster.ready_images() == [NEW_IMAGE]


def test_117_deployment_rollover(start):
    """A new template takes over from a rollout that is stuck."""
    cluster = start(workload("ReplicaSet", "old"), config=KubeConfig(missing_images=("absent:v1",)))
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    cluster.apply(
        workload(
            "Deployment",
            pods=pod_spec(container(image="absent:v1")),
            strategy=strategy,
            minReadySeconds=10,
        )
    )
    cluster.run_for(20)
    assert cluster.get(WEB)["metadata.annotations"][REVISION] == "1"
    assert [each["spec.replicas"] for each in cluster.list("ReplicaSet")] == [1, 1]
    assert cluster.kubectl.set_image("web", NEW_IMAGE)
    assert cluster.kubectl.rollout_status("web", timeout=60)
    assert cluster.get(WEB)["metadata.annotations"][REVISION] == "2"
    assert sorted(each["spec.replicas"] for each in cluster.list("ReplicaSet")) == [0, 0, 1]
    assert cluster.ready_images() == [NEW_IMAGE]


def test_118_deployment_completes_the_lifecycle_of_a_deployment(cluster):
    """A Deployment follows a patch and an update, and repairs a patched status."""
    cluster.apply(workload("Deployment", replicas=2))
    cluster.wait_for(WEB, "status.readyReplicas", 2)
    cluster.patch(WEB, template_patch(container(image=NEW_IMAGE), replicas=1))
    cluster.wait(lambda: cluster.ready_images() == [NEW_IMAGE])
    cluster.apply(workload("Deployment", replicas=2))
    assert cluster.kubectl.rollout_status("web", timeout=60)
    assert cluster.ready_images() == [IMAGE, IMAGE]
    cluster.patch(
        WEB, {"status": {"readyReplicas": 1, "availableReplicas": 1}}, subresource="status"
    )
    assert cluster.get(WEB)["status.readyReplicas"] == 1
    cluster.wait_for(WEB, "status.readyReplicas", 2)
    cluster.delete(WEB)
    assert not cluster.get(WEB)
