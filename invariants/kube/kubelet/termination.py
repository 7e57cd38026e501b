"""How pods are stopped: gracefully, in order, and in time.

Sources: Kubernetes documentation (Pod Lifecycle: Termination of Pods; Sidecar Containers; Container
Lifecycle Hooks), and ``kubernetes_invariants`` names in brackets. Rules of this file: machines are
looked at, and pods as their kubelet's cache shows them; no kubelet is asked.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.kubelet.container_restarts import is_static
from wavetank.invariants.kube.kubelet.pod_status import phase
from wavetank.invariants.kube.pods import has_ended
from wavetank.invariants.kube.probing import container_of, hook_takes, life_of
from wavetank.invariants.kube.views import machines
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.machines.container import ContainerRun
from wavetank.model.machines.machine import Sandbox
from wavetank.model.machines.observed import PodStopped
from wavetank.model.sorts import NodeName, ProcessName
from wavetank.model.world import Action

KUBELET = "kubelet-"

LEFT_AFTER_HOOK = 2
"""Seconds that a container has for SIGTERM however long its hook took."""


def known_pod(plane: ControlPlane, node: NodeName, sandbox: Sandbox) -> Pod | None:
    """The pod on this machine as its kubelet's cache shows it, None where it is gone from there."""
    cached = plane.informers[f"Pod@{node}"][ProcessName(KUBELET + node)].objects.get(sandbox.key)
    return None if cached is None or cached.obj.metadata.uid != sandbox.uid else cached.obj


def _grace(pod: Pod) -> int:
    """Seconds from its deletion until it is killed."""
    asked = pod.metadata.deletion_grace_period_seconds
    return pod.spec.termination_grace_period_seconds if asked is None else asked


def _longest_hook(pod: Pod, sandbox: Sandbox) -> int:
    """Seconds that the longest of its preStop hooks takes."""
    both = ((container_of(pod, run.name), run) for run in sandbox.containers)
    return max((hook_takes(c, "preStop", run) for c, run in both if c is not None), default=0)


def has_to_stop(pod: Pod, sandbox: Sandbox, now: int) -> bool:
    """Whether the pod has done its work, or has been active for as long as it may."""
    most = pod.spec.rest.get("activeDeadlineSeconds")
    if most is not None and max(now, sandbox.stops_since or now) >= sandbox.start_time + most:
        return True
    return pod.spec.restart_policy != "Always" and phase(pod, sandbox) in ("Succeeded", "Failed")


def _stops_since(pod: Pod, sandbox: Sandbox) -> int | None:
    """When its grace period has begun, None if it has no reason to stop."""
    if pod.metadata.deletion_timestamp is not None:
        return pod.metadata.deletion_timestamp - _grace(pod)
    since = sandbox.stops_since
    return since if since is not None and has_to_stop(pod, sandbox, since) else None


def killed_at(pod: Pod, sandbox: Sandbox) -> int | None:
    """When all that is left of a pod that stops is killed, None if it has no reason to stop."""
    since = _stops_since(pod, sandbox)
    if since is None:
        return None
    hook = min(_longest_hook(pod, sandbox), _grace(pod))
    return since + max(_grace(pod), hook and hook + LEFT_AFTER_HOOK)


@transition("kube", source="Pod Lifecycle: Termination of Pods [KUB-2]", sees=(PodStopped,))
def nothing_is_killed_before_its_time(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[PodStopped, ...]
) -> Iterator[str]:
    """A kubelet ends what runs of a pod only when it is gone, at its end, or its grace is over."""
    for seen in observed:
        process = after.processes[ProcessName(KUBELET + seen.node)]
        there = before.machines[seen.node].pods.get(seen.uid)
        if there is None or there.evicted or not process.up:
            continue
        if is_static(after.machines[seen.node], seen.pod):
            continue
        pod = known_pod(after, seen.node, there)
        if pod is None or has_ended(pod) or seen.why.startswith("it is refused"):
            continue  # whether it is refused rightly is asked in kubelets.py
        if there.is_known and not any(run.state == "running" for run in there.containers):
            continue
        if not is_deleting(pod) and there.stops_since is None:  # it may have begun just now
            there = after.machines[seen.node].pods.get(seen.uid, there)
        deadline = killed_at(pod, there)
        if deadline is None:
            yield f"{seen.sentence()}, and nobody wants it to go"
            continue
        if there.state != "stopped" and after.now(process) < deadline:
            yield f"{seen.sentence()}, {deadline - after.now(process)} seconds too early"


