"""Who is taken for lost, when its pods have to leave, and when nobody has to."""

import pytest
from attrs import evolve

from wavetank.model.api.coordination import NODE_LEASE_NAMESPACE, Lease, LeaseSpec
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodSpec, PodStatus, with_ready_condition
from wavetank.model.api.selectors import Taint, Toleration
from wavetank.model.apiserver.requests import Delete, Update, UpdateStatus
from wavetank.model.cluster.config import example_node
from wavetank.model.controllers.node_lifecycle import MONITOR_QUEUE_KEY, NODE_LIFECYCLE_CONTROLLER
from wavetank.model.controllers.taint_eviction import UNREACHABLE_TAINT_KEY, min_toleration_seconds
from wavetank.model.controllers.zones import (
    NODE_EVICTION_INTERVAL,
    SECONDARY_EVICTION_INTERVAL,
    ZoneState,
    node_eviction_interval,
    zone_state,
)


def lease(node: str, at: int) -> Lease:
    return Lease(ObjectMeta(node, NODE_LEASE_NAMESPACE), LeaseSpec(node, renew_time=at))


def pod_on(node: str, name: str = "web", *tolerations: Toleration) -> Pod:
    status = with_ready_condition(PodStatus("Running"), True, 0)
    return Pod(ObjectMeta(name, uid=name), PodSpec(node_name=node, tolerations=tolerations), status)


class Cluster:
    """Nodes in one zone, those that are heard of, and what is asked for them."""

    def __init__(self, lifecycle, nodes: int, *pods: Pod) -> None:
        self.lifecycle = lifecycle
        self.names = [f"n{number}" for number in range(1, nodes + 1)]
        lifecycle.sees(*(example_node(name, "zone-a") for name in self.names), *pods)
        self.passes(0, *self.names)

    def passes(self, seconds: int, *heard: str) -> list:
        """So many seconds later these nodes have renewed their leases; what is asked is done."""
        self.lifecycle.now += seconds
        self.lifecycle.sees(*(lease(name, self.lifecycle.now) for name in heard))
        self.lifecycle.process = evolve(self.lifecycle.process, queue=(MONITOR_QUEUE_KEY,))
        asked = self.lifecycle.works()
        self.lifecycle.sees(*(a.obj for a in asked if isinstance(a, Update | UpdateStatus)))
        return asked

    def emptied(self) -> list[str]:
        """The nodes whose pods have to leave."""
        nodes: dict[str, Node] = self.lifecycle.objects["Node"]
        return [
            name
            for name, node in nodes.items()
            if any(
                (t.key, t.effect) == (UNREACHABLE_TAINT_KEY, "NoExecute") for t in node.spec.taints
            )
        ]


def test_node_without_heartbeat_is_unknown_and_its_pods_not_ready(driven) -> None:
    cluster = Cluster(driven(NODE_LIFECYCLE_CONTROLLER), 2, pod_on("n1"))
    assert cluster.passes(50, "n2") == []
    node, pod = (each.obj for each in cluster.passes(1, "n2"))
    assert (node.metadata.name, node.status.ready) == ("n1", "Unknown")
    assert (pod.metadata.name, pod.status.ready) == ("web", False)
    (tainted,) = cluster.passes(5, "n2")
    assert [taint.effect for taint in tainted.obj.spec.taints] == ["NoSchedule", "NoExecute"]
    assert cluster.passes(0, "n2") == []  # it sees the taint, and begins to count
    assert cluster.passes(299, "n2") == []
    assert cluster.passes(1, "n2")[1:] == [Delete("Pod", "default/web")]


def test_taints_are_removed_when_node_heartbeats_resume(driven) -> None:
    cluster = Cluster(driven(NODE_LIFECYCLE_CONTROLLER), 2)
    cluster.passes(51, "n2")
    cluster.passes(5, "n2")
    cluster.lifecycle.sees(example_node("n1", "zone-a"))  # as its kubelet tells
    tainted = evolve(example_node("n1", "zone-a").spec, taints=(Taint(UNREACHABLE_TAINT_KEY),))
    cluster.lifecycle.sees(evolve(example_node("n1", "zone-a"), spec=tainted))
    (opened,) = cluster.passes(5, "n1", "n2")
    assert opened.obj.spec.taints == ()


