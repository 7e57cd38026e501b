"""Whether a node takes a pod on: when it is new, and again whenever the kubelet starts.

Models ``HandlePodAdditions`` (pkg/kubelet/kubelet.go) and ``generalFilter`` (pkg/kubelet/lifecycle/
predicate.go). Rules of this file: a kubelet that starts knows nothing of what it has admitted
before. All pods of its node are new to it, the oldest first, and one that does not fit any more is
refused though it runs. Labels may be newer than the kubelet's cache: before it refuses a pod for
their sake it asks. Of containers that run it takes over who is ready, from the status that the
API has of the same containers.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.pod_requests import requests_of
from wavetank.model.api.selectors import node_affinity_matches
from wavetank.model.apiserver.requests import Get, Response
from wavetank.model.client.asks import Ask, Recall, Remember
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.containers import Memory
from wavetank.model.machines.commands import Inspect, Note
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.machine import Machine, Sandbox, lacking, with_containers
from wavetank.model.program import Program

AFFINITY = "NodeAffinity"
"""Why a pod is refused that asks for other labels than the node has."""


def admission_refusal(machine: Machine, pod: Pod, node: Node) -> str | None:
    """Why the node cannot take the pod, as the reason of its failure; None when it can.

    ``machine``: with all that takes room there already.
    """
    resource = lacking(machine, requests_of(pod.spec))
    if resource is not None:
        return f"OutOf{resource}"
    return None if has_its_labels(pod, node) else AFFINITY


def has_its_labels(pod: Pod, node: Node) -> bool:
    """Whether the node is one of those that the pod asks for."""
    required = None if pod.spec.affinity is None else pod.spec.affinity.node
    meta = node.metadata
    return node_affinity_matches(pod.spec.node_selector, required, meta.labels, meta.name)


def known_node(view: View, machine: Machine) -> Node:
    """The node as the cache has it; as the kubelet registers it where there is none."""
    return view.get(Node, machine.name) or machine.node


def asks_again(reason: str | None) -> bool:
    """Whether the pod is refused for what may just not have come to the cache yet.

    Up to 1.34 nothing was (kubernetes/kubernetes#133997).
    """
    return reason == AFFINITY


def refusal(view: View, pod: Pod) -> Program[Ask, Any, str | None]:
    """Why the pod, of which nothing runs here, is not taken on; None when it is."""
    machine: Machine = yield Inspect()
    reason = admission_refusal(machine, pod, known_node(view, machine))
    if not asks_again(reason):
        return reason
    found: Response = yield Get(Node.kind, machine.name)
    if not found.ok:
        return reason
    machine = yield Inspect()
    return admission_refusal(machine, pod, found.obj)


def refused_again(view: View, pod: Pod) -> Program[Ask, Any, str | None]:
    """Why a pod that was there when the kubelet started is not run any longer; None when it is."""
    memory: Memory = yield Recall()
    uid = pod.metadata.uid
    reason = memory.refused.get(uid)
    if not asks_again(reason):
        return reason
    machine: Machine = yield Inspect()
    found: Response = yield Get(Node.kind, machine.name)
    if not found.ok or not has_its_labels(pod, found.obj):
        return reason
    memory = yield Recall()
    yield Remember(evolve(memory, refused=memory.refused.discard(uid)))
    return None


def admit_all(view: View, memory: Memory) -> Program[Ask, Any, None]:
    """Once in the life of a kubelet: all pods of its node are new to it."""
    machine: Machine = yield Inspect()
    node, taken, refused = known_node(view, machine), evolve(machine, pods=FrozenMap()), {}
    for own in machine.static:
        taken = taken.with_pod(_room_of(own))
    for pod in sorted(view.list(Pod), key=_age):
        if is_terminal(pod) or any(key_of(pod) == key_of(own) for own in machine.static):
            continue
        reason = admission_refusal(taken, pod, node)
        if reason is None:
            taken = taken.with_pod(_room_of(pod))
        else:
            refused[pod.metadata.uid] = reason
        sandbox = machine.pods.get(pod.metadata.uid)
        if sandbox is not None and not sandbox.is_known:
            yield from take_over_readiness(pod, sandbox, view.now)
    yield Remember(evolve(memory, has_begun=True, refused=FrozenMap(refused)))


def _age(pod: Pod) -> tuple[int, str]:
    return pod.metadata.creation_timestamp, pod.metadata.name


def _room_of(pod: Pod) -> Sandbox:
    return Sandbox(key_of(pod), pod.metadata.uid, requests_of(pod.spec))


def take_over_readiness(pod: Pod, sandbox: Sandbox, now: int) -> Program[Ask, Any, None]:
    """Containers with a readiness probe are as ready as the API knows of them."""
    probed = {each.name for each in pod.spec.containers if each.readiness_probe is not None}
    ready = {each.name: each for each in pod.status.container_statuses if each.ready}
    runs = tuple(
        evolve(run, ready=run.name in ready and is_of(ready[run.name], run))
        if run.name in probed and run.state == "running"
        else run
        for run in sandbox.containers
    )
    if runs != sandbox.containers:
        yield Note(with_containers(sandbox, runs, now))


def is_of(told: ContainerStatus, run: ContainerRun) -> bool:
    """Whether the status is about this very container, and not one that ran before it.

    Until August 2026 that was not asked (kubernetes/kubernetes#141473).
    """
    return told.restart_count == run.restarts