@transition(
    "kube",
    source="Pod Lifecycle: Termination of Pods; Container Lifecycle Hooks; Sidecar Containers",
    when=machines,
)
def containers_are_given_their_time_to_stop(
    before: ControlPlane, action: Action, after: ControlPlane
) -> Iterator[str]:
    """Hook, SIGTERM, and SIGKILL when the grace period is over, not before; sidecars come last."""
    if not after.config.behaviours:
        return
    for node, machine in after.machines.items():
        was = before.machines.get(node)
        if was is None or machine.pods is was.pods:
            continue
        now = after.now(after.processes[ProcessName(KUBELET + node)])
        for uid, sandbox in machine.pods.items():
            old = was.pods.get(uid)
            if old is None or old is sandbox or sandbox.evicted:
                continue
            pod = known_pod(after, node, sandbox)
            ran = {run.name: run for run in old.containers if run.state == "running"}
            for run in sandbox.containers:
                earlier = ran.get(run.name)
                if earlier is None or earlier.restarts != run.restarts:
                    continue
                if run.state == "running" and earlier.ends_at != run.ends_at:
                    yield from _is_told_rightly(pod, sandbox, run, now)


@transition("kube", source="Container Lifecycle Hooks; Termination of Pods", when=machines)
def hooks_end_before_the_pod_is_told_to_stop(
    before: ControlPlane, action: Action, after: ControlPlane
) -> Iterator[str]:
    """SIGTERM comes after the preStop hook, also where nobody knows what the containers do."""
    for node, machine in after.machines.items():
        was = before.machines.get(node)
        if was is None or machine.pods is was.pods:
            continue
        for uid, sandbox in machine.pods.items():
            if sandbox.state != "stopping" or sandbox.is_known or uid not in was.pods:
                continue
            pod = known_pod(after, node, sandbox) if was.pods[uid].state == "running" else None
            begins = None if pod is None else _stops_since(pod, sandbox)
            if pod is None or begins is None:
                continue
            now = after.now(after.processes[ProcessName(KUBELET + node)])
            grace = _grace(pod)
            if now < begins + min(grace, _longest_hook(pod, sandbox)):
                yield f"{sandbox.key} is told to stop at {now}, its hook began at {begins}"


def _is_told_rightly(
    pod: Pod | None, sandbox: Sandbox, run: ContainerRun, now: int
) -> Iterator[str]:
    """What is wrong with how a running container was told just now to stop."""
    container = None if pod is None else container_of(pod, run.name)
    if pod is None or container is None or run.behaviour is None or run.ends_at is None:
        return
    name = f"container {run.name} of {sandbox.key}"
    left = pod.spec.termination_grace_period_seconds
    hook, since = hook_takes(container, "preStop", run), _stops_since(pod, sandbox)
    if since is not None and not run.stopped_for:
        left = since + _grace(pod) - now
        if container.restart_policy == "Always":  # its hook has not waited for its turn
            hook = max(0, since + hook - now)
        inits = {each.name for each in pod.spec.init_containers if each.restart_policy == "Always"}
        others = [r.name for r in sandbox.containers if r.state == "running"]
        if run.name in inits and (set(others) - inits or others[-1] != run.name):
            yield f"{name} is stopped, and of {', '.join(others)} it is not its turn"
    elif run.stopped_for:
        own = life_of(container, run).grace
        is_all = pod.spec.restart_policy == "Never" and pod.spec.containers == (container,)
        left = left if own is None or is_all else own
    else:
        yield f"{name} is told to stop, and nobody wants it to"
        return
    left = max(0, left)
    hook = min(hook, left)
    takes, lasts = run.behaviour.stops_in, run.ends_at - now
    if takes is not None and hook + takes <= left:
        if lasts != hook + takes or run.ends_with:
            yield f"{name} stops by itself in {hook + takes} seconds, and ends in {lasts}"
    elif not left <= lasts <= left + LEFT_AFTER_HOOK:
        yield f"{name} has {left} seconds to stop, and ends in {lasts}"
