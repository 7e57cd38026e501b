"""How the scheduler scores nodes: pods that request nothing are spread all the same."""

from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec
from wavetank.model.cluster.config import example_node
from wavetank.model.scheduler.decision import decide
from wavetank.model.scheduler.snapshot import take_snapshot, with_assumed

NODES = [example_node(name, "a") for name in ("n1", "n2", "n3")]


def test_pods_without_requests_do_not_all_go_to_one_node() -> None:
    snapshot, places = take_snapshot(NODES, ()), []
    for number in range(3):
        pod = Pod(ObjectMeta(f"web-{number}"), PodSpec((Container("main", "web:1"),)))
        node = decide(pod, snapshot).node
        snapshot = with_assumed(snapshot, [(pod, node)])
        places.append(node)
    assert sorted(places) == ["n1", "n2", "n3"]
