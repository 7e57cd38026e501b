"""Why a workload lacks pods: what keeps them off the nodes, or from being made at all."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from wavetank.invariants.counted import counted
from wavetank.invariants.ghosts import ghost
from wavetank.invariants.kube.oracle.filters import find_unfit_reason
from wavetank.invariants.kube.oracle.pods import is_ready, is_terminal
from wavetank.model.api.attachment import claims_of
from wavetank.model.api.claims import class_name, class_of, waits_for_a_pod
from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.meta import KubeObject, controller_of, is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.apiserver.requests import Create
from wavetank.model.client.observed import Answered
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.start import binds_claims
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Uid

PAIRS_MAX = 50_000
"""Nodes times pods, beyond which nobody looks for what is against each node."""


IS_REFUSED = "the API server refuses"
"""How the sentence begins that tells why something is not created."""

Refusals = FrozenMap[Uid, str]


@ghost("operations", start=lambda plane: Refusals(), sees=(Answered,))
def refusals(
    known: Refusals, before: ControlPlane, seen: Answered, after: ControlPlane
) -> Refusals:
    """By the uid of a workload: why the last thing that was to be created for it was not."""
    request, answer = seen.request, seen.response
    if not isinstance(request, Create) or (uid := _made_for(after, request.obj)) is None:
        return known
    if answer.code not in (403, 422):
        return known.discard(uid)
    return known.set(uid, f"{IS_REFUSED} a {request.obj.kind}: {answer.message}")


def _made_for(plane: ControlPlane, obj: KubeObject) -> Uid | None:
    """The workload: of a ReplicaSet's pod the Deployment, of a claim the StatefulSet it names."""
    owner, meta = controller_of(obj), obj.metadata
    if isinstance(obj, PersistentVolumeClaim):
        sets = (s.metadata for s in plane.objects("StatefulSet"))
        its = (s for s in sets if meta.name.rpartition("-")[0].endswith(f"-{s.name}"))
        return next((s.uid for s in its if s.namespace == meta.namespace), None)
    if owner is None:
        return None
    made_by = plane.object(owner.kind, f"{meta.namespace}/{owner.name}")
    return ((made_by and controller_of(made_by)) or owner).uid


def why_missing(plane: ControlPlane, pods: Sequence[Pod]) -> Iterator[str]:
    """Why there are not so many ready pods of a workload, a sentence for each reason.

    ``pods``: those that it has.
    """
    waiting = [pod for pod in pods if not pod.spec.node_name and not is_deleting(pod)]
    if waiting:
        yield from _no_node_for(plane, waiting)
        return
    running = (pod for pod in pods if pod.spec.node_name and not is_deleting(pod))
    unready = next((pod for pod in running if not is_ready(pod)), None)
    if unready is not None:
        yield f"pod {key_of(unready)} {_why_unready(unready)}"


def containers_of(pod: Pod) -> tuple[ContainerStatus, ...]:
    """What its kubelet has told of all containers of a pod."""
    return (*pod.status.init_container_statuses, *pod.status.container_statuses)


def _why_unready(pod: Pod) -> str:
    for told in containers_of(pod):
        waiting = told.state.waiting
        if waiting is not None and waiting.rest.get("message"):
            return f"waits: {waiting.reason}: {waiting.rest['message']}"
    return "was started and is not ready"


def _why_unbound(plane: ControlPlane, claim: PersistentVolumeClaim) -> str:
    """Nothing of a claim that has its volume, or waits for a node."""
    of = class_of(claim, plane.objects("StorageClass"))
    if claim.status.phase == "Bound" or waits_for_a_pod(of):
        return ""
    name = class_name(claim)
    lacking = f"there is no StorageClass {name}" if name else "it has no StorageClass"
    return f"none that is free suits it, and {lacking if of is None else 'none is made'}"


def _no_node_for(plane: ControlPlane, waiting: Sequence[Pod]) -> Iterator[str]:
    """What is against each node, of the first pod that waits for one."""
    pod, number = waiting[0], counted(len(waiting), "pod")
    for key in claims_of(pod) if binds_claims(plane.config) else ():
        claim = plane.object(PersistentVolumeClaim.kind, key)
        if claim is not None and (why := _why_unbound(plane, claim)):
            yield f"PersistentVolumeClaim {key} gets no volume: {why}"
            return
        if claim is None:
            yield f"{number} without a node: there is no PersistentVolumeClaim {key}"
            return
    nodes = {node.metadata.name: node for node in plane.objects(Node.kind)}
    there = plane.objects(Pod.kind)
    if len(nodes) * len(there) > PAIRS_MAX:
        yield f"{number} without a node"
        return
    placed = [(p, str(p.spec.node_name)) for p in there if p.spec.node_name and not is_terminal(p)]
    against = Counter(
        "it is cordoned"
        if node.spec.unschedulable
        else find_unfit_reason(pod, node, nodes, placed)
        or ("its volume cannot be there" if any(claims_of(pod)) else "it fits")
        for node in nodes.values()
    )
    reasons = "; ".join(f"{counted(many, 'node')}: {why}" for why, many in against.most_common())
    yield f"{number} without a node ({reasons})"
