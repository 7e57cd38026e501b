"""The order of a pod's life: initialization, status reports, the grace period and removal.

Sources: Kubernetes documentation (Init Containers; Pod Lifecycle).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.containers import (
    MIRROR_ANNOTATION,
    first_grace_period_end,
    is_static_pod,
    must_stop_pod,
    policy_for_exit,
    started_containers,
)
from wavetank.invariants.kube.oracle.convergence import SECONDS_PER_ROUND, rounds_to_converge
from wavetank.invariants.kube.oracle.names import KUBELET_PREFIX
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.invariants.kube.oracle.public_facts import (
    is_process_up,
    last_delivered,
    process_clock,
    stays_off,
)
from wavetank.invariants.kube.oracle.state import (
    ApiEvents,
    is_status_write,
    sandboxes_by_node,
    was_fault_injected,
)
from wavetank.invariants.statements import stuck
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action
from wavetank.model.machines.machine import Sandbox
from wavetank.model.machines.observed import PodRejected, PodStopped

POD_LIFECYCLE_DOCS = "Kubernetes documentation: Pod Lifecycle"


@transition(
    "kube",
    source="Kubernetes documentation: Init Containers, detailed behavior",
    when=sandboxes_by_node,
)
def init_containers_complete_before_later_containers_start(
    before: ControlPlane, action: Action, after: ControlPlane
) -> Iterator[str]:
    """A container starts only after the init containers before it have succeeded.

    They must have run since the node last rebooted, unless the restart policy is Never.
    """
    for node, sandbox, container, _ in started_containers(before, after):
        for init in sandbox.containers[: sandbox.containers.index(container)]:
            if init.stage != "init":
                continue
            description = f"node {node} starts container {container.name} of pod {sandbox.key}"
            if init.exit_code != 0 or init.state == "running":
                yield f"{description} before its init container {init.name} has succeeded"
            elif init.started_at is None and _restarts_container(after, sandbox, init.name):
                yield (
                    f"{description} in a new sandbox, in which "
                    f"init container {init.name} has not run"
                )


def _restarts_container(plane: ControlPlane, sandbox: Sandbox, name: str) -> bool:
    pod = plane.object(Pod.kind, sandbox.key)
    return bool(
        pod and pod.metadata.uid == sandbox.uid and policy_for_exit(pod, name, None) != "Never"
    )


@trigger("kube", sees=(ApiEvent,), of=(Pod.kind,))
def mirror_pod_was_removed(
    before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """Another client has removed a mirror pod, whose status the model writes without its UID."""
    if event.verb != "deleted" or MIRROR_ANNOTATION not in event.obj.metadata.annotations:
        return False
    kubelet = KUBELET_PREFIX + event.obj.spec.node_name
    # The result names the (kubelet, pod key) whose violations are not reported, or is False.
    return event.by != kubelet and [(kubelet, event.key)]


@transition(
    "kube",
    source=f"{POD_LIFECYCLE_DOCS}, pod lifetime",
    sees=(ApiEvent,),
    of=(Pod.kind,),
    only=Only(writers=(KUBELET_PREFIX,), where=is_status_write),
    unless=mirror_pod_was_removed,
)
def kubelet_writes_status_only_of_its_own_pods(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ApiEvents
) -> Iterator[str]:
    """A kubelet reports only on pods bound to its node, never on a replacement of the same name."""
    for event in observed:
        node = event.obj.spec.node_name
        kubelet = event.writer
        if kubelet != KUBELET_PREFIX + node and not _restore_undid_binding(before, kubelet, event):
            binding = f"is bound to node {node}" if node else "has no node"
            message = f"{event.sentence()}, although that pod ({event.uid}) {binding}"
            yield with_subject((kubelet, event.key), message)


def _restore_undid_binding(plane: ControlPlane, kubelet: str, event: ApiEvent) -> bool:
    """Return whether etcd was restored, and this very pod had been given to the kubelet."""
    if not was_fault_injected(plane, "restore etcd"):
        return False
    node = kubelet.removeprefix(KUBELET_PREFIX)
    cached = last_delivered(plane, kubelet, f"{Pod.kind}@{node}", event.key)
    return event.uid in plane.machines[node].pods or bool(
        cached and cached.metadata.uid == event.uid
    )


def _may_be_killed(pod: Pod | None, sandbox: Sandbox, now: int) -> bool:
    if pod is None or pod.metadata.uid != sandbox.uid or is_terminal(pod):
        return True
    deadline = pod.metadata.deletion_timestamp
    return (deadline is not None and now >= deadline) or must_stop_pod(pod, sandbox, now)


@transition(
    "kube", source=f"{POD_LIFECYCLE_DOCS}, termination of Pods", sees=(PodStopped, PodRejected)
)
def kubelet_kills_running_pod_only_after_grace_period(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[PodStopped | PodRejected, ...],
) -> Iterator[str]:
    """A kubelet kills a running pod only if the pod is past its grace period, gone or finished.

    It may judge that by a stale version of the pod. Evicted, rejected and static pods are exempt.
    """
    rejected = {event.uid for event in observed if isinstance(event, PodRejected)}
    for event in observed:
        kubelet = KUBELET_PREFIX + event.node
        machine = before.machines[event.node]
        sandbox = machine.pods.get(event.uid)
        if sandbox is None or sandbox.evicted or event.uid in rejected:
            continue
        is_running = any(container.state == "running" for container in sandbox.containers)
        if not is_running or not is_process_up(after, kubelet) or is_static_pod(machine, event.pod):
            continue
        cached = last_delivered(before, kubelet, f"{Pod.kind}@{event.node}", event.pod)
        versions = (before.object(Pod.kind, event.pod), cached)
        if not any(
            _may_be_killed(each, sandbox, process_clock(after, kubelet)) for each in versions
        ):
            yield f"{event.sentence()}, although the pod has no grace period that has ended"


@eventually(
    "kube",
    source=f"{POD_LIFECYCLE_DOCS}, pod phase and termination of Pods",
    within=rounds_to_converge,
)
def deleted_pods_finish_terminating(plane: ControlPlane) -> Iterator[str]:
    """A deleted pod on a live node is removed after its grace period.

    If a finalizer keeps it, it gets a terminal phase, unless it is a mirror pod.
    """
    for pod in plane.objects(Pod.kind):
        meta = pod.metadata
        machine = plane.machines.get(pod.spec.node_name)
        if meta.deletion_timestamp is None or machine is None or stays_off(plane, machine.name):
            continue
        ends = max(meta.deletion_timestamp, first_grace_period_end(machine.pods.get(meta.uid)))
        if plane.clock <= ends + SECONDS_PER_ROUND:
            continue
        if not meta.finalizers:
            yield stuck(pod, f"pod {key_of(pod)} is still Terminating after its grace period")
        elif is_static_pod(machine, key_of(pod)):
            continue  # a limit of the model: its kubelet takes this pod for a mirror pod
        elif not is_terminal(pod) and MIRROR_ANNOTATION not in meta.annotations:
            yield stuck(
                pod, f"deleted pod {key_of(pod)} is still {pod.status.phase} after its grace period"
            )
