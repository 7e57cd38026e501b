"""What kubelets tell of their pods is what there is.

Sources: Kubernetes documentation (Pod Lifecycle: pod phase, container states, pod conditions), and
``kubernetes_invariants`` names in brackets. Rules of this file: the status is worked out anew from
what is on the machine; no kubelet is asked.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.kubelet.container_restarts import goes_on, is_static
from wavetank.invariants.kube.pods import has_ended, is_ready
from wavetank.invariants.kube.wellness import gates_to_open
from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import UpdateStatus
from wavetank.model.client.observed import Answered, Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.evolve import evolve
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


def _shown(pod: Pod, sandbox: Sandbox, made: str) -> Iterator[ContainerRun]:
    """Its containers; those wait that are in their postStart hook, or restarted for a probe."""
    for run in sandbox.containers:
        is_restarted = run.stopped_for and pod.spec.restart_policy != "Never"
        if run.starting == "postStart":
            yield evolve(run, state="waiting", held_up_by=made)
        else:
            yield evolve(run, state="waiting") if is_restarted and run.state == "ended" else run


def _differences(pod: Pod, sandbox: Sandbox, granted: tuple[str, ...]) -> Iterator[str]:
    """What the pod's status says, and is not so."""
    made = "PodInitializing" if pod.spec.init_containers else "ContainerCreating"
    runs_on = any(run.state == "running" for run in sandbox.containers)
    sandbox = evolve(sandbox, containers=tuple(_shown(pod, sandbox, made)))
    said, real = pod.status.phase, phase(pod, sandbox)
    if runs_on and real in ("Succeeded", "Failed"):  # sidecars have to stop first
        is_early = any(r.state == "waiting" and r.exit_code is None for r in sandbox.containers)
        real = "Pending" if is_early else "Running"
    if said != real:
        yield f"it is {said}, and it is {real}"
    inits = {each.name for each in pod.spec.init_containers if each.restart_policy != "Always"}
    ready = real == "Running" and all(r.ready for r in sandbox.containers if r.name not in inits)
    true = {each.type for each in pod.status.conditions if each.status == "True"}
    ready = ready and not sandbox.overdue and true >= gates_to_open(pod.spec, granted)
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
        elif _why(each) != _real_why(run, made):
            yield f"container {each.name} tells {_why(each)}, and it is {_real_why(run, made)}"


def _why(told: ContainerStatus) -> tuple[str, int | None, int | None]:
    """The reason of its state, when it has begun, and the exit code of its run before."""
    state, last = told.state, told.last_state.terminated
    reason = getattr(state.waiting or state.terminated, "reason", "")
    began = getattr(state.running or state.terminated, "started_at", None)
    return reason, began, None if last is None else last.exit_code


def _real_why(run: ContainerRun, made: str) -> tuple[str, int | None, int | None]:
    if run.state == "ended":
        return run.ended_for or ("Error" if run.exit_code else "Completed"), run.started_at, None
    if run.state == "running":
        return "", run.started_at, run.exit_code
    usual = made if run.exit_code is None else "CrashLoopBackOff"
    return run.held_up_by.split(":")[0] or usual, None, run.exit_code


def _state(said: object) -> tuple[str, int | None]:
    """Waiting, running or terminated, and the exit code."""
    terminated = getattr(said, "terminated", None)
    if terminated is not None:
        return "terminated", terminated.exit_code
    return ("running" if getattr(said, "running", None) is not None else "waiting"), None


def _told(run: ContainerRun) -> tuple[int, bool, tuple[str, int | None]]:
    state = {"running": "running", "ended": "terminated"}.get(run.state, "waiting")
    ready = run.ready or (run.stage, run.state, run.exit_code) == ("init", "ended", 0)
    return run.restarts, ready, (state, run.exit_code if state == "terminated" else None)


@transition("kube", source="Kubernetes documentation: Pod Lifecycle", sees=(Asked,), by=(KUBELET,))
def a_pods_status_is_what_there_is(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[Asked, ...]
) -> Iterator[str]:
    """A kubelet tells phase, readiness and containers of a pod as they are on its machine."""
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
        for difference in _differences(pod, sandbox, after.config.granted):
            yield f"{seen.sentence()}: {key_of(pod)}: {difference}"


@ghost("kube", start=lambda plane: frozenset[str](), sees=(Answered,))
def statuses_in_doubt(
    uids: frozenset[str], before: ControlPlane, seen: Answered, after: ControlPlane
) -> frozenset[str]:
    """Of the objects whose status a kubelet has last written in vain, for all it knows."""
    if seen.process[:8] != KUBELET or not isinstance(seen.request, UpdateStatus):
        return uids
    uid = seen.request.obj.metadata.uid
    return uids ^ {uid} if seen.response.ok == (uid in uids) else uids


@transition(
    "kube",
    source="pkg/kubelet/status: a status is written when it changes",
    sees=(Asked,),
    by=(KUBELET,),
    ghosts=(statuses_in_doubt,),
)
def kubelets_write_what_has_changed(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[Asked, ...],
    in_doubt: frozenset[str],
) -> Iterator[str]:
    """A kubelet tells nothing that the API says already, and its cache shows.

    But within a sync in which a write has failed it cannot know what the API says.
    """
    for seen in observed:
        if seen.process[:8] != KUBELET or not isinstance(seen.request, UpdateStatus):
            continue
        if not seen.first and seen.request.obj.metadata.uid in in_doubt:
            continue
        obj = seen.request.obj
        known, there = seen.view.get(type(obj), key_of(obj)), after.object(obj.kind, key_of(obj))
        if known is None or there is None or not obj.metadata.uid:
            continue
        if known.status == obj.status == there.status:
            yield f"{seen.sentence()}, which says so already"