def test_node_evictions_in_a_zone_are_rate_limited(driven) -> None:
    cluster = Cluster(driven(NODE_LIFECYCLE_CONTROLLER), 5)
    cluster.passes(51, "n3", "n4", "n5")
    cluster.passes(5, "n3", "n4", "n5")
    assert cluster.emptied() == ["n1"]
    cluster.passes(5, "n3", "n4", "n5")
    assert cluster.emptied() == ["n1"]
    cluster.passes(5, "n3", "n4", "n5")
    assert cluster.emptied() == ["n1", "n2"]


def test_no_pod_is_evicted_when_all_nodes_are_unreachable(driven) -> None:
    """It is the master that is cut off (kubernetes/kubernetes#28832)."""
    cluster = Cluster(driven(NODE_LIFECYCLE_CONTROLLER), 2)
    cluster.passes(51, "n2")
    cluster.passes(5)
    assert cluster.emptied() == ["n1"]
    cluster.passes(60)
    cluster.passes(5)
    assert cluster.emptied() == []


def test_eviction_is_timed_by_the_taint_with_toleration_seconds() -> None:
    """It has stood another one for ever, for however long that has been there."""
    for_ever = Toleration("dedicated", "Exists")
    pod = pod_on("n1", "db", for_ever)
    dedicated, lost = (
        Taint("dedicated", "", "NoExecute"),
        Taint(UNREACHABLE_TAINT_KEY, "", "NoExecute"),
    )
    assert min_toleration_seconds(pod, [dedicated]) is None
    assert min_toleration_seconds(pod, [dedicated, lost]) == 300
    assert min_toleration_seconds(pod_on("n1"), [dedicated, lost]) == 0


def test_toleration_seconds_count_from_own_taint_not_the_first_taint(driven) -> None:
    lifecycle = driven(NODE_LIFECYCLE_CONTROLLER)
    cluster = Cluster(lifecycle, 2, pod_on("n1", "db", Toleration("dedicated", "Exists")))
    dedicated = Taint("dedicated", "", "NoExecute")
    node = example_node("n1", "zone-a")
    lifecycle.sees(evolve(node, spec=evolve(node.spec, taints=(dedicated,))))
    assert cluster.passes(310, "n1", "n2") == []
    cluster.passes(51, "n2")
    cluster.passes(5, "n2")
    assert cluster.emptied() == ["n1"]
    assert cluster.passes(0, "n2") == []
    assert cluster.passes(299, "n2") == []
    reported, deleted = cluster.passes(1, "n2")
    assert reported.obj.status.conditions[-1].reason == "DeletionByTaintManager"
    assert deleted == Delete("Pod", "default/db")


@pytest.mark.parametrize(
    ("ready", "silent", "state"),
    [
        (3, 0, ZoneState.NORMAL),
        (1, 2, ZoneState.NORMAL),
        (2, 3, ZoneState.PARTIAL),
        (3, 3, ZoneState.NORMAL),
        (0, 1, ZoneState.FULL),
        (0, 0, ZoneState.NORMAL),
    ],
)
def test_zone_state_from_ready_and_unready_node_counts(
    ready: int, silent: int, state: ZoneState
) -> None:
    assert zone_state(ready, silent) is state


def test_evictions_slow_or_stop_in_a_partially_disrupted_zone() -> None:
    assert node_eviction_interval(ZoneState.NORMAL, 5, 50) == NODE_EVICTION_INTERVAL
    assert node_eviction_interval(ZoneState.FULL, 5, 50) == NODE_EVICTION_INTERVAL
    assert node_eviction_interval(ZoneState.PARTIAL, 51, 50) == SECONDARY_EVICTION_INTERVAL
    assert node_eviction_interval(ZoneState.PARTIAL, 50, 50) is None
