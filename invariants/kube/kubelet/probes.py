"""What must hold when a kubelet has looked at a pod: all is done that there was to do by then.

Sources: Kubernetes documentation (Pod Lifecycle; Liveness, Readiness, and Startup Probes), and
``kubernetes_invariants`` names in brackets. Rules of this file: its machine is looked at, and the
pod as its cache shows it; no kubelet is asked. Where time has passed while it waited for an answer
nothing is said.
"""

from __future__ import annotations

from collections.abc import Iterator

from attrs import frozen

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.kubelet.container_restarts import (
    BackOffs,
    back_offs,
    goes_on,
    is_static,
    is_up,
    runs_again_from,
)
from wavetank.invariants.kube.kubelet.termination import has_to_stop, killed_at
from wavetank.invariants.kube.pods import has_ended
from wavetank.invariants.kube.probing import Life, container_of, life_of
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.client.observed import Notified, ReconcileBegan, ReconcileRan
from wavetank.model.client.process import Process
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.sorts import Moment, ProcessName
from wavetank.model.world import Action

KUBELET = "kubelet-"

Look = tuple[str, str, int]
"""The process and the key that somebody began to look at last, and when, on its own clock."""


@ghost("kube", start=lambda plane: ("", "", 0), sees=(ReconcileBegan, Notified))
def last_look(
    look: Look, before: ControlPlane, seen: ReconcileBegan | Notified, after: ControlPlane
) -> Look:
    """Which kubelet began to look at which pod last, and when; none after news of pods."""
    if isinstance(seen, Notified):
        return ("", "", 0) if seen.process == look[0] and seen.stream[:3] == "Pod" else look
    if seen.process[:8] != KUBELET:
        return look
    return seen.process, str(seen.key), seen.view.now


def is_just_now(look: Look, plane: ControlPlane, process: str, key: object) -> bool:
    """Whether the last look is that of this process at this key, and its clock has not moved."""
    return look[:2] == (process, key) and look[2] == plane.now(
        plane.processes[ProcessName(process)]
    )


@frozen
class Looked:
    """A kubelet is done with a ``pod`` of its own, ``now`` on the node's clock.

    ``sandbox``: what is on its machine of the pod, None for nothing.
    """

    now: Moment
    process: Process
    machine: Machine
    pod: Pod
    sandbox: Sandbox | None

    @property
    def runs(self) -> tuple[ContainerRun, ...]:
        """The containers of a pod that goes on."""
        goes = self.sandbox is not None and self.sandbox.state == "running"
        if self.sandbox is not None and has_to_stop(self.pod, self.sandbox, self.now):
            return ()
        return self.sandbox.containers if self.sandbox is not None and goes else ()

    @property
    def lives(self) -> Iterator[tuple[ContainerRun, Life]]:
        """The containers that run and are asked, with what their probes lead to."""
        for run in self.runs:
            container = container_of(self.pod, run.name)
            if container is None or run.behaviour is None or run.state != "running":
                continue
            if container not in self.pod.spec.init_containers or container.restart_policy:
                yield run, life_of(container, run)

    def looks_again_by(self, when: int) -> bool:
        """Whether it will look at the pod again at this time at the latest."""
        key = f"{self.pod.metadata.namespace}/{self.pod.metadata.name}"
        return key in self.process.queue or any(
            each == key and due <= when for due, each in self.process.later
        )


def _looked(
    plane: ControlPlane, observed: tuple[ReconcileRan, ...], look: Look, *, deleted: bool = False
) -> Iterator[Looked]:
    """What kubelets are done with that was begun just now, of pods that nobody has deleted.

    ``deleted``: of those that somebody has.
    """
    for seen in observed:
        if not is_just_now(look, plane, seen.process, seen.key):
            continue
        node = seen.process[8:]
        process, machine = plane.processes[seen.process], plane.machines[node]
        cached = plane.informers[f"Pod@{node}"][ProcessName(seen.process)].objects.get(
            str(seen.key)
        )
        if cached is None or is_static(machine, str(seen.key)):
            continue
        if seen.key in process.queue:  # something has happened to the pod while it was looked at
            continue
        pod = cached.obj
        if is_deleting(pod) is deleted and not has_ended(pod):
            sandbox = machine.pods.get(pod.metadata.uid)
            yield Looked(plane.now(process), process, machine, pod, sandbox)


