"""Which pods a kubelet starts, and when it replaces a mirror pod.

Sources: Kubernetes documentation (Nodes; Pod Lifecycle; Static Pods). Each is compared with the
kubelet's cache.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.containers import MIRROR_ANNOTATION
from wavetank.invariants.kube.oracle.names import KUBELET_PREFIX
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.invariants.kube.oracle.state import has_static_pods
from wavetank.invariants.reference.oracle.kubelet_syncs import view_for_pod_sync
from wavetank.invariants.selection import tolerates_taint
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.selectors import Taint
from wavetank.model.apiserver.requests import Create, Delete
from wavetank.model.client.observed import Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.interface import Action
from wavetank.model.machines.observed import PodStarted


@transition("kube", source="Kubernetes documentation: Nodes", sees=(PodStarted,))
def kubelet_starts_only_pods_of_its_node(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[PodStarted, ...]
) -> Iterator[str]:
    """A kubelet starts only static pods and cached, active pods that are bound to its node.

    If the sync has waited for a response, the cache at the start of the sync counts.
    """
    for event in observed:
        if any(key_of(pod) == event.pod for pod in before.machines[event.node].static):
            continue
        pod = view_for_pod_sync(before, event.node, event.pod).get(Pod, event.pod)
        if pod is None or pod.metadata.uid != event.uid or pod.spec.node_name != event.node:
            yield (
                f"{event.sentence()}, but the kubelet's cache does not show that pod as bound to "
                "the node"
            )
        elif is_terminal(pod):
            yield (
                f"{event.sentence()}, although the pod is in the terminal phase {pod.status.phase}"
            )
        elif is_deleting(pod):
            yield f"{event.sentence()}, although the pod is being deleted"


@transition(
    "kube",
    source="Kubernetes documentation: Static Pods; pkg/kubelet/pod/mirror_client.go",
    sees=(ReconcileBegan, Asked),
    by=(KUBELET_PREFIX,),
    needs=has_static_pods,
)
def kubelet_deletes_only_outdated_mirror_pods(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ReconcileBegan | Asked, ...],
) -> Iterator[str]:
    """A kubelet deletes a mirror pod exactly if it is terminating or describes an earlier pod.

    A new mirror pod is owned by its Node, which must exist, and tolerates NoExecute taints.
    """
    for event in observed:
        machine = before.machines[event.process.removeprefix(KUBELET_PREFIX)]
        static = next((each for each in machine.static if key_of(each) == event.key), None)
        if static is None:
            continue
        if isinstance(event, Asked):
            if isinstance(event.request, Create) and isinstance(event.request.obj, Pod):
                node = event.view.get(Node, machine.name)
                yield from (
                    f"{event.sentence()}, {e}" for e in _mirror_pod_errors(event.request.obj, node)
                )
        elif mirror := event.view.get(Pod, key_of(static)):
            is_outdated = (
                is_deleting(mirror)
                or mirror.metadata.annotations.get(MIRROR_ANNOTATION) != static.metadata.uid
                or (is_terminal(mirror) and static.metadata.uid not in machine.pods)
            )
            deletes = any(isinstance(getattr(e, "request", None), Delete) for e in observed)
            if deletes != is_outdated:
                problem = "deletes a current" if deletes else "keeps an outdated"
                yield f"{event.sentence()}, and {problem} mirror pod"


def _mirror_pod_errors(mirror: Pod, node: Node | None) -> Iterator[str]:
    owners = [each.uid for each in mirror.metadata.owner_references]
    if node is None or owners != [node.metadata.uid]:
        yield "but the mirror pod is not owned by its Node"
    if not any(tolerates_taint(t, Taint("any", "", "NoExecute")) for t in mirror.spec.tolerations):
        yield "but the mirror pod does not tolerate NoExecute taints"
