"""In-place resize."""

from tests.conformance_list.objects import (
    container,
    pod,
)
from tests.conformance_list.results import cannot_be_expressed


def sized(name, millicores, mebibytes):
    size = {"cpu": f"{millicores}m", "memory": f"{mebibytes}Mi"}
    return container(name, resources={"requests": size, "limits": size})


THREE_CONTAINERS = [sized("a", 20, 40), sized("b", 20, 40), sized("c", 20, 40)]


def assert_runs_with(cluster, containers):
    cluster.run_for(10)
    found = cluster.get("Pod/web")
    wanted = [each["resources"] for each in containers]
    assert [each["resources"] for each in found["spec.containers"]] == wanted
    assert [each.get("resources") for each in found["status.containerStatuses"]] == wanted
    assert {each["restartCount"] for each in found["status.containerStatuses"]} == {0}
    assert found["status.observedGeneration"] == found["metadata.generation"]
    assert not found.condition("PodResizePending")
    assert not found.condition("PodResizeInProgress")


def assert_resizes(cluster, before, after):
    cluster.apply(pod("web", *before))
    assert_runs_with(cluster, before)
    for containers in (after, before):
        cluster.patch("Pod/web", {"spec": {"containers": containers}}, subresource="resize")
        assert_runs_with(cluster, containers)


def test_281_in_place_pod_resize_burstable_pod_resized_with_equivalents(cluster):
    """The status shows a resize between the smallest amounts of CPU."""
    before = container(resources={"requests": {"cpu": "2m"}, "limits": {"cpu": "10m"}})
    after = container(resources={"requests": {"cpu": "1m"}, "limits": {"cpu": "5m"}})
    assert_resizes(cluster, [before], [after])


def test_282_in_place_pod_resize_guaranteed_pods_with_multiple_containers_net_increase(cluster):
    """Two containers grow and one shrinks, without a restart."""
    assert_resizes(
        cluster, THREE_CONTAINERS, [sized("a", 25, 45), sized("b", 25, 45), sized("c", 15, 35)]
    )


def test_283_in_place_pod_resize_guaranteed_pods_with_multiple_containers_net_decrease(cluster):
    """One container grows and two shrink, without a restart."""
    assert_resizes(
        cluster, THREE_CONTAINERS, [sized("a", 25, 45), sized("b", 15, 35), sized("c", 15, 35)]
    )


def test_284_in_place_pod_resize_guaranteed_pods_with_multiple_containers_various_operations(
    cluster,
):
    """CPU and memory change in different directions, without a restart."""
    assert_resizes(
        cluster, THREE_CONTAINERS, [sized("a", 25, 40), sized("b", 15, 45), sized("c", 25, 45)]
    )


@cannot_be_expressed
def test_285_in_place_pod_resize_read_and_replace_endpoints():
    """A PUT to `resize` resizes a pod, and a GET of it returns the pod.

    Those verbs are its subject, and a test can only patch a subresource.
    """


def test_280_resize_six_containers(cluster):
    """One resize adds, raises and lowers the resources of six containers, and another undoes it."""

    def containers(sizes):
        return [container(f"c{index}", resources=each) for index, each in enumerate(sizes)]

    low, middle, high = ({"cpu": f"{n}m", "memory": f"{n}Mi"} for n in (20, 30, 40))
    both = {"requests": middle, "limits": high}
    before = [{}, {"requests": low}, {"requests": low}, {"requests": high}, both, both]
    after = [
        {"requests": low},
        both,
        {"requests": high},
        {"requests": low},
        both | {"requests": low},
        both | {"limits": middle},
    ]
    cluster.apply(pod("a", *containers(before)))
    cluster.wait_for_ready(1)
    for sizes in (after, after[:2] + before[2:]):
        cluster.patch("Pod/a", {"spec": {"containers": containers(sizes)}}, subresource="resize")
        cluster.run_for(10)
        statuses = cluster.get("Pod/a")["status.containerStatuses"]
        assert [each.get("resources") for each in statuses] == sizes
        assert not any(each["restartCount"] for each in statuses)
