"""The fault ``kill_pod``: a node ends a pod for a reason that the manifests do not show.

The kernel kills it for lack of memory, its kubelet evicts it (pkg/kubelet/eviction), or a kubelet
rejects it at admission, since the scheduler's view of the node was stale (``rejectPod`` in
pkg/kubelet/kubelet.go). A controller's pod is created and admitted with no time in between, so the
rejection is an action of its own, which comes beforehand.
"""

from __future__ import annotations

from wavetank.model.api.pod import Pod
from wavetank.model.cluster.choices import pod_choices
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.containers import OfPod
from wavetank.model.cluster.processes import with_pending_rejection, with_sandbox
from wavetank.model.evolve import evolve
from wavetank.model.fault_impact import Impact
from wavetank.model.faults import fault_rule
from wavetank.model.interface import Action, Rule, Transition
from wavetank.model.kubelet.kubelet import kubelet_process_name
from wavetank.model.kubelet.pressure import SYSTEM_CRITICAL_PRIORITY
from wavetank.model.kubelet.status import (
    EVICTED_REASON,
    has_running_container,
    is_finished_except_sidecars,
)
from wavetank.model.machines.container import ContainerRun, mark_exited
from wavetank.model.machines.container_timeline import (
    OOM_KILLED,
    SIGKILL_EXIT_CODE,
    exit_code_if_evicted,
)
from wavetank.model.machines.machine import with_containers
from wavetank.model.values import frozen

KILL_POD = "kill_pod"

KILL_REASONS = (OOM_KILLED, EVICTED_REASON)


@frozen
class KillPod(OfPod):
    """A pod's containers are OOMKilled, or its kubelet evicts it.

    ``reason``: ``OOMKilled`` or ``Evicted``. Only after the first does its restart policy apply.
    """

    reason: str = OOM_KILLED

    affects = Impact("pod", counts_as="unwell pod", is_opt_in=True)

    def sentence(self) -> str:
        fate = "is evicted by its kubelet" if self.reason == EVICTED_REASON else "is OOMKilled"
        return f"pod {self.pod} {fate}"


@frozen
class RejectPod(Action):
    """The next pod that reaches a kubelet is rejected at admission, and fails without a start."""

    affects = Impact("admission", counts_as="unwell pod", is_opt_in=True)

    def sentence(self) -> str:
        return "a kubelet will reject the next pod at admission"


def _why_not_kill(plane: ControlPlane, action: KillPod) -> str | None:
    if action.reason not in KILL_REASONS:
        return f"the reason must be {' or '.join(KILL_REASONS)}; reject_pod rejects a pod"
    pod = plane.object(Pod, action.pod)
    machine = None if pod is None else plane.machines.get(pod.spec.node_name)
    sandbox = None if machine is None else machine.pods.get(pod.metadata.uid)
    if sandbox is None:
        return "the pod is not running, or is a static pod"
    is_stopping = sandbox.state != "running" or sandbox.evicted or sandbox.stops_since is not None
    if is_stopping or is_finished_except_sidecars(pod, sandbox):
        return "the pod has ended, or is being stopped"
    if action.reason == OOM_KILLED:
        return None if has_running_container(sandbox) else "none of its containers is running"
    if pod.spec.priority >= SYSTEM_CRITICAL_PRIORITY:
        return "a kubelet evicts no critical pod"
    is_kubelet_up = plane.processes[kubelet_process_name(pod.spec.node_name)].up
    return None if is_kubelet_up else "its kubelet is down"


def _killed(run: ContainerRun, reason: str, now: int) -> ContainerRun:
    if run.state != "running":
        return run
    if reason == OOM_KILLED:
        return mark_exited(run, SIGKILL_EXIT_CODE, now, OOM_KILLED)
    return mark_exited(run, exit_code_if_evicted(run), now)


def _kill(plane: ControlPlane, action: KillPod) -> Transition[ControlPlane]:
    pod = plane.object(Pod, action.pod)
    node = pod.spec.node_name
    now = plane.node_time(node)
    sandbox = plane.machines[node].pods[pod.metadata.uid]
    if action.reason == EVICTED_REASON:
        sandbox = evolve(sandbox, evicted="The node was low on resource: memory.")
    runs = tuple(_killed(each, action.reason, now) for each in sandbox.containers)
    return Transition(with_sandbox(plane, node, with_containers(sandbox, runs, now)))


def _why_not_reject(plane: ControlPlane, action: RejectPod) -> str | None:
    if any(each.rejects_next_pod for each in plane.machines.values()):
        return "the next pod will be rejected already"
    return None if plane.machines else "the cluster has no kubelet"


POD_KILL_RULES: tuple[Rule[ControlPlane], ...] = (
    fault_rule(
        KILL_POD, KillPod, _kill, lambda plane: (*pod_choices(plane), KILL_REASONS), _why_not_kill
    ),
    fault_rule(
        KILL_POD,
        RejectPod,
        lambda plane, action: Transition(with_pending_rejection(plane, is_pending=True)),
        lambda plane: (),
        _why_not_reject,
    ),
)
