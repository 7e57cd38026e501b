"""kubectl's programs: read, change, write back, and again when somebody was faster."""

from __future__ import annotations

from typing import Any

from attrs import evolve

from wavetank.model.api.meta import OwnerReference, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import Deployment
from wavetank.model.apiserver.requests import Create, Evict, Get, Response, Update
from wavetank.model.client.effects import Reconciled, Remember
from wavetank.model.client.index import Cache, Cached
from wavetank.model.client.view import View
from wavetank.model.cluster.config import example_node, web_deployment
from wavetank.model.cluster.kubectl import TRIES, Drained, apply, drain, scale, start_drain
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Finished, Waiting, begin, resume

WEB = web_deployment(3)
KEY = "default/web"
FASTER = Response(409, "Conflict", "somebody was faster")
GONE = Response(404, "NotFound", "it is not there")


def waits(step: Waiting[Any, Any, Any] | Finished[Any]) -> Waiting[Any, Any, Any]:
    assert isinstance(step, Waiting)
    return step


def scaled(replicas: int) -> Deployment:
    return evolve(WEB, spec=evolve(WEB.spec, replicas=replicas))


def test_a_change_is_based_on_the_version_that_was_read_and_computed_anew_on_a_conflict():
    step = waits(begin(scale, KEY, 5))
    assert step.asked == Get("Deployment", KEY)
    step = waits(resume(step, Response(obj=WEB, resource_version=7)))
    assert step.asked == Update(scaled(5), 7)
    step = waits(resume(step, FASTER))
    paused = evolve(WEB, spec=evolve(WEB.spec, paused=True))
    step = waits(resume(step, Response(obj=paused, resource_version=9)))
    assert step.asked == Update(evolve(paused, spec=evolve(paused.spec, replicas=5)), 9)
    assert resume(step, Response()) == Finished(Reconciled())


def test_users_give_up_after_some_conflicts():
    step = begin(scale, KEY, 5)
    tries = 0
    while isinstance(step, Waiting):
        tries += isinstance(step.asked, Update)
        step = resume(
            step,
            FASTER if isinstance(step.asked, Update) else Response(obj=WEB, resource_version=7),
        )
    assert tries == TRIES


def test_what_is_so_already_or_is_gone_is_not_written():
    asked = waits(begin(scale, KEY, 3))
    assert resume(asked, Response(obj=WEB, resource_version=7)) == Finished(Reconciled())
    assert resume(asked, GONE) == Finished(Reconciled())


def test_applying_creates_what_is_not_there():
    step = waits(begin(apply, WEB))
    assert waits(resume(step, GONE)).asked == Create(WEB)


def test_a_drain_cordons_first_and_comes_back_until_the_node_is_empty():
    node = example_node("n1", "zone-a")
    key = Drained("n1")
    step = waits(resume(waits(begin(start_drain, key)), Response(obj=node, resource_version=3)))
    assert isinstance(step.asked, Update) and step.asked.obj.spec.unschedulable
    assert resume(step, Response()) == Finished(Reconciled(requeue_after=0))


def test_a_drain_evicts_what_it_sees_and_ends_when_the_node_is_uncordoned(port):
    port.calm()
    pod = port.pods()[0]
    pods = Cache().set(key_of(pod), Cached(pod, 1))
    view = View((Node.kind, "Pod"), (Cache(), pods))
    node: Node = port.world.object("Node", pod.spec.node_name)
    cordoned = evolve(node, spec=evolve(node.spec, unschedulable=True))
    asked = waits(begin(drain, view, Drained(node.metadata.name)))
    step = waits(resume(waits(resume(asked, Response(obj=cordoned))), None))
    assert step.asked == Remember(FrozenMap({"n1": (pod.metadata.uid,)}))
    step = waits(resume(step, None))
    assert step.asked == Evict(key_of(pod))
    assert resume(step, Response(429, "TooManyRequests")) == Finished(
        Reconciled(5, "pods remaining: 1")
    )
    forgets = waits(resume(waits(resume(asked, Response(obj=node))), None))
    assert resume(forgets, None) == Finished(Reconciled(note="the node was uncordoned"))


def test_a_drain_leaves_alone_what_comes_later_and_pods_of_daemon_sets(port):
    port.calm()
    pod = port.pods()[0]
    node: Node = port.world.object("Node", pod.spec.node_name)
    cordoned = evolve(node, spec=evolve(node.spec, unschedulable=True))
    daemon = OwnerReference("DaemonSet", "log", "uid-7", controller=True)
    of_daemon = evolve(pod, metadata=evolve(pod.metadata, owner_references=(daemon,)))

    def asked(pod: Pod, listed: FrozenMap[str, tuple[str, ...]] | None) -> object:
        view = View((Node.kind, "Pod"), (Cache(), Cache().set(key_of(pod), Cached(pod, 1))))
        step = waits(begin(drain, view, Drained(node.metadata.name)))
        step = waits(resume(waits(resume(step, Response(obj=cordoned))), listed))
        return step.asked

    name = node.metadata.name
    assert asked(pod, FrozenMap({name: ("another",)})) == Remember(FrozenMap())
    assert asked(of_daemon, None) == Remember(FrozenMap({name: ()}))
