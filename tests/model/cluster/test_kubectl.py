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
from wavetank.model.client.index import CachedObject, InformerCache
from wavetank.model.client.view import View
from wavetank.model.cluster.config import example_node, web_deployment
from wavetank.model.cluster.kubectl import (
    MAX_CONFLICT_ATTEMPTS,
    DrainKey,
    apply,
    drain,
    scale,
    start_drain,
)
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import FinishedProgram, SuspendedProgram, resume_program, start_program

WEB = web_deployment(3)
KEY = "default/web"
FASTER = Response(409, "Conflict", "somebody was faster")
GONE = Response(404, "NotFound", "it is not there")


def assert_waiting(
    step: SuspendedProgram[Any, Any, Any] | FinishedProgram[Any],
) -> SuspendedProgram[Any, Any, Any]:
    assert isinstance(step, SuspendedProgram)
    return step


def web_with_replicas(replicas: int) -> Deployment:
    return evolve(WEB, spec=evolve(WEB.spec, replicas=replicas))


def test_update_uses_read_resource_version_and_retries_on_conflict():
    step = assert_waiting(start_program(scale, KEY, 5))
    assert step.asked == Get("Deployment", KEY)
    step = assert_waiting(resume_program(step, Response(obj=WEB, resource_version=7)))
    assert step.asked == Update(web_with_replicas(5), 7)
    step = assert_waiting(resume_program(step, FASTER))
    paused = evolve(WEB, spec=evolve(WEB.spec, paused=True))
    step = assert_waiting(resume_program(step, Response(obj=paused, resource_version=9)))
    assert step.asked == Update(evolve(paused, spec=evolve(paused.spec, replicas=5)), 9)
    assert resume_program(step, Response()) == FinishedProgram(Reconciled())


def test_kubectl_gives_up_after_max_conflict_retries():
    step = start_program(scale, KEY, 5)
    tries = 0
    while isinstance(step, SuspendedProgram):
        tries += isinstance(step.asked, Update)
        step = resume_program(
            step,
            FASTER if isinstance(step.asked, Update) else Response(obj=WEB, resource_version=7),
        )
    assert tries == MAX_CONFLICT_ATTEMPTS


def test_unchanged_or_deleted_object_is_not_written():
    asked = assert_waiting(start_program(scale, KEY, 3))
    assert resume_program(asked, Response(obj=WEB, resource_version=7)) == FinishedProgram(
        Reconciled()
    )
    assert resume_program(asked, GONE) == FinishedProgram(Reconciled())


def test_apply_creates_a_missing_object():
    step = assert_waiting(start_program(apply, WEB))
    assert assert_waiting(resume_program(step, GONE)).asked == Create(WEB)


def test_drain_cordons_first_and_requeues_until_the_node_is_empty():
    node = example_node("n1", "zone-a")
    key = DrainKey("n1")
    step = assert_waiting(
        resume_program(
            assert_waiting(start_program(start_drain, key)), Response(obj=node, resource_version=3)
        )
    )
    assert isinstance(step.asked, Update) and step.asked.obj.spec.unschedulable
    assert resume_program(step, Response()) == FinishedProgram(Reconciled(requeue_after=0))


def test_drain_evicts_listed_pods_and_ends_on_uncordon(port):
    port.recover()
    pod = port.pods()[0]
    pods = InformerCache().set(key_of(pod), CachedObject(pod, 1))
    view = View((Node.kind, "Pod"), (InformerCache(), pods))
    node: Node = port.state.object("Node", pod.spec.node_name)
    cordoned = evolve(node, spec=evolve(node.spec, unschedulable=True))
    asked = assert_waiting(start_program(drain, view, DrainKey(node.metadata.name)))
    step = assert_waiting(
        resume_program(assert_waiting(resume_program(asked, Response(obj=cordoned))), None)
    )
    assert step.asked == Remember(FrozenMap({"n1": (pod.metadata.uid,)}))
    step = assert_waiting(resume_program(step, None))
    assert step.asked == Evict(key_of(pod))
    assert resume_program(step, Response(429, "TooManyRequests")) == FinishedProgram(
        Reconciled(5, "pods remaining: 1")
    )
    forgets = assert_waiting(
        resume_program(assert_waiting(resume_program(asked, Response(obj=node))), None)
    )
    assert resume_program(forgets, None) == FinishedProgram(
        Reconciled(note="the node was uncordoned")
    )


def test_drain_skips_later_pods_and_daemon_set_pods(port):
    port.recover()
    pod = port.pods()[0]
    node: Node = port.state.object("Node", pod.spec.node_name)
    cordoned = evolve(node, spec=evolve(node.spec, unschedulable=True))
    daemon = OwnerReference("DaemonSet", "log", "uid-7", controller=True)
    of_daemon = evolve(pod, metadata=evolve(pod.metadata, owner_references=(daemon,)))

    def asked(pod: Pod, listed: FrozenMap[str, tuple[str, ...]] | None) -> object:
        view = View(
            (Node.kind, "Pod"),
            (InformerCache(), InformerCache().set(key_of(pod), CachedObject(pod, 1))),
        )
        step = assert_waiting(start_program(drain, view, DrainKey(node.metadata.name)))
        step = assert_waiting(
            resume_program(assert_waiting(resume_program(step, Response(obj=cordoned))), listed)
        )
        return step.asked

    name = node.metadata.name
    assert asked(pod, FrozenMap({name: ("another",)})) == Remember(FrozenMap())
    assert asked(of_daemon, None) == Remember(FrozenMap({name: ()}))
