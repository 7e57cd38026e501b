"""What is cleared away, and what is always put back: pods left over, accounts, mirror pods.

Sources: Kubernetes documentation (Pod Lifecycle, garbage collection of Pods; Service Accounts;
Static Pods). Rules of this file: each is asked where its controller runs.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator

from wavetank.invariants.invariant import eventually, history
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import has_ended
from wavetank.invariants.kube.unwoken import ACCOUNTS, Unwoken, unwoken
from wavetank.invariants.kube.wellness import stay_well
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Delete, Get
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.cluster.cluster import ControlPlane

POD_GC = "pod-garbage-collector"
THRESHOLD = "terminated-pod-gc-threshold"
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"


def _is_stuck(pod: Pod, node: Node | None) -> bool:
    """Whether it is on its way out, and no kubelet will ever say that it has stopped."""
    taints = () if node is None or node.status.ready == "True" else node.spec.taints
    is_off = any(each.key == OUT_OF_SERVICE for each in taints)
    return is_deleting(pod) and (is_off or not pod.spec.node_name)


@history(
    "kube",
    source="podgc/gc_controller.go [POD-GC-1]",
    start=(),
    sees=(
        ReconcileBegan,
        Asked,
        Answered,
    ),
    by=(POD_GC,),
)
def only_pods_left_over_are_collected(
    gone: tuple[str, ...], seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, tuple[str, ...]]:
    """A pod is removed by force when it is one too many that has ended, or its node is gone.

    That a node is gone is what the API server has just said, not what a cache shows.
    """
    if isinstance(seen, ReconcileBegan):
        return ()
    request = seen.request
    if isinstance(seen, Answered):
        is_gone = seen.response.code == 404
        return (*gone, request.key) if isinstance(request, Get) and is_gone else gone
    pod = seen.view.get(Pod, request.key) if isinstance(request, Delete) else None
    if pod is None or pod.spec.node_name in gone:
        return gone
    too_many = sum(map(has_ended, seen.view.list(Pod))) > seen.view.flag(THRESHOLD)
    if not (too_many and has_ended(pod)) and not _is_stuck(
        pod, seen.view.get(Node, pod.spec.node_name)
    ):
        yield f"{seen.sentence()}, which is not left over"
    return gone


@eventually("kube", source="podgc/gc_controller.go [POD-GC-1]", within=rounds_to_rest)
def no_pod_is_left_over(plane: ControlPlane) -> Iterator[str]:
    """No pod stays on a node that is gone, and of those that have ended no more than may."""
    if POD_GC not in plane.processes:
        return
    pods = [pod for pod in plane.objects(Pod.kind) if not pod.metadata.finalizers]
    for pod in pods:
        if pod.spec.node_name and plane.object(Node.kind, pod.spec.node_name) is None:
            yield f"pod {key_of(pod)} is still on {pod.spec.node_name}, which is gone"
    ended = sum(map(has_ended, pods))
    if ended > plane.config.flags.get(THRESHOLD, ended):
        yield f"{ended} pods that have ended are kept"


@eventually(
    "kube",
    source="Kubernetes documentation: Service Accounts",
    within=rounds_to_rest,
    ghosts=(unwoken,),
)
def every_namespace_has_its_account(plane: ControlPlane, asleep: Unwoken) -> Iterator[str]:
    """A namespace has the ServiceAccount default, also after somebody has deleted it."""
    if ACCOUNTS in plane.processes:
        for each in plane.objects(Namespace.kind):
            name = each.metadata.name
            if is_deleting(each) or (ACCOUNTS, name) in asleep:
                continue
            if plane.object("ServiceAccount", f"{name}/default") is None:
                yield f"namespace {name} has no account"


@eventually("kube", source="Kubernetes documentation: Static Pods [KUB-5]", within=rounds_to_rest)
def a_static_pod_runs_and_is_seen(plane: ControlPlane) -> Iterator[str]:
    """What the files of a node say runs there, and the API has a mirror pod that tells so."""
    for pod in plane.config.static_pods:
        node = pod.spec.node_name
        key, machine = f"{key_of(pod)}-{node}", plane.machines.get(node)
        if (
            machine is None
            or machine.gone
            or not stay_well(plane, pod.spec, pod.metadata.namespace)
        ):
            continue
        mirror = plane.object(Pod.kind, key)
        if not any(each.key == key for each in machine.pods.values()):
            yield f"the static pod {key} does not run"
        elif mirror is None or is_deleting(mirror) or mirror.status.phase == "Pending":
            yield f"the static pod {key} runs, and the API does not show it"
