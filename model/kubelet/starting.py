"""How the kubelet starts a pod's containers: the first time, and again.

Models ``SyncPod`` (pkg/kubelet/kuberuntime/kuberuntime_manager.go). Rules of this file: a pod that
was taken on holds its room, whether or not its containers can start. What holds one up (a volume,
an image, a ConfigMap) is asked for again later, and is in its status meanwhile.
"""

from __future__ import annotations

from typing import Any

from attrs import frozen

from wavetank.model.api.container_status import Terminated
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Container, Pod
from wavetank.model.api.pod_requests import requests_of
from wavetank.model.client.asks import Ask, Look, Recall, Remember
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.kubelet.containers import (
    Memory,
    is_due,
    next_back_off,
    seconds_to_wait,
)
from wavetank.model.kubelet.hooks import POST_START, hook_seconds
from wavetank.model.kubelet.mounting import mount
from wavetank.model.kubelet.references import (
    Found,
    Versions,
    in_environment,
    in_volumes,
    read,
)
from wavetank.model.kubelet.reporting import report
from wavetank.model.kubelet.status import while_it_is_made
from wavetank.model.machines.behaviour import Behaviour
from wavetank.model.machines.commands import Inspect, StartContainers
from wavetank.model.machines.container import (
    IN_ITS_HOOK,
    UNPROBED,
    ContainerRun,
    ended,
    stage_of,
    started,
)
from wavetank.model.machines.life import living
from wavetank.model.machines.machine import Machine, Sandbox, with_containers
from wavetank.model.program import Program

LOST = 255
"""The exit code of a container that the machine has lost."""

PULL_FAILED = ("ErrImagePull", "ImagePullBackOff")
"""Why a container waits whose image cannot be had: just tried, or to be tried again."""

BACK_OFF_PERIOD = 10
"""Seconds after which it is tried again to start what could not be (``backOffPeriod``)."""


@frozen
class Prepared:
    """What is there for containers that are to start.

    ``mounted``: what is in the pod's volumes; ``given``: by container, what is in its environment;
    ``held_up``: by container, why it cannot start.
    """

    mounted: Versions = FrozenMap()
    given: FrozenMap[str, Versions] = FrozenMap()
    held_up: FrozenMap[str, str] = FrozenMap()


def start_containers(pod: Pod, sandbox: Sandbox) -> Program[Ask, Any, int | None]:
    """Start what should run and does not, and tell. Gives the seconds until the next one may."""
    machine: Machine = yield Inspect()
    ready = yield from prepare(machine, pod, sandbox)
    machine = yield Inspect()
    there = machine.pods.get(sandbox.uid)
    if there is None or there.evicted:  # by a heartbeat, meanwhile
        return None
    view: View = yield Look()
    memory: Memory = yield Recall()
    known, waits, runs = memory.back_offs, list[int](), list[ContainerRun]()
    for run, was in zip(there.containers, sandbox.containers, strict=True):
        if was.state != "running" and is_due(pod, run, runs):  # else nothing was prepared for it
            name, ended_at = f"{there.uid}/{run.name}", run.finished_at
            why = ready.held_up.get(run.name, "")
            wait = 0 if ended_at is None else seconds_to_wait(known.get(name), ended_at, view.now)
            if why or wait:
                waits.append(wait or BACK_OFF_PERIOD)
                run = evolve(run, state="waiting", held_up_by=why)
            else:
                if ended_at is not None:
                    known = known.set(name, next_back_off(known.get(name), ended_at, view.now))
                given = ready.given.get(run.name, FrozenMap())
                run = evolve(begun(machine, pod, run, view.now), given=given, held_up_by="")
        runs.append(run)
    yield Remember(evolve(memory, back_offs=known))
    there = evolve(with_containers(there, tuple(runs), view.now), mounted=ready.mounted)
    yield StartContainers(there)
    yield from report(pod, there)
    return min(waits, default=None)


