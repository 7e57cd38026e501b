"""Which pods are removed that nobody else removes."""

from attrs import evolve

from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.pod import Pod, PodSpec, PodStatus
from wavetank.model.api.selectors import Taint
from wavetank.model.apiserver.requests import Delete, Get, Request, Response, UpdateStatus
from wavetank.model.client.lifecycle import enqueue_due_keys
from wavetank.model.cluster.config import example_node
from wavetank.model.controllers.pod_gc import (
    GC_QUEUE_KEY,
    OUT_OF_SERVICE_TAINT,
    POD_GARBAGE_COLLECTOR,
    excess_terminated_pods,
)


def pod(name: str, phase: str = "Running", node: str = "n1", **metadata: int) -> Pod:
    return Pod(ObjectMeta(name, uid=name, **metadata), PodSpec(node_name=node), PodStatus(phase))


def enqueue_sweep(collector) -> None:
    collector.process = evolve(collector.process, queue=(GC_QUEUE_KEY,))


def advance_clock(collector, seconds: int) -> None:
    collector.now += seconds
    collector.process = enqueue_due_keys(collector.process, collector.now)


def not_found(request: Request) -> Response:
    return Response(404 if isinstance(request, Get) else 200)


def test_pods_of_a_deleted_node_are_marked_failed_and_deleted(driven) -> None:
    collector = driven(POD_GARBAGE_COLLECTOR)
    collector.sees(pod("a"), pod("b", node="n2"), example_node("n2", "zone-a"))
    enqueue_sweep(collector)
    assert collector.works(not_found) == []  # the node may only be late
    advance_clock(collector, 40)
    asked, failed, removed = collector.works(not_found)
    assert asked == Get("Node", "n1")
    assert isinstance(failed, UpdateStatus) and failed.obj.status.phase == "Failed"
    assert removed == Delete("Pod", "default/a", grace_period_seconds=0)


def test_nothing_is_removed_while_the_api_server_still_has_the_node(driven) -> None:
    collector = driven(POD_GARBAGE_COLLECTOR)
    collector.sees(pod("a"))
    enqueue_sweep(collector)
    collector.works()
    advance_clock(collector, 40)
    assert collector.works() == [Get("Node", "n1")]


def test_terminated_pods_are_deleted_above_the_threshold(driven) -> None:
    old, new = pod("old", "Succeeded", creation_timestamp=1), pod("new", "Failed")
    new = evolve(new, metadata=evolve(new.metadata, creation_timestamp=9))
    evicted = evolve(new, status=evolve(new.status, reason="Evicted"))
    assert excess_terminated_pods((old, new, pod("runs")), 1) == [old]
    assert excess_terminated_pods((old, evicted), 1) == [evicted]


def test_terminating_pod_on_an_out_of_service_node_is_force_deleted(driven) -> None:
    collector = driven(POD_GARBAGE_COLLECTOR)
    node = example_node("n1", "zone-a")
    off = evolve(node.spec, taints=(Taint(OUT_OF_SERVICE_TAINT, "", "NoExecute"),))
    collector.sees(pod("a", deletion_timestamp=30), evolve(node, spec=off))
    enqueue_sweep(collector)
    assert collector.works() == []
    collector.sees(evolve(node, spec=off, status=evolve(node.status, conditions=())))
    advance_clock(collector, 20)
    assert [type(each) for each in collector.works()] == [UpdateStatus, Delete]
