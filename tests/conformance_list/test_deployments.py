"""Deployments."""

from tests.conformance_list.objects import (
    IMAGE,
    NEW_IMAGE,
    READINESS_PROBE,
    container,
    pod_spec,
    template_patch,
    with_metadata,
    workload,
)
from wavetank import Behaviour, KubeConfig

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
    # The patch has changed the status, but a real controller may repair it before the next read.
    cluster.wait_for(WEB, "status.readyReplicas", 2)
    cluster.delete(WEB)
    assert not cluster.get(WEB)


def test_112_deployment_scale_subresource(cluster):
    """A write to `scale` changes a Deployment's replicas.

    A test cannot read the subresource.
    """
    cluster.apply(workload("Deployment", replicas=1))
    cluster.wait_for("Deployment/web", "status.readyReplicas", 1)
    assert cluster.kubectl.scale("web", 2)
    assert cluster.get("Deployment/web")["spec.replicas"] == 2
    cluster.patch("Deployment/web", {"spec": {"replicas": 4}}, subresource="scale")
    cluster.wait_for("Deployment/web", "status.replicas", 4)


def test_113_deployment_recreate(start):
    """With Recreate, old and new pods never run together."""
    cluster = start(behaviours={IMAGE: Behaviour(stops_in=5)})
    cluster.apply(workload("Deployment", replicas=2, strategy={"type": "Recreate"}))
    assert cluster.kubectl.rollout_status("web")
    assert cluster.kubectl.set_image("web", NEW_IMAGE)

    def images():
        active = (p for p in cluster.list("Pod") if p["status.phase"] in ("Pending", "Running"))
        return {each["spec.containers.0.image"] for each in active}

    cluster.wait(lambda: NEW_IMAGE in images())
    assert images() == {NEW_IMAGE}
    assert cluster.kubectl.rollout_status("web")


def test_114_deployment_rolling_update(cluster):
    """A Deployment adopts a ReplicaSet, continues its revision number, and replaces its pods."""
    key, revision = "deployment.kubernetes.io/revision", 3 * 10**18
    cluster.apply(
        with_metadata(workload("ReplicaSet", "old", replicas=1), annotations={key: str(revision)})
    )
    cluster.wait_for_ready(1)
    cluster.apply(workload("Deployment", pods=pod_spec(container(image=NEW_IMAGE)), replicas=1))
    assert cluster.kubectl.rollout_status("web")
    assert cluster.ready_images() == [NEW_IMAGE]
    assert cluster.get("Deployment/web")["metadata.annotations"][key] == str(revision + 1)
    assert [each.owners for each in cluster.list("ReplicaSet")] == [["web"], ["web"]]


def test_116_deployment_proportional_scaling(start):
    """Scaling a stuck rollout divides the new replicas in proportion to the ReplicaSets' sizes."""

    def sizes():
        return {
            each["spec.template.spec.containers.0.image"]: each["spec.replicas"]
            for each in cluster.list("ReplicaSet")
        }

    cluster = start(behaviours={NEW_IMAGE: Behaviour(opens_after=9999)})
    strategy = {"rollingUpdate": {"maxSurge": 3, "maxUnavailable": 2}}
    pods = pod_spec(container(readinessProbe=READINESS_PROBE))
    cluster.apply(workload("Deployment", pods=pods, replicas=10, strategy=strategy))
    assert cluster.kubectl.rollout_status("web")
    assert cluster.kubectl.set_image("web", NEW_IMAGE)
    cluster.run_for(5)
    assert sizes() == {IMAGE: 8, NEW_IMAGE: 5}
    assert cluster.kubectl.scale("web", 30)
    cluster.wait(lambda: sizes() == {IMAGE: 20, NEW_IMAGE: 13})
