"""What kubelets tell of their pods is what there is.

Sources: Kubernetes documentation (Pod Lifecycle: pod phase, container states, pod conditions), and
``kubernetes_invariants`` names in brackets. Rules of this file: the status is worked out anew from
what is on the machine; no kubelet is asked.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.back_offs import goes_on, is_static
from wavetank.invariants.kube.pods import has_ended, is_ready
from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import UpdateStatus
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.machine import Sandbox
from wavetank.model.world import Action

KUBELET = "kubelet-"


def phase(pod: Pod, sandbox: Sandbox) -> str:
    """The pod's phase, by the containers that are on its machine."""
    inits = {each.name for each in pod.spec.init_containers}
    helpers = {each.name for each in pod.spec.init_containers if each.restart_policy == "Always"}
    mains = [run for run in sandbox.containers if run.name not in inits]
    first = [run for run in sandbox.containers if run.name in inits - helpers]
    if pod.spec.restart_policy == "Never" and any(
        r.exit_code and r.state == "ended" for r in first
    ):
        return "Failed"
    if any(r.state == "running" or r.exit_code is None for r in first):
        return "Pending"
    if any(run.state != "running" and run.exit_code is None for run in mains):
        return "Pending"
    if any(run.state == "running" or goes_on(pod, run) for run in mains):
        return "Running"
    return "Failed" if any(run.exit_code for run in mains) else "Succeeded"


def _differences(pod: Pod, sandbox: Sandbox) -> Iterator[str]:
    """What the pod's status says, and is not so."""
    said, real = pod.status.phase, phase(pod, sandbox)
    if said != real:
        yield f"it is {said}, and it is {real}"
    inits = {each.name for each in pod.spec.init_containers if each.restart_policy != "Always"}
    ready = real == "Running" and all(r.ready for r in sandbox.containers if r.name not in inits)
    if is_ready(pod) != ready:
        yield f"it is{'' if is_ready(pod) else ' not'} ready, and it is{'' if ready else ' not'}"
    runs = {run.name: run for run in sandbox.containers}
    statuses = (*pod.status.init_container_statuses, *pod.status.container_statuses)
    if len(statuses) != len(runs):
        yield f"it has {len(statuses)} containers, and there are {len(runs)}"
    for each in statuses:
        run = runs[each.name]
        if (each.restart_count, each.ready, _state(each.state)) != _told(run):
            yield f"container {each.name} is {_state(each.state)}, and it is {_told(run)}"
        elif _why(each) != _real_why(run):
            yield f"container {each.name} tells {_why(each)}, and it is {_real_why(run)}"


def _why(told: ContainerStatus) -> tuple[str, int | None, int | None]:
    """The reason of its state, when it has begun, and the exit code of its run before."""
    state, last = told.state, told.last_state.terminated
    reason = getattr(state.waiting or state.terminated, "reason", "")
    began = getattr(state.running or state.terminated, "started_at", None)
    return reason, began, None if last is None else last.exit_code


def _real_why(run: ContainerRun) -> tuple[str, int | None, int | None]:
    if run.state == "ended":
        return run.ends_for or ("Error" if run.exit_code else "Completed"), run.started_at, None
    if run.state == "running":
        return "", run.started_at, run.exit_code
    usual = "PodInitializing" if run.exit_code is None else "CrashLoopBackOff"
    return run.held_up_by.split(":")[0] or usual, None, run.exit_code


def _state(said: object) -> tuple[str, int | None]:
    """Waiting, running or terminated, and the exit code."""
    terminated = getattr(said, "terminated", None)
    if terminated is not None:
        return "terminated", terminated.exit_code
    return ("running" if getattr(said, "running", None) is not None else "waiting"), None


def _told(run: ContainerRun) -> tuple[int, bool, tuple[str, int | None]]:
    state = {"running": "running", "ended": "terminated"}.get(run.state, "waiting")
    return run.restarts, run.ready, (state, run.exit_code if state == "terminated" else None)


@transition("kube", source="Kubernetes documentation: Pod Lifecycle", sees=(Asked,), by=(KUBELET,))
def a_pods_status_is_what_there_is(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Asked, ...]
) -> Iterator[str]:
    """A kubelet tells phase, readiness and containers of a pod as they are on its machine.

    It tells them before it acts: of a container that it has just stopped it tells next time.
    """
    for seen in observed:
        if seen.process[:8] != KUBELET or not isinstance(seen.request, UpdateStatus):
            continue
        pod = seen.request.obj
        if not isinstance(pod, Pod) or is_deleting(pod):
            continue
        machine = after.machines[seen.process[8:]]
        sandbox = machine.pods.get(pod.metadata.uid)
        if is_static(machine, key_of(pod)):
            continue
        if sandbox is None or sandbox.state == "stopped":
            if not has_ended(pod):
                yield f"{seen.sentence()}: it is {pod.status.phase}, and nothing of it is there"
            continue
        if sandbox.evicted:
            continue
        if any(run.stopped_for and run.state == "ended" for run in sandbox.containers):
            continue
        for difference in _differences(pod, sandbox):
            yield f"{seen.sentence()}: {key_of(pod)}: {difference}"


@transition(
    "kube",
    source="pkg/kubelet/status: a status is written when it changes",
    sees=(Asked,),
    by=(KUBELET,),
)
def kubelets_write_what_has_changed(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Asked, ...]
) -> Iterator[str]:
    """A kubelet tells nothing that the API says already, and its cache shows."""
    for seen in observed:
        if seen.process[:8] != KUBELET or not isinstance(seen.request, UpdateStatus):
            continue
        obj = seen.request.obj
        known, there = seen.view.get(type(obj), key_of(obj)), after.object(obj.kind, key_of(obj))
        if known is None or there is None or not obj.metadata.uid:
            continue
        if known.status == obj.status == there.status:
            yield f"{seen.sentence()}, which says so already"
