"""How the scheduler scores nodes: pods that request nothing are spread all the same."""

import pytest

from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Container, Pod, PodSpec, ResourceRequirements
from wavetank.model.cluster.config import example_node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler import node_aggregates, score_plugins
from wavetank.model.scheduler.node_selection import select_node
from wavetank.model.scheduler.snapshot import (
    existing_pod_scoring_requests,
    incoming_pod_scoring_requests,
    take_snapshot,
    with_assumed_pods,
)

NODES = [example_node(name, "a") for name in ("n1", "n2", "n3")]


def test_pods_without_requests_do_not_all_go_to_one_node() -> None:
    snapshot, places = take_snapshot(NODES, ()), []
    for number in range(3):
        pod = Pod(ObjectMeta(f"web-{number}"), PodSpec((Container("main", "web:1"),)))
        node = select_node(pod, snapshot).node
        snapshot = with_assumed_pods(snapshot, [(pod, node)])
        places.append(node)
    assert sorted(places) == ["n1", "n2", "n3"]


@pytest.mark.costly
def test_cached_scores_choose_the_same_nodes_as_fresh_ones(monkeypatch):
    def place_all():
        nodes = [
            example_node(f"n{n}", "a") for n in range(node_aggregates.MIN_NODES_FOR_CACHING + 5)
        ]
        snapshot, places = take_snapshot(nodes, ()), []
        for number in range(150):
            requests = FrozenMap({"cpu": 100 + 150 * (number % 3), "memory": 2**20 * (number % 2)})
            container = Container("main", "web:1", resources=ResourceRequirements(requests))
            pod = Pod(ObjectMeta(f"web-{number}"), PodSpec((container,)))
            places.append(select_node(pod, snapshot).node)
            snapshot = with_assumed_pods(snapshot, [(pod, places[-1])])
        return places

    with_memory = place_all()
    monkeypatch.setattr(
        score_plugins, "cached_node_scores", lambda of_nodes, *arguments: of_nodes(*arguments)
    )
    assert with_memory == place_all()
    assert len(set(with_memory)) > node_aggregates.MIN_NODES_FOR_CACHING


def test_pod_level_requests_count_on_a_node_but_not_for_the_incoming_pod():
    containers = (
        Container("a", "web:1", resources=ResourceRequirements(FrozenMap({"memory": 2**20}))),
        Container("b", "web:1"),
    )
    whole = ResourceRequirements(FrozenMap({"cpu": 3000}))
    pod = Pod(ObjectMeta("web"), PodSpec(containers, resources=whole))
    assert dict(existing_pod_scoring_requests(pod)) == {"pods": 1, "cpu": 3000, "memory": 2**20}
    assert dict(incoming_pod_scoring_requests(pod)) == {
        "pods": 1,
        "cpu": 200,
        "memory": 201 * 2**20,
    }
