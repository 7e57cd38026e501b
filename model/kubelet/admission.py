"""Kubelet pod admission, for new pods and for all pods after a kubelet restart.

Models ``HandlePodAdditions`` (pkg/kubelet/kubelet.go) and ``generalFilter``
(pkg/kubelet/lifecycle/predicate.go). A restarted kubelet has no record of earlier admissions. It
admits all of its node's pods again, oldest first, and rejects a pod that no longer fits even if it
is running. A pod with a pending resize is admitted at its allocated size.

The cached node labels may be stale, so the kubelet rereads the node before it rejects a pod for
node affinity. It restores the readiness of running containers from the pod status in the API, if
that describes the same containers.
"""

from __future__ import annotations

from itertools import takewhile
from typing import Any

from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.pod_requests import requests_of
from wavetank.model.api.resize_resources import allocated_spec, sizes_of, with_sizes
from wavetank.model.api.selectors import node_affinity_matches
from wavetank.model.apiserver.requests import Get, Response
from wavetank.model.client.effects import Ask, Recall, Remember
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.containers import Memory
from wavetank.model.kubelet.resize import from_checkpoint, with_container_statuses
from wavetank.model.machines.commands import Inspect, Note
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.machine import Machine, Sandbox, lacking, with_containers
from wavetank.model.program import Program

AFFINITY = "NodeAffinity"
"""Rejection reason for a pod whose node selector or affinity does not match the node."""


def admission_refusal(machine: Machine, pod: Pod, node: Node) -> str | None:
    """Return the reason for rejecting the pod, or None if it is admitted.

    ``machine`` must contain all pods that already use the node's capacity.
    """
    resource = lacking(machine, requests_of(allocated_spec(pod)))
    if resource is not None:
        return f"OutOf{resource}"
    return None if has_its_labels(pod, node) else AFFINITY


def has_its_labels(pod: Pod, node: Node) -> bool:
    """Return whether the node matches the pod's node selector and required node affinity."""
    required = None if pod.spec.affinity is None else pod.spec.affinity.node
    meta = node.metadata
    return node_affinity_matches(pod.spec.node_selector, required, meta.labels, meta.name)


def known_node(view: View, machine: Machine) -> Node:
    """Return the cached Node, or else the one that the kubelet would register."""
    return view.get(Node, machine.name) or machine.node


def asks_again(reason: str | None) -> bool:
    """Return whether a rejection may be due to a stale cache and needs a live recheck.

    Kubernetes 1.34 and earlier do not recheck (kubernetes/kubernetes#133997).
    """
    return reason == AFFINITY


def refusal(view: View, pod: Pod) -> Program[Ask, Any, str | None]:
    """Run admission for a pod that is not on the machine yet; return the rejection reason or
    None.
    """
    machine: Machine = _with_static_pods((yield Inspect()), pod)
    pod = from_checkpoint(machine, pod)
    reason = admission_refusal(machine, pod, known_node(view, machine))
    if not asks_again(reason):
        return reason
    live: Response = yield Get(Node.kind, machine.name)
    if not live.ok:
        return reason
    machine = _with_static_pods((yield Inspect()), pod)
    return admission_refusal(machine, pod, live.obj)


def _with_static_pods(machine: Machine, pod: Pod) -> Machine:
    """Return the machine with capacity reserved for the static pods that are ahead of ``pod``.

    A static pod is admitted at startup, but starts only after the request for its mirror pod.
    """
    for static_pod in takewhile(lambda each: key_of(each) != key_of(pod), machine.static):
        room = _room_of(static_pod)
        if room.uid not in machine.pods and not lacking(machine, room.requests):
            machine = machine.with_pod(room)
    return machine


def refused_again(view: View, pod: Pod) -> Program[Ask, Any, str | None]:
    """Return why a pod was rejected at kubelet startup, or None. Affinity is rechecked live."""
    memory: Memory = yield Recall()
    uid = pod.metadata.uid
    reason = memory.refused.get(uid)
    if not asks_again(reason):
        return reason
    machine: Machine = yield Inspect()
    live: Response = yield Get(Node.kind, machine.name)
    if not live.ok or not has_its_labels(pod, live.obj):
        return reason
    memory = yield Recall()
    yield Remember(evolve(memory, refused=memory.refused.discard(uid)))
    return None


def admit_all(view: View, memory: Memory) -> Program[Ask, Any, None]:
    """Run admission for all of the node's pods, once per kubelet start."""
    machine: Machine = yield Inspect()
    node, admitted, rejected = known_node(view, machine), evolve(machine, pods=FrozenMap()), {}
    for static_pod in machine.static:
        admitted = admitted.with_pod(_room_of(static_pod))
    for pod in sorted(view.list(Pod), key=_age):
        if is_terminal(pod) or any(
            key_of(pod) == key_of(static_pod) for static_pod in machine.static
        ):
            continue
        pod = from_checkpoint(machine, with_container_statuses(pod))
        sandbox = machine.pods.get(pod.metadata.uid)
        if sandbox and (sandbox.resize or sandbox.allocated not in ((), sizes_of(pod.spec))):
            pod = evolve(pod, status=with_sizes(pod.status, pod.spec, sandbox.allocated))
        reason = admission_refusal(admitted, pod, node)
        if reason is None:
            admitted = admitted.with_pod(_room_of(pod))
        else:
            rejected[pod.metadata.uid] = reason
        if sandbox is not None and not sandbox.is_known:
            yield from take_over_readiness(pod, sandbox, view.now)
    yield Remember(evolve(memory, has_begun=True, refused=FrozenMap(rejected)))


def _age(pod: Pod) -> tuple[int, str]:
    return pod.metadata.creation_timestamp, pod.metadata.name


def _room_of(pod: Pod) -> Sandbox:
    return Sandbox(key_of(pod), pod.metadata.uid, requests_of(allocated_spec(pod)))


def take_over_readiness(pod: Pod, sandbox: Sandbox, now: int) -> Program[Ask, Any, None]:
    """Restore the readiness of containers with a readiness probe from the pod's API status."""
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
    """Return whether the status describes this container instance rather than an earlier one.

    Upstream lacked this check until August 2026 (kubernetes/kubernetes#141473).
    """
    return told.restart_count == run.restarts
