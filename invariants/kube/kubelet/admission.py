"""What must hold of what kubelets decide: whom they take on, and who is ready.

Sources: Kubernetes documentation (Assigning Pods to Nodes; Pod Lifecycle), and
``kubernetes_invariants`` names in brackets. Rules of this file: machines are looked at, and what a
kubelet's cache shows; what a node has room for is added up here.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.pods import has_ended, in_all
from wavetank.invariants.kube.views import machines
from wavetank.invariants.selection import node_is_wanted
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.client.index import Cache
from wavetank.model.client.observed import Answered, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.containers import BecomeReady
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.machine import Sandbox
from wavetank.model.machines.observed import PodRejected
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

NO_ROOM = "OutOf"
"""What the reasons begin with with which a kubelet refuses a pod for want of room."""


def _cached(plane: ControlPlane, node: str, kind: str) -> Cache:
    """What the node's kubelet has been told of this kind."""
    return plane.informers[f"{kind}@{node}"][ProcessName(f"kubelet-{node}")].objects


def _pod(plane: ControlPlane, node: str, key: str) -> Pod | None:
    cached = _cached(plane, node, Pod.kind).get(key)
    return None if cached is None else cached.obj


def _fit(pods: Iterable[Pod], node: Node) -> bool:
    """Whether the node has what the pods ask for together."""
    has = node.status.allocatable
    return all(amount <= has.get(resource, 0) for resource, amount in in_all(pods).items())


@ghost("kube", start=lambda plane: frozenset[str](), sees=(ReconcileBegan,))
def without_room_at_a_start(
    uids: frozenset[str], before: ControlPlane, seen: ReconcileBegan, after: ControlPlane
) -> frozenset[str]:
    """The pods that did not fit beside those that came no later, when their kubelet started.

    It judges all of them at once (``HandlePodAdditions``); room that comes afterwards is too late.
    """
    if not seen.process.startswith("kubelet-") or seen.memory.has_begun:
        return uids
    node = seen.process.removeprefix("kubelet-")
    pods = [(pod.metadata.creation_timestamp, pod) for pod in _pods_of(before, node)]
    return uids.union(
        pod.metadata.uid
        for born, pod in pods
        if not _fit((other for at, other in pods if at <= born), before.machines[node].node)
    )


@transition(
    "kube",
    source="pkg/kubelet/lifecycle/predicate.go: generalFilter [NODE-2]",
    ghosts=(without_room_at_a_start,),
    sees=(PodRejected, Answered),
)
def kubelets_refuse_what_does_not_fit(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[PodRejected | Answered, ...],
    without_room: frozenset[str],
) -> Iterator[str]:
    """A kubelet refuses a pod for its node's labels, or for want of room, only where that is so.

    Of labels it has to know the newest: it has just asked, or what it goes by is right.
    """
    refused = [seen for seen in observed if isinstance(seen, PodRejected)]
    for seen in refused:
        pod, machine = _pod(before, seen.node, seen.pod), before.machines[seen.node]
        if pod is None:
            continue
        if seen.reason == "NodeAffinity":
            has_asked = any(isinstance(each, Answered) for each in observed)
            node: Node | None = before.object(Node.kind, seen.node)
            required = None if pod.spec.affinity is None else pod.spec.affinity.node
            if has_asked or node is None:
                continue
            if node_is_wanted(pod.spec.node_selector, required, node.metadata.labels, seen.node):
                yield f"{seen.sentence()}, though the node has the labels that the pod asks for"
        elif seen.reason.startswith(NO_ROOM) and seen.uid not in without_room:
            there = {each.metadata.uid: each for each in _pods_of(before, seen.node)}
            gone = [uid for uid in machine.pods if uid not in there]
            if not gone and _fit({**there, pod.metadata.uid: pod}.values(), machine.node):
                yield f"{seen.sentence()}, though it fits beside all that run there"


def _pods_of(plane: ControlPlane, node: str) -> Iterator[Pod]:
    """The pods that take room there, as the kubelet's cache has them."""
    for cached in _cached(plane, node, Pod.kind).values():
        if not has_ended(cached.obj):
            yield cached.obj


@transition(
    "kube",
    source="kubernetes/kubernetes issues 106884 and 104560",
    sees=(PodRejected,),
    anomaly="H1",
)
def kubelets_have_room_for_what_is_sent(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[PodRejected, ...]
) -> Iterator[str]:
    """A pod that has room on its node, by what the API says, is not refused for want of it."""
    for seen in observed:
        if not seen.reason.startswith(NO_ROOM):
            continue
        bound = [
            pod
            for pod in before.objects(Pod.kind)
            if pod.spec.node_name == seen.node and not has_ended(pod)
        ]
        if _fit(bound, before.machines[seen.node].node):
            yield f"{seen.sentence()}, though all that are bound to it have room there"


@transition(
    "kube",
    source="kubernetes/kubernetes issues 123859 and 124586",
    sees=(PodRejected,),
    anomaly="H15",
)
def pods_that_run_are_left_alone(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[PodRejected, ...]
) -> Iterator[str]:
    """A kubelet does not refuse a pod that runs on its node already."""
    for seen in observed:
        there = before.machines[seen.node].pods.get(seen.uid)
        if there is not None and there.state == "running":
            yield f"{seen.sentence()}, which runs there since {there.start_time}"


@transition(
    "kube",
    source="Kubernetes documentation: Pod Lifecycle, probes [PROBE-1]",
    when=machines,
)
def containers_are_ready_once_they_answer(
    before: ControlPlane, action: Action, after: ControlPlane
) -> Iterator[str]:
    """A container with a readiness probe gets ready when that succeeds, and not before."""
    if isinstance(action, BecomeReady):
        return
    for name, machine in after.machines.items():
        was = before.machines.get(name)
        if was is None or machine.pods is was.pods:
            continue
        for uid, sandbox in machine.pods.items():
            if sandbox is not was.pods.get(uid):
                for run in _got_ready(sandbox, was.pods.get(uid)):
                    pod = _pod(after, name, sandbox.key)
                    if pod is None or _is_taken_over(before, name, pod, run):
                        continue
                    if pod.metadata.uid == uid and _is_probed(pod, run.name):
                        yield (
                            f"container {run.name} of pod {key_of(pod)} counts as ready on {name}, "
                            "though its probe has not succeeded"
                        )


def _is_taken_over(plane: ControlPlane, node: str, pod: Pod, run: ContainerRun) -> bool:
    """Whether a kubelet that begins goes by what the API says of this very container."""
    memory: Any = plane.processes[ProcessName(f"kubelet-{node}")].memory
    told = ((each.name, each.restart_count) for each in pod.status.container_statuses if each.ready)
    return not memory.has_begun and (run.name, run.restarts) in told


def _got_ready(now: Sandbox, before: Sandbox | None) -> Iterator[ContainerRun]:
    """The containers that have just become ready, but for those whose behaviour is known."""
    runs = {run.name: run for run in before.containers} if before is not None else {}
    for run in now.containers:
        was = runs.get(run.name)
        same = was is not None and was.ready and was.restarts == run.restarts
        if run.ready and run.behaviour is None and not same:
            yield run


def _is_probed(pod: Pod, container: str) -> bool:
    return any(
        each.name == container and each.readiness_probe is not None for each in pod.spec.containers
    )
