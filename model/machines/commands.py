"""Commands that the kubelet and kube-proxy send to their machine, and their effects.

Models the container runtime side of the kubelet (CRI). A command identifies a pod by UID and takes
effect immediately. Pod starts and stops are reported as observations.
"""

from __future__ import annotations

from typing import TypeAlias

from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.interface import Observation
from wavetank.model.machines.container import StopReason
from wavetank.model.machines.container_timeline import (
    exit_code_if_evicted,
    exit_due_containers,
    schedule_graceful_stop,
)
from wavetank.model.machines.forwarding import ServiceChain, with_service_chains
from wavetank.model.machines.machine import Machine, Sandbox
from wavetank.model.machines.observed import PodStarted, PodStopped, RulesWritten
from wavetank.model.semantic_types import Moment, ObjectKey, Uid
from wavetank.model.values import frozen


@frozen
class InspectMachine:
    """Command that reads the machine's state. The response is the :class:`Machine`."""


@frozen
class StartPod:
    """Command that starts a pod's containers. ``sandbox``: their state once they run."""

    sandbox: Sandbox


@frozen
class StartContainers:
    """Command that starts or restarts some of a pod's containers.

    ``sandbox``: the pod's state once these containers run.
    """

    sandbox: Sandbox


@frozen
class StopCommand:
    """A command that stops containers of the pod with this ``uid``."""

    uid: Uid


@frozen
class StopPod(StopCommand):
    """Command that begins a graceful stop of a pod's containers."""


@frozen
class KillPod(StopCommand):
    """Command that kills and removes a pod's containers. ``uid``: its UID; ``why``: the reason."""

    why: str = "stopped"


@frozen
class SetForwardingRules:
    """Command that replaces the forwarding rules of one Service.

    ``service``: the Service's key. ``chains``: all its new rules, as (destination, rule).
    """

    service: ObjectKey
    chains: tuple[tuple[str, ServiceChain], ...] = ()


@frozen
class StopContainer(StopCommand):
    """Command that stops one container: preStop hook, then SIGTERM, then SIGKILL.

    - ``uid``, ``name``: the pod's UID and the container's name.
    - ``hook``: the duration of the hook, in seconds.
    - ``grace``: the seconds from ``now`` (on the node's clock) until the container is killed.
    - ``why``: the reason to stop only this container, or "" if the whole pod is stopping.
    """

    name: str
    hook: int
    grace: int
    now: Moment
    why: StopReason = ""


@frozen
class EvictPod(StopCommand):
    """Command that stops all containers of a pod at once, which takes one second.

    - ``uid``: the pod's UID.
    - ``now``: the current time on the node's clock.
    - ``why``: the reason, for the pod's status.
    """

    now: Moment
    why: str


@frozen
class UpdateSandbox:
    """Command that records new readiness results or refreshed volume contents for a pod.

    ``sandbox``: the pod's updated state.
    """

    sandbox: Sandbox


MachineCommand: TypeAlias = (
    InspectMachine
    | StartPod
    | StartContainers
    | StopPod
    | KillPod
    | StopContainer
    | EvictPod
    | UpdateSandbox
    | SetForwardingRules
)

CommandResult = tuple[Machine, tuple[Observation, ...]]


def execute_command(machine: Machine, command: MachineCommand) -> CommandResult:
    """Return the new machine and the observations. Stopping an unknown pod has no effect."""
    node = machine.node.metadata.name
    match command:
        case StartPod(sandbox):
            started = PodStarted(node, sandbox.key, sandbox.uid)
            return machine.with_pod(sandbox), (started,)
        case StartContainers(sandbox) | UpdateSandbox(sandbox):
            return machine.with_pod(sandbox), ()
        case StopPod(uid) | KillPod(uid) | EvictPod(uid) | StopContainer(uid) if (
            uid not in machine.pods
        ):
            return machine, ()
        case StopPod(uid):
            existing = machine.pods[uid]
            if existing.state != "running":
                return machine, ()
            nothing_runs = existing.is_known and all(
                r.state != "running" for r in existing.containers
            )
            state = "stopped" if nothing_runs else "stopping"
            return machine.with_pod(evolve(existing, state=state)), ()
        case KillPod(uid, why):
            existing = machine.pods[uid]
            observed = (
                () if existing.state == "stopped" else (PodStopped(node, existing.key, uid, why),)
            )
            return machine.without_pod(uid), observed
        case SetForwardingRules(service, chains):
            rules = with_service_chains(machine.forwarding, service, dict(chains), node)
            if rules is machine.forwarding:
                return machine, ()
            return evolve(machine, forwarding=rules), (RulesWritten(node, service, chains),)
        case EvictPod(uid, now, why):
            existing = machine.pods[uid]
            runs = tuple(
                evolve(run, ends_at=now + 1, ends_with=exit_code_if_evicted(run), ends_for="")
                if run.state == "running"
                else run
                for run in existing.containers
            )
            return machine.with_pod(evolve(existing, containers=runs, evicted=why)), ()
        case StopContainer(uid, name, hook, grace, now, reason):
            existing = machine.pods[uid]
            runs = tuple(
                evolve(schedule_graceful_stop(run, hook, grace, now), stopped_for=reason)
                if run.name == name and run.state == "running"
                else run
                for run in existing.containers
            )
            # Other pods' containers exit when time passes, which also notifies the kubelet.
            single_pod_machine = evolve(
                machine, pods=FrozenMap({uid: evolve(existing, containers=runs)})
            )
            return machine.with_pod(exit_due_containers(single_pod_machine, now)[0].pods[uid]), ()
        case InspectMachine():
            return machine, ()
