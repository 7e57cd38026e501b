"""DaemonSets."""

from tests.conformance_list.objects import IMAGE, NEW_IMAGE, NODES, workload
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
