"""What must hold of what really runs on the nodes, whatever the API says.

Sources: Kubernetes documentation (Pod Lifecycle; Nodes), and ``kubernetes_invariants`` names in
brackets. Rules of this file: machines are looked at, and no kubelet is asked.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import always, eventually, transition
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import counts, has_ended
from wavetank.invariants.kube.views import machines
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import GIVEN_UP, ApiEvent
from wavetank.model.machines.machine import Machine
from wavetank.model.machines.observed import PodStarted
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

KUBELET = "kubelet-"


@always(
    "kube",
    source="pkg/kubelet/lifecycle: admission [NODE-2]",
    each=machines,
)
def a_machine_has_what_it_promises(name: str, machine: Machine) -> Iterator[str]:
    """What was promised to the pods that run on a machine is not more than it has for pods."""
    running = [each for each in machine.pods.values() if each.state != "stopped"]
    total = {"pods": len(running)}
    for each in running:
        for resource, amount in each.requests.items():
            total[resource] = total.get(resource, 0) + amount
    for resource, amount in total.items():
        has = machine.node.status.allocatable.get(resource, 0)
        if amount > has:
            yield f"the pods that run on {name} were promised {resource} {amount}, it has {has}"


@transition("kube", source="Kubernetes documentation: Nodes [KUB-1]", sees=(PodStarted,))
def only_pods_of_the_node_are_started(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[PodStarted, ...]
) -> Iterator[str]:
    """A kubelet starts a pod that its cache shows, bound to its node, not at its end.

    Where it has waited for an answer in between, the cache counts as it was when it began.
    """
    for seen in observed:
        if any(key_of(pod) == seen.pod for pod in before.machines[seen.node].static):
            continue
        kubelet = ProcessName(f"{KUBELET}{seen.node}")
        cached = before.informers[f"Pod@{seen.node}"][kubelet].objects.get(seen.pod)
        pod = None if cached is None else cached.obj
        for running in before.processes[kubelet].running.values():
            if running.key == seen.pod:
                pod = running.waiting.arguments[0].get(Pod, seen.pod)
        if pod is None or pod.metadata.uid != seen.uid or pod.spec.node_name != seen.node:
            yield f"{seen.sentence()}, which its kubelet was not told to run"
        elif has_ended(pod):
            yield f"{seen.sentence()}, which has {pod.status.phase.lower()}"


@transition("kube", source="status_manager.go: canBeDeleted [KUB-3]", sees=(ApiEvent,), of=("Pod",))
def a_pod_is_removed_when_nothing_of_it_runs(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A kubelet lets a pod's object go only after its containers have stopped."""
    for seen in observed:
        if seen.verb != "deleted" or seen.kind != Pod.kind or not seen.by.startswith(KUBELET):
            continue
        machine = after.machines[seen.by.removeprefix(KUBELET).removesuffix(GIVEN_UP)]
        there = machine.pods.get(seen.uid)
        if there is not None and there.state != "stopped":
            yield f"{seen.sentence()}, while its containers are {there.state}"


@eventually("kube", source="Kubernetes documentation: Nodes [KUB-5]", within=rounds_to_rest)
def machines_run_what_the_api_says(plane: ControlPlane) -> Iterator[str]:
    """On every node those pods run that are bound to it, and no others."""
    bound: dict[str, dict[str, Pod]] = {name: {} for name in plane.machines}
    for pod in plane.objects(Pod.kind):
        if pod.spec.node_name in bound and counts(pod):
            bound[pod.spec.node_name][pod.metadata.uid] = pod
    for name, machine in plane.machines.items():
        runs = {uid: each for uid, each in machine.pods.items() if each.state == "running"}
        files = {key_of(pod): pod.metadata.uid for pod in machine.static}
        for key, own in files.items():
            if own not in runs:
                yield f"node {name} does not run {key}, as its files say"
        for uid, each in runs.items():
            if each.key in files:
                continue
            if uid not in bound[name]:
                yield f"node {name} runs {each.key} ({uid}), which is not bound to it"
        for uid, pod in bound[name].items():
            if uid not in runs and key_of(pod) not in files:
                yield f"node {name} does not run {key_of(pod)} ({uid})"
