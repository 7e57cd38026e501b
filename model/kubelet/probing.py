"""The kubelet acts on what its probes say.

Models ``computePodActions`` (pkg/kubelet/kuberuntime/kuberuntime_manager.go) and
``UpdatePodStatus`` (pkg/kubelet/prober/prober_manager.go). Rules of this file: only containers
whose behaviour is known are asked; of all others the drivers say whether they are ready.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.pod import Pod
from wavetank.model.client.asks import Ask, Reconciled
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.hooks import PRE_STOP, hook_seconds
from wavetank.model.kubelet.probes import probe_named, startup_probe, verdict
from wavetank.model.kubelet.references import SYNC_SECONDS, follows
from wavetank.model.kubelet.starting import container_named
from wavetank.model.machines.commands import Inspect, Note, StopContainer
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.machine import Machine, Sandbox, with_containers
from wavetank.model.program import Program


def probe(pod: Pod, sandbox: Sandbox, now: int) -> Program[Ask, Any, Sandbox]:
    """Note who is ready by now, and stop what has failed its startup or liveness probe."""
    uid = sandbox.uid
    runs, failed = [], {}
    for run in sandbox.containers:
        if _is_asked(run):
            said = verdict(container_named(pod, run.name), run, now)
            if said.failed and not run.stopped_for:
                failed[run.name] = said.failed
            run = evolve(run, ready=said.ready)
        runs.append(run)
    if tuple(runs) != sandbox.containers:
        sandbox = with_containers(sandbox, tuple(runs), now)
        yield Note(sandbox)
    for name, why in failed.items():
        container = container_named(pod, name)
        run = next(each for each in runs if each.name == name)
        seconds = hook_seconds(container, PRE_STOP, run.behaviour)
        yield StopContainer(uid, name, seconds, grace_after(pod, name, why), now, why)
    return sandbox


def is_before_its_probes(pod: Pod | None, sandbox: Sandbox, now: int) -> bool:
    """Whether a container is within the initial delay of a probe that has to find it ready."""
    if pod is None or pod.metadata.uid != sandbox.uid:
        return False
    return any(
        asked is not None and now < (run.started_at or 0) + asked.initial_delay_seconds
        for run in sandbox.containers
        if run.state == "running" and not run.ready
        for container in (container_named(pod, run.name),)
        for asked in (container.readiness_probe, startup_probe(container))
    )


def _is_asked(run: ContainerRun) -> bool:
    return run.behaviour is not None and run.state == "running" and run.stage != "init"


def grace_after(pod: Pod, name: str, failed: str) -> int:
    """Seconds that a container is given to stop which has failed this probe: its own, if any."""
    asked = probe_named(container_named(pod, name), failed)
    own = None if asked is None else asked.rest.get("terminationGracePeriodSeconds")
    return pod.spec.termination_grace_period_seconds if own is None else int(own)


def look_again(pod: Pod, done: Reconciled | None, now: int) -> Program[Ask, Any, Reconciled | None]:
    """When the pod has to be looked at next: for what was ``done``, or when a probe turns."""
    machine: Machine = yield Inspect()
    sandbox = machine.pods.get(pod.metadata.uid)
    if sandbox is None:
        return done
    waits = []
    for run in filter(_is_asked, sandbox.containers):
        said = verdict(container_named(pod, run.name), run, now)
        if said.failed and not run.stopped_for:  # at its very start
            waits.append(1)
        elif said.next_change is not None:
            waits.append(said.next_change - now)
    if follows(pod):
        waits.append(SYNC_SECONDS)
    if done is not None and done.requeue_after is not None:
        waits.append(done.requeue_after)
    return Reconciled(min(waits)) if waits else done
