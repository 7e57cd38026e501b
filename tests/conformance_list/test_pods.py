"""Pods."""

from ipaddress import ip_address

from tests.conformance_list.objects import (
    NEW_IMAGE,
    container,
    labels_patch,
    pod,
    pod_spec,
    with_metadata,
)

WEB = "Pod/web"


def test_290_pods_generation_500_updates(cluster):
    """After many updates in a row, the kubelet observes the last generation.

    It makes 19 updates instead of 499.
    """
    cluster.apply(pod("web", activeDeadlineSeconds=5000))
    cluster.wait_for_ready(1)
    for number in range(1, 20):
        cluster.patch(WEB, {"spec": {"activeDeadlineSeconds": 5000 - number}})
    assert cluster.get(WEB)["metadata.generation"] == 20
    cluster.wait_for(WEB, "status.observedGeneration", 20)


def test_291_pods_generation_updates(cluster):
    """Only a change of the spec raises a pod's generation, and the kubelet observes each."""
    cluster.apply(pod("web", initContainers=[container("init")]))
    [created] = cluster.wait_for_ready(1)
    assert created["metadata.generation"] == 1
    assert created["status.observedGeneration"] == 1
    changes = [
        {"tolerations": [{"key": "pool", "value": "web", "effect": "NoSchedule"}]},
        {"activeDeadlineSeconds": 5000},
        {"containers": [container(image=NEW_IMAGE)]},
        {"initContainers": [container("init", NEW_IMAGE)]},
    ]
    for generation, spec in enumerate(changes, start=2):
        cluster.patch(WEB, {"spec": spec})
        assert cluster.get(WEB)["metadata.generation"] == generation
        cluster.wait_for(WEB, "status.observedGeneration", generation, within=20)
    cluster.patch(WEB, {"metadata": {"annotations": {"seen": "yes"}, "generation": 1}})
    assert cluster.get(WEB)["metadata.generation"] == 5


def test_292_pods_qos(cluster):
    """A pod whose requests equal its limits is Guaranteed."""
    size = {"cpu": "100m", "memory": "100Mi"}
    cluster.apply(pod("web", container(resources={"requests": size, "limits": size})))
    assert cluster.get(WEB)["status.qosClass"] == "Guaranteed"


def test_293_pods_activedeadlineseconds(start):
    """A deadline that is added to a running pod ends it."""
    cluster = start(pod("web"))
    cluster.patch(WEB, {"spec": {"activeDeadlineSeconds": 5}})
    cluster.wait_for(WEB, "status.phase", "Failed")
    assert cluster.get(WEB)["status.reason"] == "DeadlineExceeded"


def test_294_pods_lifecycle(cluster):
    """A deleted pod is terminating before it disappears."""
    cluster.apply(pod("web"))
    assert cluster.names("Pod", app="web") == ["web"]
    cluster.wait_for(WEB, "status.phase", "Running")
    cluster.delete(WEB)
    assert cluster.get(WEB)["metadata.deletionTimestamp"]
    assert cluster.get(WEB)["metadata.deletionGracePeriodSeconds"] == 30
    cluster.wait(lambda: not cluster.list("Pod"))


def test_295_pods_update(start):
    """A running pod is found by its new label."""
    cluster = start(pod("web"))
    cluster.apply(pod("web", app="shop"))
    assert len(cluster.state.objects("Pod", labels={"app": "shop"})) == 1


def test_297_pods_delete_a_collection(start):
    """The pods with a label are listed and deleted."""
    cluster = start(pod("a"), pod("b"), pod("c"), pod("unrelated", app="other"))
    for each in cluster.state.objects("Pod", labels={"app": "web"}):
        assert cluster.kubectl.delete(each)
    cluster.wait(lambda: cluster.names("Pod") == ["unrelated"])


def test_300_pods_completes_the_lifecycle_of_a_pod_and_the_podstatus(start):
    """A pod is patched, and its kubelet corrects a status that a client has written."""
    cluster = start(pod("web"))
    cluster.patch(WEB, labels_patch(patched="yes") | {"spec": pod_spec(container(image=NEW_IMAGE))})
    cluster.run_for(10)
    assert cluster.ready_pods(patched="yes")[0]["spec.containers.0.image"] == NEW_IMAGE
    types = ("Ready", "ContainersReady")
    cluster.patch(
        WEB,
        {"status": {"conditions": [{"type": each, "status": "False"} for each in types]}},
        subresource="status",
    )
    assert not any(map(cluster.get(WEB).is_true, types))
    cluster.wait(lambda: all(map(cluster.get(WEB).is_true, types)))
    cluster.delete(WEB)
    cluster.wait(lambda: not cluster.get(WEB))


def test_289_pod_generation_graceful_delete(cluster):
    """A new pod has generation 1, whatever its manifest says, and a graceful deletion raises it."""
    cluster.apply(with_metadata(pod("a"), generation=100))
    assert cluster.wait_for_ready(1)[0]["metadata.generation"] == 1
    cluster.delete("Pod/a")
    assert cluster.get("Pod/a")["metadata.generation"] == 2


def test_298_pod_host_ip(cluster):
    """A running pod's status has the IP address of its host."""
    cluster.apply(pod("a"))
    [running] = cluster.wait_for_ready(1)
    assert not ip_address(running["status.hostIP"]).is_unspecified
    assert running["status.hostIPs"] == [{"ip": running["status.hostIP"]}]
