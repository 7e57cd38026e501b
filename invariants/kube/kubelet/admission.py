"""Kubelet admission: pods are rejected for capacity, node labels or node pressure.

Sources: Kubernetes documentation (Assigning Pods to Nodes; Node-pressure Eviction) and
``pkg/kubelet/lifecycle``. Decisions are compared with the node's containers and the kubelet's
cache.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import always, transition
from wavetank.invariants.kube.kubelet.node_pressure import CRITICAL_PRIORITY, cached_object
from wavetank.invariants.kube.oracle.containers import is_static
from wavetank.invariants.kube.oracle.names import KUBELET_PREFIX
from wavetank.invariants.kube.oracle.pods import is_terminal, pod_requests, total_requests
from wavetank.invariants.kube.oracle.state import machines
from wavetank.invariants.selection import matches_node_affinity, tolerates_taint
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import format_amount
from wavetank.model.api.selectors import Taint
from wavetank.model.client.index import Cache
from wavetank.model.client.observed import Answered, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.machines.machine import Machine
from wavetank.model.machines.observed import PodRejected, PodStarted
from wavetank.model.sorts import NodeName, ProcessName
from wavetank.model.world import Action

OUT_OF_RESOURCE_PREFIX = "OutOf"
"""Prefix of the rejection reasons for insufficient resources, such as ``OutOfcpu``."""


def _kubelet_cache(plane: ControlPlane, node: str, kind: str) -> Cache:
    """Return the kubelet's cache for this kind."""
    return plane.informers[f"{kind}@{node}"][ProcessName(f"kubelet-{node}")].objects


def cached_pod(plane: ControlPlane, node: str, key: str) -> Pod | None:
    """Return the pod with this key from the kubelet's cache, or None."""
    cached = _kubelet_cache(plane, node, Pod.kind).get(key)
    return None if cached is None else cached.obj


def _cached_live_pods(plane: ControlPlane, node: str) -> Iterator[Pod]:
    """Yield the non-terminal pods in the kubelet's cache."""
    for cached in _kubelet_cache(plane, node, Pod.kind).values():
        if not is_terminal(cached.obj):
            yield cached.obj


def _fit_together(pods: Iterable[Pod], node: Node) -> bool:
    """Return whether the pods' total requests fit into the node's allocatable resources."""
    allocatable = node.status.allocatable
    return all(
        amount <= allocatable.get(resource, 0) for resource, amount in total_requests(pods).items()
    )


@always(
    "kube",
    source="pkg/kubelet/lifecycle: admission",
    each=machines,
)
def a_machine_has_what_it_promises(name: str, machine: Machine) -> Iterator[str]:
    """The requests of the pods that run on a node never exceed its allocatable resources."""
    running = [each for each in machine.pods.values() if each.state != "stopped"]
    total = {"pods": len(running)}
    for each in running:
        for resource, amount in each.requests.items():
            total[resource] = total.get(resource, 0) + amount
    for resource, amount in total.items():
        allocatable = machine.node.status.allocatable.get(resource, 0)
        if amount > allocatable:
            yield (
                f"node {name} is overcommitted: its running pods request "
                f"{resource}={format_amount(resource, amount)}, but allocatable is "
                f"{resource}={format_amount(resource, allocatable)}"
            )


@ghost("kube", start=lambda plane: frozenset[str](), sees=(ReconcileBegan,))
def without_room_at_a_start(
    uids: frozenset[str], before: ControlPlane, seen: ReconcileBegan, after: ControlPlane
) -> frozenset[str]:
    """The UIDs of the pods that did not fit beside pods no younger when their kubelet started.

    The kubelet admits all pods at once (``HandlePodAdditions``), so capacity freed later does not
    help.
    """
    if not seen.process.startswith("kubelet-") or seen.memory.has_begun:
        return uids
    node = seen.process.removeprefix("kubelet-")
    pods = [(pod.metadata.creation_timestamp, pod) for pod in _cached_live_pods(before, node)]
    return uids.union(
        pod.metadata.uid
        for created, pod in pods
        if not _fit_together(
            (other for at, other in pods if at <= created), before.machines[node].node
        )
    )


