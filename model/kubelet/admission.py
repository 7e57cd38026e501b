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
from wavetank.model.api.node import Node, matches_required_node_affinity
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.pod_requests import effective_requests
from wavetank.model.api.resize_resources import (
    allocated_spec,
    desired_resources,
    with_allocated_resources,
)
from wavetank.model.apiserver.requests import Get, Response
from wavetank.model.client.effects import Effect, Recall, Remember
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.containers import KubeletMemory
from wavetank.model.kubelet.pressure import SYSTEM_CRITICAL_PRIORITY
from wavetank.model.kubelet.resize import restore_allocation, with_container_statuses
from wavetank.model.machines.commands import InspectMachine, UpdateSandbox
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.host_ports import has_port_conflict, host_ports
from wavetank.model.machines.machine import Machine, Sandbox, insufficient_resource, with_containers
from wavetank.model.program import Program

NODE_AFFINITY_REASON = "NodeAffinity"
"""Rejection reason for a pod whose node selector or affinity does not match the node."""

NODE_PORTS_REASON = "NodePorts"
"""Rejection reason for a pod that needs a host port which another pod has."""


def admission_rejection_reason(machine: Machine, pod: Pod, node: Node) -> str | None:
    """Return the reason for rejecting the pod, or None if it is admitted.

    ``machine`` must contain all pods that already use the node's capacity.
    """
    resource = insufficient_resource(machine, effective_requests(allocated_spec(pod)))
    if resource is not None:
        return f"OutOf{resource}"
    return None if matches_required_node_affinity(pod, node) else NODE_AFFINITY_REASON


def cached_or_initial_node(view: View, machine: Machine) -> Node:
    """Return the cached Node, or else the one that the kubelet would register."""
    return view.get(Node, machine.name) or machine.node


def needs_live_recheck(reason: str | None) -> bool:
    """Return whether a rejection may be due to a stale cache and needs a live recheck.

    Kubernetes 1.34 and earlier do not recheck (kubernetes/kubernetes#133997).
    """
    return reason == NODE_AFFINITY_REASON


def admit_new_pod(view: View, pod: Pod) -> Program[Effect, Any, str | None]:
    """Run admission for a pod that is not on the machine yet; return the rejection reason or
    None.
    """
    machine: Machine = _reserve_for_static_pods((yield InspectMachine()), pod)
    pod = restore_allocation(machine, pod)
    if machine.rejects_next_pod and not _is_critical(machine, pod):
        return "OutOfcpu" if effective_requests(pod.spec).get("cpu") else "OutOfpods"
    reason = admission_rejection_reason(machine, pod, cached_or_initial_node(view, machine))
    if not needs_live_recheck(reason):
        return reason or _port_rejection_reason(view, machine, pod)
    live: Response = yield Get(Node.kind, machine.name)
    if not live.ok:
        return reason
    machine = _reserve_for_static_pods((yield InspectMachine()), pod)
    reason = admission_rejection_reason(machine, pod, live.obj)
    return reason or _port_rejection_reason(view, machine, pod)


def _is_critical(machine: Machine, pod: Pod) -> bool:
    """Return whether a kubelet preempts other pods for this one (pkg/kubelet/preemption)."""
    is_static = any(key_of(each) == key_of(pod) for each in machine.static)
    return is_static or pod.spec.priority >= SYSTEM_CRITICAL_PRIORITY


def _port_rejection_reason(view: View, machine: Machine, pod: Pod) -> str | None:
    """Return ``NodePorts`` if an admitted pod that has not ended holds one of its host ports."""
    if not (wanted := host_ports(pod)):
        return None
    for other in (*machine.static, *view.list(Pod)):
        sandbox = machine.pods.get(other.metadata.uid)
        is_running = sandbox is not None and sandbox.state != "stopped" and not is_terminal(other)
        if is_running and has_port_conflict(wanted, host_ports(other)):
            return NODE_PORTS_REASON
    return None