def prepare(machine: Machine, pod: Pod, sandbox: Sandbox) -> Program[Ask, Any, Prepared]:
    """Look for the pod's volumes, then for image and environment of all that do not run."""
    mounted = sandbox.mounted
    missing = [run for run in sandbox.containers if run.state != "running"]
    if not has_begun(sandbox):
        found: Found = yield from read(in_volumes(pod), machine.granted)
        lacking = found.missing
        if machine.attaches and not lacking:
            lacking = yield from mount(pod)
        if lacking:
            why = f"{while_it_is_made(pod.spec)}: {lacking}"
            return Prepared(held_up=FrozenMap({run.name: why for run in missing}))
        mounted = found.versions
    given, held_up = {}, {}
    for run in missing:
        container = container_named(pod, run.name)
        if container.image in machine.missing_images:
            reason = PULL_FAILED[bool(run.held_up_by)]
            held_up[run.name] = f"{reason}: {container.image}: not found"
            continue
        found = yield from read(in_environment(pod, container), machine.granted)
        given[run.name] = found.versions
        if found.missing:
            held_up[run.name] = f"CreateContainerConfigError: {found.missing}"
    return Prepared(mounted, FrozenMap(given), FrozenMap(held_up))


def has_begun(sandbox: Sandbox) -> bool:
    """Whether its volumes are there: a container was started."""
    return any(run.started_at is not None for run in sandbox.containers)


def container_named(pod: Pod, name: str) -> Container:
    """The pod's container of this name."""
    return next(c for c in (*pod.spec.init_containers, *pod.spec.containers) if c.name == name)


def taken_on(machine: Machine, pod: Pod, now: int) -> Sandbox:
    """The pod on the machine, before any of its containers runs."""
    spec, since = pod.spec, pod.status.start_time
    stages = [(c, stage_of(c, is_init=True)) for c in spec.init_containers]
    stages += [(c, "main") for c in spec.containers]
    counts = machine.restarts.get(pod.metadata.uid, FrozenMap[str, int]())  # a status may be old
    runs = (ContainerRun(c.name, at, restarts=counts.get(c.name, 0)) for c, at in stages)
    return Sandbox(
        key=key_of(pod),
        uid=pod.metadata.uid,
        requests=requests_of(spec),
        healthy=all(c.image not in machine.bad_images for c, _ in stages),
        start_time=now if since is None else since,
        containers=tuple(found_again(pod, run, now) for run in runs),
    )


def found_again(pod: Pod, run: ContainerRun, now: int) -> ContainerRun:
    """A container of which nothing is on the machine: new, or lost when that lost power.

    One that ran has ended badly. Those that initialise the pod do so once more, if any may.
    """
    statuses = (*pod.status.init_container_statuses, *pod.status.container_statuses)
    told = next((each for each in statuses if each.name == run.name), None)
    if told is None:
        return run
    run = evolve(run, restarts=max(run.restarts, told.restart_count))
    lost = Terminated(LOST, "Unknown") if told.state.running else None
    last = lost or told.state.terminated or told.last_state.terminated
    if last is None:
        return run
    if run.stage == "init" and pod.spec.restart_policy != "Never":
        return evolve(run, restarts=run.restarts + 1)
    return ended(run, last.exit_code, last.finished_at or now, last.reason)


def begun(machine: Machine, pod: Pod, run: ContainerRun, now: int) -> ContainerRun:
    """The container as it runs; without a probe or a hook it is ready at once."""
    container = container_named(pod, run.name)
    behaviour = behaviour_of(machine, pod, container)
    starting = UNPROBED if "startupProbe" in container.rest else ""
    if behaviour is not None and hook_seconds(container, POST_START, behaviour):
        starting = IN_ITS_HOOK
    healthy = container.image not in machine.bad_images
    probed = container.readiness_probe is not None or bool(starting)
    run = started(run, pod, now, healthy=healthy, probed=probed)
    run = evolve(run, starting=starting, stopped_for="")
    return run if behaviour is None else living(run, behaviour, container.limits.get("memory"), now)


def behaviour_of(machine: Machine, pod: Pod, container: Container) -> Behaviour | None:
    """What is known of the container: nothing, unless it is of some container of its pod."""
    known = machine.behaviours
    if container.image in known:
        return known[container.image]
    both = (*pod.spec.init_containers, *pod.spec.containers)
    return Behaviour() if any(each.image in known for each in both) else None
