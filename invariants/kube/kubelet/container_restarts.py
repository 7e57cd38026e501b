"""Containers that end are started again, ever more slowly; and only if they are to run again.

Sources: Kubernetes documentation (Pod Lifecycle: how Pods handle problems with containers; Init
Containers; Sidecar Containers), and ``kubernetes_invariants`` names in brackets. Rules of this
file: who is to run again is told anew from the documentation.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.views import machines
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

KUBELET = "kubelet-"

FIRST, LONGEST, FORGOTTEN_AFTER = 10, 300, 600
"""Seconds: the first wait, the longest, and how long all must go well for the next to be none."""

BackOffs = FrozenMap[str, tuple[int, int, int]]
"""By uid and container: how long it waits when it ends again, when it was started again, and how
many seconds too early that was."""


def _from_the_warm_up(plane: ControlPlane) -> BackOffs:
    """Of what was before the run began, the kubelets' word is taken."""
    kubelets = (plane.processes[ProcessName(KUBELET + node)] for node in plane.machines)
    known = (pair for each in kubelets for pair in each.memory.back_offs.items())
    return FrozenMap({name: (last.seconds, last.since, 0) for name, last in known})


def begun(
    before: ControlPlane, after: ControlPlane
) -> Iterator[tuple[str, Sandbox, ContainerRun, ContainerRun | None]]:
    """(node, pod, container, as it was) of the containers that were started in the step."""
    for node, machine in after.machines.items():
        was = before.machines.get(node)
        if machine is was or was is None or machine.pods is was.pods:
            continue
        for uid, sandbox in machine.pods.items():
            old = was.pods.get(uid)
            if sandbox is old:
                continue
            runs = {} if old is None else {each.name: each for each in old.containers}
            for run in sandbox.containers:
                earlier = runs.get(run.name)
                if run.state == "running" and (
                    earlier is None
                    or earlier.state != "running"
                    or earlier.restarts != run.restarts
                ):
                    yield node, sandbox, run, earlier


def is_static(machine: Machine, key: str) -> bool:
    """Whether a file of the node says that this pod runs there, whatever the API says."""
    return any(key_of(each) == key for each in machine.static)


def runs_again_from(known: BackOffs, name: str, run: ContainerRun) -> int:
    """From when on a container may be started again, in seconds on the node's clock."""
    if run.finished_at is None:
        return 0
    seconds, since, _ = known.get(name, (0, 0, 0))
    return run.finished_at + (0 if run.finished_at - since > FORGOTTEN_AFTER else seconds)


def goes_on(pod: Pod, run: ContainerRun) -> bool:
    """Whether a container that does not run is to be started (again), by the restart policy."""
    if run.exit_code is None:
        return True
    inits = {each.name: each for each in pod.spec.init_containers}
    if run.name in inits and inits[run.name].restart_policy == "Always":
        return True
    policy = pod.spec.restart_policy
    if run.name in inits or policy == "OnFailure":
        return policy != "Never" and (run.exit_code != 0 or bool(run.stopped_for))
    return policy == "Always"


@ghost("kube", start=_from_the_warm_up, when=machines)
def back_offs(known: BackOffs, before: ControlPlane, seen: None, after: ControlPlane) -> BackOffs:
    """How long each container waits that was started again, and since when."""
    for _, sandbox, run, _ in begun(before, after):
        if run.finished_at is None:
            continue
        name, now = f"{sandbox.uid}/{run.name}", run.started_at or 0
        seconds, since, _ = known.get(name, (0, 0, 0))
        again = seconds and run.finished_at - since <= FORGOTTEN_AFTER
        early = max(0, runs_again_from(known, name, run) - now)
        known = known.set(name, (min(2 * seconds, LONGEST) if again else FIRST, now, early))
    return known


@transition(
    "kube",
    source="Kubernetes documentation: Pod Lifecycle, container restart policy; Init Containers "
    "[KUB-4]",
    when=machines,
    ghosts=(back_offs,),
)
def containers_are_started_in_their_turn(
    before: ControlPlane, action: Action, after: ControlPlane, known: BackOffs
) -> Iterator[str]:
    """Init containers run one after the other, then the others; none that is over runs again.

    One that ends again and again waits longer and longer, unless its kubelet was started anew.
    """
    forgets = has_struck(after, "crash process", "crash node")
    for node, sandbox, run, was in begun(before, after):
        cached = after.informers[f"Pod@{node}"][ProcessName(KUBELET + node)].objects.get(
            sandbox.key
        )
        if cached is None or cached.obj.metadata.uid != sandbox.uid:
            continue
        pod = cached.obj
        name = f"container {run.name} of {sandbox.key}"
        if sandbox.state != "running":
            yield f"{name} is started, while its pod is {sandbox.state}"
        last = was or _as_told(pod, run.name)
        if not goes_on(pod, last):
            yield f"{name} has ended with {last.exit_code}, and runs again"
        if was is None:
            on_disk = after.machines[node].restarts.get(sandbox.uid, FrozenMap[str, int]())
            yield from _after_a_loss(pod, run, name, on_disk.get(run.name, 0))
        early = known.get(f"{sandbox.uid}/{run.name}", (0, 0, 0))[2]
        if early and not forgets and was is not None and was.finished_at is not None:
            yield f"{name} runs again {early} seconds before its time"
        if was is not None and run.restarts != was.restarts + (
            was.state == "running" or was.exit_code is not None
        ):
            yield f"{name} has run {run.restarts} times before, it is said, and {was.restarts} then"
        for container in pod.spec.init_containers:
            if container.name == run.name:
                break
            first = next(each for each in sandbox.containers if each.name == container.name)
            is_helper = container.restart_policy == "Always"
            if not is_up(first) if is_helper else first.exit_code != 0:
                yield f"{name} is started before {first.name} has done its work"


def is_up(run: ContainerRun) -> bool:
    """Whether it runs, and its postStart hook and its startup probe are behind it."""
    return run.state == "running" and not run.starting


def _after_a_loss(pod: Pod, run: ContainerRun, name: str, on_disk: int) -> Iterator[str]:
    """A container that the machine has lost has failed, and is counted."""
    for told in pod.status.container_statuses:
        if told.name == run.name and told.state.running is not None:
            if pod.spec.restart_policy == "Never":
                yield f"{name} was lost, is never to be restarted, and runs again"
            elif run.restarts != max(on_disk, told.restart_count) + 1:
                yield f"{name} was lost after {told.restart_count} restarts, and has {run.restarts}"


def _as_told(pod: Pod, name: str) -> ContainerRun:
    """A container of which the machine knows nothing, as the pod's status tells it."""
    told = next((each for each in pod.status.container_statuses if each.name == name), None)
    ended = None if told is None else told.state.terminated
    return ContainerRun(name, exit_code=None if ended is None else ended.exit_code)


def has_struck(plane: ControlPlane, *faults: str) -> bool:
    """Whether one of these faults has struck in the run so far."""
    had, left = plane.config.faults, plane.faults.left
    return any(left.get(each, 0) != had.get(each, 0) for each in faults)