@transition(
    "kube",
    source="pkg/kubelet/prober [PROBE-1]",
    sees=(ReconcileRan,),
    ghosts=(last_look,),
    by=(KUBELET,),
)
def probes_are_heeded(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ReconcileRan, ...],
    look: Look,
) -> Iterator[str]:
    """A container is ready, or has to stop, exactly when its probes have said so often enough."""
    if not after.config.behaviours:
        return
    for done in _looked(after, observed, look):
        for run, life in done.lives:
            may_be_ready = life.is_ready(done.now) or life.is_over(done.now)
            if run.started_at == done.now and (not run.ready or may_be_ready):
                continue  # it was started after its probes were looked at
            name = f"container {run.name} of {done.sandbox and done.sandbox.key}"
            if run.ready != life.is_ready(done.now):
                yield f"{name} is{'' if run.ready else ' not'} ready, against its probes"
            if is_up(run) != (life.up is not None and life.up <= done.now):
                yield f"{name} has{'' if is_up(run) else ' not'} started, against its probes"
            if life.killed is None or not life.is_over(done.now):
                if run.stopped_for:
                    yield f"{name} is stopped, and no probe has failed"
            elif run.stopped_for != life.killed[1]:
                yield f"{name} goes on, though its {life.killed[1]} probe has failed"


@transition(
    "kube",
    source="Kubernetes documentation: Pod Lifecycle, container restart policy [KUB-4]",
    sees=(ReconcileRan,),
    ghosts=(last_look, back_offs),
    by=(KUBELET,),
)
def what_should_run_is_started(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ReconcileRan, ...],
    look: Look,
    known: BackOffs,
) -> Iterator[str]:
    """A kubelet starts each container that is to run by now, and looks again when one is due."""
    for done in _looked(after, observed, look):
        if done.sandbox is None:
            yield f"{done.process.name} has done nothing about {done.pod.metadata.name}"
            continue
        if done.sandbox.evicted:
            continue
        if (most := done.pod.spec.rest.get("activeDeadlineSeconds")) and done.runs:
            due = done.sandbox.start_time + most
            yield from () if done.looks_again_by(due) else (f"{done.sandbox.key} outlives {due}",)
        for run in done.runs:
            name = f"container {run.name} of {done.sandbox.key}"
            if run.state != "running" and not run.held_up_by and goes_on(done.pod, run):
                due = runs_again_from(known, f"{done.sandbox.uid}/{run.name}", run)
                if due <= done.now:
                    yield f"{name} should run, and does not"
                elif not done.looks_again_by(due):
                    yield f"{name} is not started when it is due"
            if run.held_up_by and run.exit_code is None and not done.looks_again_by(done.now + 10):
                yield f"{name} is held up, and not tried again within ten seconds"
            if run.stage == "init" and (run.state != "ended" or run.exit_code):
                break  # those after it wait
            if run.starting == "postStart" or (run.stage == "sidecar" and not is_up(run)):
                break


@transition(
    "kube",
    source="pkg/kubelet/prober [PROBE-1]",
    sees=(ReconcileRan,),
    ghosts=(last_look,),
    by=(KUBELET,),
)
def no_turn_of_a_probe_is_slept_through(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ReconcileRan, ...],
    look: Look,
) -> Iterator[str]:
    """A kubelet looks at a pod again when a probe of it has its next result."""
    if not after.config.behaviours:
        return
    for done in _looked(after, observed, look):
        for run, life in done.lives:
            turn = life.next_turn(done.now)
            if turn is not None and not run.stopped_for and not done.looks_again_by(turn):
                yield f"{done.process.name} sleeps while container {run.name} turns at {turn}"


@transition(
    "kube",
    source="Kubernetes documentation: Pod Lifecycle, Termination of Pods [KUB-2]",
    sees=(ReconcileRan,),
    ghosts=(last_look,),
    by=(KUBELET,),
)
def deleted_pods_stop_in_time(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ReconcileRan, ...],
    look: Look,
) -> Iterator[str]:
    """When the grace period is over nothing runs any more, and its kubelet looks at that time."""
    for done in (*_looked(after, observed, look, deleted=True), *_looked(after, observed, look)):
        if done.sandbox is None or done.sandbox.state == "stopped" or done.sandbox.evicted:
            continue
        deadline = killed_at(done.pod, done.sandbox)
        if deadline is None:
            runs = any(run.state == "running" for run in done.sandbox.containers)
            if runs and has_to_stop(done.pod, done.sandbox, done.now):
                yield f"{done.sandbox.key} is at its end, and nobody stops it"
            continue
        if done.now >= deadline:
            yield f"{done.sandbox.key} still runs, {done.now - deadline} seconds after its time"
        elif not done.looks_again_by(deadline):
            yield f"{done.process.name} does not see to it that {done.sandbox.key} stops"
