"""Why one pod does not serve."""

from __future__ import annotations

from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.pod_kills import RejectPod
from wavetank.model.kubelet.admission import NODE_AFFINITY_REASON, NODE_PORTS_REASON
from wavetank.model.kubelet.node_shutdown import NODE_SHUTDOWN_REASON
from wavetank.model.machines.observed import PodRejected
from wavetank.report.explanation.causes import Cause, CauseKind, pod_cause
from wavetank.report.explanation.containers import explain_containers, sandbox_of
from wavetank.report.explanation.deletions import explain_deletion
from wavetank.report.explanation.history import History, Step
from wavetank.report.explanation.node_supply import explain_reclaim, explain_wait_for_node
from wavetank.report.explanation.nodes import (
    explain_lost_node,
    explain_pressure_eviction,
    explain_toleration,
)
from wavetank.report.explanation.scheduling import describe_requests, explain_pending

_BUDGET_CAUSES = (CauseKind.NO_BUDGET, CauseKind.WEAK_BUDGET)


def is_pod_serving(plane: ControlPlane, pod: Pod) -> bool:
    """Return whether the pod answers requests, as ``serving_pods`` defines it."""
    return plane._is_serving(pod.spec.node_name, pod.metadata.uid)


def is_rejected_by_kubelet(pod: Pod) -> bool:
    """Return whether the pod has failed the admission of its kubelet."""
    reasons = ("OutOf", NODE_AFFINITY_REASON, NODE_PORTS_REASON)
    return is_terminal(pod) and pod.status.reason.startswith(reasons)


def explain_pod(history: History, pod: Pod) -> tuple[Cause, ...]:
    """Return why a pod does not serve or is not Ready, the main cause first; () if it is healthy.

    The pod may be one that has been deleted. For a state alone, pass ``History.of_state(state)``.
    """
    plane = history.plane
    stored = plane.stored_object(Pod.kind, key_of(pod))
    is_gone = stored is None or stored.metadata.uid != pod.metadata.uid
    pod = pod if is_gone else stored
    if is_rejected_by_kubelet(pod):
        return (_explain_kubelet_rejection(history, pod),)
    if causes := tuple(explain_pressure_eviction(history, pod)):
        return causes
    on_node = sandbox_of(plane, pod)
    has_left = is_gone or is_deleting(pod) or on_node is None or on_node.is_shut_down
    has_left = has_left or pod.status.reason == NODE_SHUTDOWN_REASON
    if has_left and (causes := tuple(explain_reclaim(history, pod))):
        deletion = explain_deletion(history, pod)
        return (*causes, *(each for each in deletion if each.kind in _BUDGET_CAUSES))
    if is_gone or is_deleting(pod):
        return tuple(explain_deletion(history, pod))
    if not pod.spec.node_name:
        start = history.steps[0].before if history.steps else None
        return tuple(explain_pending(plane, pod, start))
    if is_terminal(pod) and pod.status.reason:
        text = f"failed with {pod.status.reason}: {pod.status.rest.get('message', '')}"
        return (pod_cause(CauseKind.EXITED, plane, pod, text.rstrip(": .")),)
    if not is_terminal(pod) and (causes := tuple(explain_lost_node(history, pod))):
        return (*causes, *explain_toleration(plane, pod))
    if (sandbox := sandbox_of(plane, pod)) is not None:
        if causes := tuple(explain_containers(history, pod, sandbox)):
            return (*causes, *explain_wait_for_node(history, pod))
        if pod.status.ready:
            return ()
        text = "runs, but its kubelet has not reported it Ready yet"
    elif is_terminal(pod):
        return (pod_cause(CauseKind.EXITED, plane, pod, _describe_finished(pod)),)
    else:
        text = f"has not been started on node {pod.spec.node_name} yet"
    return (pod_cause(CauseKind.STARTING, plane, pod, text), *explain_wait_for_node(history, pod))


def _is_injected_rejection(step: Step, pod: Pod) -> bool:
    rejections = (each for each in step.observed if isinstance(each, PodRejected))
    own = next((each for each in rejections if each.uid == pod.metadata.uid), None)
    return own is not None and step.before.machines[own.node].rejects_next_pod


def _explain_kubelet_rejection(history: History, pod: Pod) -> Cause:
    plane = history.plane
    reason = pod.status.reason
    text = f"was rejected by the kubelet of {pod.spec.node_name}: {reason}"
    if history.last_step(lambda step: _is_injected_rejection(step, pod)) is not None:
        return pod_cause(CauseKind.EXITED, plane, pod, text, trigger=RejectPod())
    if reason == NODE_AFFINITY_REASON:
        field = "spec.nodeSelector" if pod.spec.node_selector else "spec.affinity.nodeAffinity"
    elif reason == NODE_PORTS_REASON:
        text += "; another pod has its host port"
        field = "spec.nodeName"
    elif (resource := reason.removeprefix("OutOf")) == "pods":
        field = ""
    else:
        text += f"; it requests {describe_requests(pod)}"
        field = f"spec.containers[0].resources.requests.{resource}"
    return pod_cause(CauseKind.EXITED, plane, pod, text, field)


def _describe_finished(pod: Pod) -> str:
    for status in (*pod.status.init_container_statuses, *pod.status.container_statuses):
        ended = status.state.terminated
        if ended is not None and ended.exit_code:
            return f"has failed: {status.name} exited with code {ended.exit_code}, {ended.reason}"
    return f"has finished: {pod.status.phase}"