def _reserve_for_static_pods(machine: Machine, pod: Pod) -> Machine:
    """Return the machine with capacity reserved for the static pods that are ahead of ``pod``.

    A static pod is admitted at startup, but starts only after the request for its mirror pod.
    """
    for static_pod in takewhile(lambda each: key_of(each) != key_of(pod), machine.static):
        reservation = _placeholder_sandbox(static_pod)
        if reservation.uid not in machine.pods and not insufficient_resource(
            machine, reservation.requests
        ):
            machine = machine.with_pod(reservation)
    return machine


def startup_rejection_reason(view: View, pod: Pod) -> Program[Effect, Any, str | None]:
    """Return why a pod was rejected at kubelet startup, or None. Affinity is rechecked live."""
    memory: KubeletMemory = yield Recall()
    uid = pod.metadata.uid
    reason = memory.refused.get(uid)
    if not needs_live_recheck(reason):
        return reason
    machine: Machine = yield InspectMachine()
    live: Response = yield Get(Node.kind, machine.name)
    if not live.ok or not matches_required_node_affinity(pod, live.obj):
        return reason
    memory = yield Recall()
    yield Remember(evolve(memory, refused=memory.refused.discard(uid)))
    return None


def admit_pods_on_startup(view: View, memory: KubeletMemory) -> Program[Effect, Any, None]:
    """Run admission for all of the node's pods, once per kubelet start."""
    machine: Machine = yield InspectMachine()
    node = cached_or_initial_node(view, machine)
    admitted = evolve(machine, pods=FrozenMap())
    rejected = {}
    for static_pod in machine.static:
        admitted = admitted.with_pod(_placeholder_sandbox(static_pod))
    for pod in sorted(view.list(Pod), key=_creation_sort_key):
        if is_terminal(pod) or any(
            key_of(pod) == key_of(static_pod) for static_pod in machine.static
        ):
            continue
        pod = restore_allocation(machine, with_container_statuses(pod))
        sandbox = machine.pods.get(pod.metadata.uid)
        if sandbox and (
            sandbox.resize or sandbox.allocated not in ((), desired_resources(pod.spec))
        ):
            pod = evolve(
                pod, status=with_allocated_resources(pod.status, pod.spec, sandbox.allocated)
            )
        reason = admission_rejection_reason(admitted, pod, node)
        if reason is None:
            admitted = admitted.with_pod(_placeholder_sandbox(pod))
        else:
            rejected[pod.metadata.uid] = reason
        if sandbox is not None and not sandbox.is_known:
            yield from restore_readiness(pod, sandbox, view.now)
    yield Remember(evolve(memory, has_begun=True, refused=FrozenMap(rejected)))


def _creation_sort_key(pod: Pod) -> tuple[int, str]:
    return pod.metadata.creation_timestamp, pod.metadata.name


def _placeholder_sandbox(pod: Pod) -> Sandbox:
    """Return a sandbox without containers, which only reserves the pod's requests."""
    return Sandbox(key_of(pod), pod.metadata.uid, effective_requests(allocated_spec(pod)))


def restore_readiness(pod: Pod, sandbox: Sandbox, now: int) -> Program[Effect, Any, None]:
    """Restore the readiness of containers with a readiness probe from the pod's API status."""
    probed = {each.name for each in pod.spec.containers if each.readiness_probe is not None}
    ready = {each.name: each for each in pod.status.container_statuses if each.ready}
    runs = tuple(
        evolve(run, ready=run.name in ready and is_status_of_instance(ready[run.name], run))
        if run.name in probed and run.state == "running"
        else run
        for run in sandbox.containers
    )
    if runs != sandbox.containers:
        yield UpdateSandbox(with_containers(sandbox, runs, now))


def is_status_of_instance(status: ContainerStatus, run: ContainerRun) -> bool:
    """Return whether the status describes this container instance rather than an earlier one.

    Upstream lacked this check until August 2026 (kubernetes/kubernetes#141473).
    """
    return status.restart_count == run.restarts
