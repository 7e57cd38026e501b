"""DaemonSets."""

from tests.conformance_list.objects import (
    IMAGE,
    NEW_IMAGE,
    NODES,
    container,
    labels_patch,
    manifest,
    pod_spec,
    template_patch,
    workload,
)
from wavetank import KubeConfig


def test_107_daemonset_rollback(start):
    """Rolling back a stuck update keeps the pods that it had not reached."""
    cluster = start(workload("DaemonSet"), config=KubeConfig(missing_images=("absent:v1",)))
    assert cluster.kubectl.set_image("web", "absent:v1")
    cluster.run_for(30)
    [untouched] = cluster.ready_pods()
    assert cluster.kubectl.set_image("web", IMAGE)
    cluster.wait(lambda: cluster.ready_images() == [IMAGE, IMAGE])
    assert untouched.uid in [each.uid for each in cluster.ready_pods()]


def test_109_daemonset_creation(cluster):
    """Each node gets one pod, and another if that is deleted."""
    cluster.apply(workload("DaemonSet"))
    cluster.wait_for("DaemonSet/web", "status.numberReady", 2)
    deleted = cluster.ready_pods()[0]
    cluster.delete(f"Pod/{deleted.name}")
    pods = cluster.wait_for_ready(2)
    assert {each["spec.nodeName"] for each in pods} == set(NODES)
    assert deleted.uid not in [each.uid for each in pods]


def test_110_daemonset_rollingupdate(start):
    """A rolling update replaces one pod at a time, and records a second revision."""
    cluster = start(workload("DaemonSet"))
    assert cluster.kubectl.set_image("web", NEW_IMAGE)
    cluster.wait(lambda: cluster.ready_images() in ([], [NEW_IMAGE, NEW_IMAGE]))
    label = "metadata.labels.controller-revision-hash"
    revisions = {each[label]: each["revision"] for each in cluster.list("ControllerRevision")}
    assert sorted(revisions.values()) == [1, 2]
    assert [revisions[each[label]] for each in cluster.ready_pods()] == [2, 2]


def test_099_controllerrevision_lifecycle(cluster):
    """A DaemonSet numbers a new revision after the highest one, even if a user has made that."""

    def revisions():
        return sorted(each["revision"] for each in cluster.list("ControllerRevision", app="web"))

    cluster.apply(workload("DaemonSet"))
    cluster.wait_for_ready(2)
    [first] = cluster.list("ControllerRevision", app="web")
    assert first.owners == ["web"]
    cluster.patch(f"ControllerRevision/{first.name}", labels_patch(state="patched"))
    assert cluster.names("ControllerRevision", state="patched") == [first.name]
    metadata = {
        "labels": {"app": "web", "controller-revision-hash": "copy"},
        "ownerReferences": first["metadata.ownerReferences"],
    }
    cluster.apply(
        manifest(
            "ControllerRevision", "web-copy", "apps/v1", metadata, data=first["data"], revision=2
        )
    )
    assert revisions() == [1, 2]
    cluster.delete(f"ControllerRevision/{first.name}")
    cluster.patch("ControllerRevision/web-copy", labels_patch(state="updated"))
    assert revisions() == [2]
    cluster.patch("DaemonSet/web", template_patch(container(image=NEW_IMAGE)))
    cluster.wait(lambda: revisions() == [2, 3])
    cluster.delete("ControllerRevision/web-copy")
    cluster.run_for(60)
    assert revisions() == [3]


def test_105_daemonset_list_and_delete(cluster):
    """A DaemonSet can be found by its label and deleted."""
    cluster.apply(workload("DaemonSet"))
    cluster.wait_for("DaemonSet/web", "status.numberReady", 2)
    assert cluster.names("DaemonSet", app="web") == ["web"]
    cluster.delete("DaemonSet/web")
    assert not cluster.list("DaemonSet", app="web")


def test_106_daemonset_failed_pod_creation(cluster):
    """A daemon pod whose phase is set to Failed is deleted and replaced."""
    cluster.apply(workload("DaemonSet"))
    failed = cluster.wait_for_ready(2)[0]
    cluster.patch(f"Pod/{failed.name}", {"status": {"phase": "Failed"}}, subresource="status")
    cluster.wait(lambda: failed.uid not in [each.uid for each in cluster.list("Pod")])
    assert {each["spec.nodeName"] for each in cluster.wait_for_ready(2)} == set(NODES)


def test_108_daemonset_node_selection(cluster):
    """Daemon pods follow changes of the nodes' labels and of the node selector."""
    cluster.apply(
        workload(
            "DaemonSet",
            pods=pod_spec(nodeSelector={"pool": "a"}),
            updateStrategy={"type": "OnDelete"},
        )
    )
    cluster.run_for(10)
    assert not cluster.list("Pod")
    cluster.patch("Node/n2", labels_patch(pool="a"))
    assert cluster.wait_for_ready(1)[0]["spec.nodeName"] == "n2"
    cluster.patch("Node/n2", labels_patch(pool="b"))
    cluster.wait(lambda: not cluster.list("Pod"))
    template = {"spec": {"nodeSelector": {"pool": "b"}}}
    cluster.patch(
        "DaemonSet/web",
        {"spec": {"template": template, "updateStrategy": {"type": "RollingUpdate"}}},
    )
    assert cluster.wait_for_ready(1)[0]["spec.nodeName"] == "n2"
    cluster.wait_for("DaemonSet/web", "status.numberReady", 1)
