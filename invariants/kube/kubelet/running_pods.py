"""Running pods: a node runs exactly its bound pods and its static pods.

Sources: Kubernetes documentation (Nodes; Pod Lifecycle; Static Pods). The invariants observe the
containers on the node, not the statuses that the kubelet reports.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.names import KUBELET_PREFIX
from wavetank.invariants.kube.oracle.pod_health import stays_healthy
from wavetank.invariants.kube.oracle.pods import is_active, is_terminal
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.machines.observed import PodStarted
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action


@transition("kube", source="Kubernetes documentation: Nodes", sees=(PodStarted,))
def only_pods_of_the_node_are_started(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[PodStarted, ...]
) -> Iterator[str]:
    """A kubelet starts only static pods and cached, non-terminal pods that are bound to its node.

    If the sync has waited for a response, the cache at the start of the sync counts.
    """
    for seen in observed:
        if any(key_of(pod) == seen.pod for pod in before.machines[seen.node].static):
            continue
        kubelet = ProcessName(f"{KUBELET_PREFIX}{seen.node}")
        cached = before.informers[f"Pod@{seen.node}"][kubelet].objects.get(seen.pod)
        pod = None if cached is None else cached.obj
        for running in before.processes[kubelet].running.values():
            if running.key == seen.pod:
                pod = running.waiting.arguments[0].get(Pod, seen.pod)
        if pod is None or pod.metadata.uid != seen.uid or pod.spec.node_name != seen.node:
            yield (
                f"{seen.sentence()}, but the kubelet's cache does not show that pod as bound to "
                "the node"
            )
        elif is_terminal(pod):
            yield f"{seen.sentence()}, although the pod is in the terminal phase {pod.status.phase}"


@eventually("kube", source="Kubernetes documentation: Nodes", within=rounds_to_converge)
def machines_run_what_the_api_says(plane: ControlPlane) -> Iterator[str]:
    """Each node eventually runs exactly its static pods and the active pods that are bound to
    it.
    """
    bound: dict[str, dict[str, Pod]] = {name: {} for name in plane.machines}
    for pod in plane.objects(Pod.kind):
        if pod.spec.node_name in bound and is_active(pod):
            bound[pod.spec.node_name][pod.metadata.uid] = pod
    for name, machine in plane.machines.items():
        runs = {uid: each for uid, each in machine.pods.items() if each.state == "running"}
        static_uids = {key_of(pod): pod.metadata.uid for pod in machine.static}
        for key, static_uid in static_uids.items():
            if static_uid not in runs:
                yield f"node {name} does not run its static pod {key}"
        for uid, each in runs.items():
            if each.key in static_uids:
                continue
            if uid not in bound[name]:
                yield (
                    f"node {name} runs pod {each.key} ({uid}), which is not an active pod bound "
                    "to that node"
                )
        for uid, pod in bound[name].items():
            if uid not in runs and key_of(pod) not in static_uids:
                yield f"node {name} does not run pod {key_of(pod)} ({uid}), which is bound to it"


@eventually("kube", source="Kubernetes documentation: Static Pods", within=rounds_to_converge)
def a_static_pod_runs_and_is_seen(plane: ControlPlane) -> Iterator[str]:
    """A static pod eventually runs, and has a mirror pod that reports this."""
    for pod in plane.config.static_pods:
        node = pod.spec.node_name
        key, machine = f"{key_of(pod)}-{node}", plane.machines.get(node)
        if (
            machine is None
            or machine.gone
            or not stays_healthy(plane, pod.spec, pod.metadata.namespace)
        ):
            continue
        mirror = plane.object(Pod.kind, key)
        if not any(each.key == key for each in machine.pods.values()):
            yield f"static pod {key} is not running on node {node}"
        elif mirror is None or is_deleting(mirror) or mirror.status.phase == "Pending":
            yield (
                f"static pod {key} is running, but its mirror pod is missing, terminating or "
                "Pending"
            )
