"""The kubelet acts on what its probes say.

Models ``computePodActions`` (pkg/kubelet/kuberuntime/kuberuntime_manager.go) and
``UpdatePodStatus`` (pkg/kubelet/prober/prober_manager.go). Rules of this file: only containers
whose behaviour is known are asked; of all others the drivers say whether they are ready.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.pod import Pod
from wavetank.model.client.asks import Ask
from wavetank.model.evolve import evolve
from wavetank.model.kubelet.hooks import PRE_STOP, hook_seconds
from wavetank.model.kubelet.probes import Verdict, probe_named, startup_probe, verdict
from wavetank.model.kubelet.starting import container_named
from wavetank.model.machines.commands import Inspect, Note, StopContainer
from wavetank.model.machines.machine import Machine, Sandbox, with_containers
from wavetank.model.program import Program


def _verdicts(pod: Pod, sandbox: Sandbox, now: int) -> dict[str, Verdict]:
    """Of the containers that are asked, by name."""
    return {
        run.name: verdict(container_named(pod, run.name), run, now)
        for run in sandbox.containers
        if run.behaviour is not None and run.state == "running"
    }


def note_verdicts(pod: Pod, sandbox: Sandbox, now: int) -> Program[Ask, Any, Sandbox]:
    """Note who has started and who is ready by now."""
    said = _verdicts(pod, sandbox, now)
    runs = tuple(
        evolve(run, ready=said[run.name].ready, starting=said[run.name].starting)
        if run.name in said and run.stage != "init"
        else run
        for run in sandbox.containers
    )
    if runs != sandbox.containers:
        sandbox = with_containers(sandbox, runs, now)
        yield Note(sandbox)
    return sandbox


def probe(pod: Pod, sandbox: Sandbox, now: int) -> Program[Ask, Any, Sandbox]:
    """Note what the probes say, and stop what has failed its startup or liveness probe."""
    sandbox = yield from note_verdicts(pod, sandbox, now)
    said = _verdicts(pod, sandbox, now)
    for run in sandbox.containers:
        if run.name in said and (why := said[run.name].failed):
            seconds = hook_seconds(container_named(pod, run.name), PRE_STOP, run.behaviour)
            grace = grace_after(pod, run.name, why)
            yield StopContainer(sandbox.uid, run.name, seconds, grace, now, why)
    machine: Machine = yield Inspect()
    return machine.pods[sandbox.uid]


def until_probes_turn(pod: Pod, sandbox: Sandbox, now: int) -> list[int]:
    """In how many seconds each container's probes say something else."""
    turns = (each.next_change for each in _verdicts(pod, sandbox, now).values())
    return [when - now for when in turns if when is not None]


def is_before_its_probes(pod: Pod, sandbox: Sandbox, now: int) -> bool:
    """Whether a container is within the initial delay of a probe that has to find it ready."""
    began = {run.name: run.started_at for run in sandbox.containers}
    return any(
        asked is not None and now < since + asked.initial_delay_seconds
        for container in (*pod.spec.init_containers, *pod.spec.containers)
        if (since := began.get(container.name)) is not None
        for asked in (container.readiness_probe, startup_probe(container))
    )


def grace_after(pod: Pod, name: str, failed: str) -> int:
    """Seconds that a container is given to stop which has failed this probe: its own, if any.

    Where it is the only one and will not run again, it is the pod that is stopped.
    """
    spec, asked = pod.spec, probe_named(container_named(pod, name), failed)
    usual = spec.termination_grace_period_seconds
    if spec.restart_policy == "Never" and [each.name for each in spec.containers] == [name]:
        return usual
    return usual if asked is None else int(asked.rest.get("terminationGracePeriodSeconds", usual))
