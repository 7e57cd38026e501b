"""What pods and nodes prefer decides among the nodes where there is room."""

from __future__ import annotations

from attrs import evolve

from wavetank.model.api.affinity import (
    Affinity,
    PodAffinity,
    PodAffinityTerm,
    WeightedPodAffinityTerm,
)
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Container, ContainerPort, Pod, PodSpec
from wavetank.model.api.selectors import LabelSelector, Taint
from wavetank.model.cluster.config import example_node
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.node_selection import select_node
from wavetank.model.scheduler.snapshot import take_snapshot

N1, N2 = (example_node(name, "a") for name in ("n1", "n2"))
NEAR = PodAffinityTerm(LabelSelector(FrozenMap({"app": "db"})), "kubernetes.io/hostname")


def pod(name: str, node: str = "", app: str = "web", **spec: object) -> Pod:
    wanted = PodSpec((Container("main", "web:1"),), node_name=node)
    return Pod(ObjectMeta(name, labels=FrozenMap({"app": app})), evolve(wanted, **spec))


def with_prefer_no_schedule(node: Node) -> Node:
    return evolve(node, spec=evolve(node.spec, taints=(Taint("busy", "", "PreferNoSchedule"),)))


def test_prefer_no_schedule_node_is_chosen_last() -> None:
    assert select_node(pod("web"), take_snapshot([N1, N2], [])).node == "n1"
    assert (
        select_node(pod("web"), take_snapshot([with_prefer_no_schedule(N1), N2], [])).node == "n2"
    )


def test_preferred_pod_affinity_decides_the_node() -> None:
    there = [pod("db", "n2", app="db")]
    liked = PodAffinity(preferred=(WeightedPodAffinityTerm(100, NEAR),))
    assert select_node(pod("web"), take_snapshot([N1, N2], there)).node == "n1"
    near = pod("web", affinity=Affinity(pod_affinity=liked))
    assert select_node(near, take_snapshot([N1, N2], there)).node == "n2"


def test_pods_with_equal_requests_do_not_share_filter_results() -> None:
    """A port of the node is taken although a pod without one has just been let in there."""
    ports = (Container("main", "web:1", ports=(ContainerPort(80, host_port=80),)),)
    snapshot = take_snapshot([N1, N2], [pod("a", "n1", containers=ports)])
    assert select_node(pod("b"), snapshot).node == "n2"
    assert select_node(pod("c", containers=ports), snapshot).node == "n2"
    full = take_snapshot([N1], [pod("a", "n1", containers=ports)])
    assert select_node(pod("b"), full).node == "n1"
    decision = select_node(pod("c", containers=ports), full)
    node, refusals = decision.node, decision.refusals
    assert not node
    assert "free ports" in refusals["n1"].reasons[0]