@transition(
    "kube",
    source="pkg/kubelet/lifecycle/predicate.go: generalFilter",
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
    """A kubelet rejects a pod for node affinity or insufficient resources only if that is true.

    A rejection for node affinity must follow a live read of the Node, or match its current labels.
    """
    refused = [seen for seen in observed if isinstance(seen, PodRejected)]
    for seen in refused:
        pod, machine = cached_pod(before, seen.node, seen.pod), before.machines[seen.node]
        if pod is None:
            continue
        if seen.reason == "NodeAffinity":
            has_read_node = any(isinstance(each, Answered) for each in observed)
            node: Node | None = before.object(Node.kind, seen.node)
            required = None if pod.spec.affinity is None else pod.spec.affinity.node
            if has_read_node or node is None:
                continue
            if matches_node_affinity(
                pod.spec.node_selector, required, node.metadata.labels, seen.node
            ):
                yield (
                    f"{seen.sentence()}, although the node's labels match the pod's nodeSelector "
                    "and node affinity"
                )
        elif seen.reason.startswith(OUT_OF_RESOURCE_PREFIX) and seen.uid not in without_room:
            cached = {each.metadata.uid: each for each in _cached_live_pods(before, seen.node)}
            gone = [uid for uid in machine.pods if uid not in cached]
            if not gone and _fit_together({**cached, pod.metadata.uid: pod}.values(), machine.node):
                yield (
                    f"{seen.sentence()}, although the pod fits alongside all pods running on the "
                    "node"
                )


@transition(
    "kube",
    source="pkg/kubelet/lifecycle: admission; Node-pressure Eviction",
    sees=(PodStarted, PodRejected),
    ghosts=(without_room_at_a_start,),
)
def a_node_takes_what_it_has_room_for(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[PodStarted | PodRejected, ...],
    without_room: frozenset[str],
) -> Iterator[str]:
    """A kubelet rejects a pod exactly when node pressure applies to that pod.

    Any other rejection requires a node affinity mismatch or insufficient resources.
    """
    for seen in observed:
        node, machine = seen.node, before.machines[seen.node]
        pod = cached_object(after, node, Pod.kind, seen.pod)
        if not isinstance(pod, Pod) or is_static(machine, seen.pod):
            continue
        known = cached_object(after, node, Node.kind, node)
        conditions = (
            {each.type for each in known.status.conditions if each.status == "True"}
            if isinstance(known, Node)
            else set()
        )
        taint = Taint("node.kubernetes.io/memory-pressure", effect="NoSchedule")
        tolerates_pressure = bool(conditions - {"Ready"}) and (
            any(map(pod_requests(pod).get, ("cpu", "memory")))
            or any(tolerates_taint(each, taint) for each in pod.spec.tolerations)
        )
        is_blocked = pod.spec.priority < CRITICAL_PRIORITY and (
            "DiskPressure" in conditions
            or ("MemoryPressure" in conditions and not tolerates_pressure)
        )
        if isinstance(seen, PodStarted):
            if is_blocked:
                yield (
                    f"{seen.sentence()}, but the kubelet should reject the pod, because the node "
                    "is under memory or disk pressure"
                )
        elif seen.reason == "Evicted":
            if not is_blocked:
                yield (
                    f"{seen.sentence()}, although the node has no pressure condition that applies "
                    "to the pod"
                )
        elif seen.reason != "NodeAffinity" and not (
            seen.uid in without_room or _is_full(after, node, pod)
        ):
            yield f"{seen.sentence()}, although the node has enough free resources"


def _is_full(plane: ControlPlane, node: NodeName, pod: Pod) -> bool:
    """Return whether the pod does not fit beside the running pods and those created no later."""
    machine, created = plane.machines[node], pod.metadata.creation_timestamp
    cache = plane.informers[f"Pod@{node}"][ProcessName(KUBELET_PREFIX + node)].objects
    ahead = [
        pod_requests(other)
        for other in (cached.obj for _, cached in cache.items())
        if other.metadata.uid not in (pod.metadata.uid, *machine.pods)
        and other.metadata.creation_timestamp <= created
        and not is_terminal(other)
    ]
    sandboxes = [each for each in machine.pods.values() if each.state != "stopped"]
    for resource, amount in pod_requests(pod).items():
        taken = sum(
            1 if resource == "pods" else each.requests.get(resource, 0) for each in sandboxes
        )
        taken += sum(each.get(resource, 0) for each in ahead)
        if amount and taken + amount > machine.node.status.allocatable.get(resource, 0):
            return True
    return False


@transition(
    "kube",
    source="kubernetes/kubernetes issues 106884 and 104560",
    sees=(PodRejected,),
    anomaly="H1",
)
def kubelets_have_room_for_what_is_sent(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[PodRejected, ...]
) -> Iterator[str]:
    """A kubelet does not reject a pod for resources if all pods bound to the node fit on it."""
    for seen in observed:
        if not seen.reason.startswith(OUT_OF_RESOURCE_PREFIX):
            continue
        bound = [
            pod
            for pod in before.objects(Pod.kind)
            if pod.spec.node_name == seen.node and not is_terminal(pod)
        ]
        if _fit_together(bound, before.machines[seen.node].node):
            yield (
                f"{seen.sentence()}, although all pods bound to the node fit within its "
                "allocatable resources"
            )


@transition(
    "kube",
    source="kubernetes/kubernetes issues 123859 and 124586",
    sees=(PodRejected,),
    anomaly="H15",
)
def pods_that_run_are_left_alone(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[PodRejected, ...]
) -> Iterator[str]:
    """A kubelet does not reject a pod that is already running on its node."""
    for seen in observed:
        sandbox = before.machines[seen.node].pods.get(seen.uid)
        if sandbox is not None and sandbox.state == "running":
            yield (
                f"{seen.sentence()}, although the pod has been running on the node since "
                f"t={sandbox.start_time} s"
            )
