"""What a kubelet says of a pod: its phase, and the state of each container.

Models ``getPhase`` and ``generateAPIPodStatus`` (pkg/kubelet/kubelet_pods.go). Rules of this file:
it tells what is on the machine, not what the kubelet is about to do.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from wavetank.model.api.container_status import (
    ContainerState,
    ContainerStatus,
    Running,
    Terminated,
    Waiting,
)
from wavetank.model.api.meta import Condition
from wavetank.model.api.pod import READY, TERMINAL, Container, Pod, PodSpec, PodStatus, with_ready
from wavetank.model.api.wire import NOTHING, Rest
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.containers import should_run_again
from wavetank.model.machines.container import IN_ITS_HOOK, ContainerRun, ended
from wavetank.model.machines.life import KILLED, STOPPED
from wavetank.model.machines.machine import Sandbox, with_containers

EVICTED = "Evicted"
"""Why a pod has failed that had to go."""

OVERDUE = "Pod was active on the node longer than the specified deadline"


def phase_of(spec: PodSpec, containers: Mapping[str, ContainerRun]) -> str:
    """Pending, Running, Succeeded or Failed, from the containers that are known, by name."""
    policy, new = spec.restart_policy, ContainerRun("")
    inits = [containers.get(c.name, new) for c in spec.init_containers if not c.restart_policy]
    mains = [containers.get(c.name, new) for c in spec.containers]
    if policy == "Never" and any(run.exit_code and run.state != "running" for run in inits):
        return "Failed"
    if any(run.state == "running" for run in inits) or any(map(_is_new, inits + mains)):
        return "Pending"
    if any(run.state == "running" or should_run_again(run, policy) for run in mains):
        return "Running"
    if all(run.state == "ended" and run.exit_code == 0 for run in mains):
        return "Succeeded"
    return "Failed" if policy == "Never" else "Running"


def has_done_its_work(pod: Pod, sandbox: Sandbox) -> bool:
    """Whether nothing but sidecars is left of the pod, if anything."""
    return phase_of(pod.spec, {run.name: run for run in sandbox.containers}) in TERMINAL


def _is_new(run: ContainerRun) -> bool:
    """It waits, and has never run."""
    return run.state == "waiting" and run.exit_code is None


def while_it_is_made(spec: PodSpec) -> str:
    """Why the containers of such a pod wait, as long as nothing is wrong with themselves."""
    return "PodInitializing" if spec.init_containers else "ContainerCreating"


def reported_status(pod: Pod, sandbox: Sandbox) -> PodStatus:
    """What the kubelet says of a pod whose containers are on its machine.

    It is not at its end while a sidecar still runs. It has an address once its volumes are there.
    """
    made = while_it_is_made(pod.spec)
    runs = {run.name: _as_told(run, pod.spec) for run in sandbox.containers}
    phase = phase_of(pod.spec, runs)
    if phase in TERMINAL and still_runs(sandbox):
        phase = "Pending" if any(map(_is_new, runs.values())) else "Running"
    ready = sandbox.ready and not sandbox.gated and not sandbox.overdue
    status = with_ready(pod.status, ready, sandbox.ready_since)
    if sandbox.overdue:
        said = (evolve(c, reason="PodFailed") if c.type == READY else c for c in status.conditions)
        status = evolve(status, conditions=tuple(said))
    is_made = any(
        run.state != "waiting" or _waits(run, made).reason != made for run in runs.values()
    )
    return evolve(
        status,
        phase=phase,
        pod_ip=status.pod_ip or (pod_ip(sandbox.uid) if is_made else ""),
        start_time=sandbox.start_time,
        container_statuses=_statuses(pod.spec.containers, runs, made),
        init_container_statuses=_statuses(pod.spec.init_containers, runs, made),
    )


def _as_told(run: ContainerRun, spec: PodSpec) -> ContainerRun:
    """A container waits while its postStart hook runs, and between a failed probe and its restart.

    The API server would let none run again under OnFailure that was told to have ended well.
    """
    if run.starting == IN_ITS_HOOK:
        return evolve(run, state="waiting", held_up_by=while_it_is_made(spec))
    if run.stopped_for and run.state == "ended" and spec.restart_policy != "Never":
        return evolve(run, state="waiting")
    return run


def still_runs(sandbox: Sandbox) -> bool:
    """Whether any container of the pod does."""
    return any(run.state == "running" for run in sandbox.containers)


def at_its_end(sandbox: Sandbox, now: int) -> Sandbox:
    """The pod when nothing of it runs any more, nor ever will.

    What ran has ended by SIGTERM if the pod has stopped, else by SIGKILL. What was never started
    counts as killed, unless it was behind init containers.
    """
    code = STOPPED if sandbox.state == "stopped" else KILLED
    has_inits = any(run.stage != "main" for run in sandbox.containers)
    runs = []
    for run in sandbox.containers:
        if run.state == "running":
            run = ended(run, code, now)
        elif run.exit_code is not None:
            run = evolve(run, state="ended")
        elif not has_inits:
            run = evolve(run, state="ended", exit_code=KILLED, ended_for="ContainerStatusUnknown")
        runs.append(evolve(run, stopped_for=""))
    return evolve(with_containers(sandbox, tuple(runs), now), state="stopped")


def last_status(pod: Pod, sandbox: Sandbox, now: int) -> PodStatus:
    """What is said of a pod that is :func:`at_its_end`."""
    sandbox = at_its_end(sandbox, now)
    status = reported_status(pod, sandbox)
    if sandbox.overdue:
        return failed(status, "DeadlineExceeded", OVERDUE)
    if sandbox.evicted:
        why = Condition("DisruptionTarget", "True", sandbox.ready_since, "TerminationByKubelet")
        others = (each for each in status.conditions if each.type != why.type)
        return failed(evolve(status, conditions=(*others, why)), EVICTED, sandbox.evicted)
    well = all(run.exit_code == 0 for run in sandbox.containers if run.stage == "main")
    return evolve(status, phase="Succeeded" if well else "Failed")


def failed(status: PodStatus, reason: str, message: str) -> PodStatus:
    """As it is told when its kubelet has ended the pod, or never begins with it."""
    return evolve(status, phase="Failed", reason=reason, rest=status.rest.set("message", message))


def _statuses(
    containers: Sequence[Container], runs: Mapping[str, ContainerRun], made: str
) -> tuple[ContainerStatus, ...]:
    return tuple(_status(c, runs[c.name], made) for c in containers if c.name in runs)


def _status(container: Container, run: ContainerRun, made: str) -> ContainerStatus:
    """When a run had begun is told only while nothing runs again."""
    over = None
    if run.exit_code is not None:
        reason = run.ended_for or ("Error" if run.exit_code else "Completed")
        began = run.started_at if run.state == "ended" else None
        over = Terminated(run.exit_code, reason, began, run.finished_at)
    last = ContainerState(terminated=over)
    if run.state == "running":
        state = ContainerState(running=Running(run.started_at))
    elif run.state == "waiting":
        state = ContainerState(waiting=_waits(run, made))
    else:
        state, last = last, ContainerState()
    ready = run.exit_code == 0 if run.stage == "init" else run.ready
    more = Rest({"started": False}) if run.starting else NOTHING
    return ContainerStatus(container.name, ready, run.restarts, container.image, state, last, more)


def _waits(run: ContainerRun, made: str) -> Waiting:
    if run.held_up_by:
        reason, _, message = run.held_up_by.partition(": ")
        return Waiting(reason, Rest({"message": message}))
    return Waiting(made if run.exit_code is None else "CrashLoopBackOff")


def pod_ip(uid: str) -> str:
    """An address that no other pod has had."""
    number = int(uid.rpartition("-")[2])
    return f"10.244.{number // 256}.{number % 256}"
