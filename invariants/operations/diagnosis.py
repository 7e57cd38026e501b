"""Why a workload lacks pods: what keeps them off the nodes, or from being made at all."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.kube.oracle.filters import find_unfit_reason
from wavetank.invariants.kube.oracle.pods import is_ready, is_terminal
from wavetank.invariants.plurals import format_count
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

MAX_NODE_POD_PAIRS = 50_000
"""Nodes times pods, beyond which nobody looks for what is against each node."""


REJECTION_PREFIX = "the API server refuses"
"""How the sentence begins that tells why something is not created."""

RejectionsByWorkload = FrozenMap[Uid, str]


@ghost("operations", start=lambda plane: RejectionsByWorkload(), sees=(Answered,))
def refusals(
    known: RejectionsByWorkload, before: ControlPlane, seen: Answered, after: ControlPlane
) -> RejectionsByWorkload:
    """By the uid of a workload: why the last thing that was to be created for it was not."""
    request, answer = seen.request, seen.response
    if not isinstance(request, Create) or (uid := _owning_workload_uid(after, request.obj)) is None:
        return known
    if answer.code not in (403, 422):
        return known.discard(uid)
    return known.set(uid, f"{REJECTION_PREFIX} a {request.obj.kind}: {answer.message}")


def _owning_workload_uid(plane: ControlPlane, obj: KubeObject) -> Uid | None:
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


def explain_missing_pods(plane: ControlPlane, pods: Sequence[Pod]) -> Iterator[str]:
    """Why there are not so many ready pods of a workload, a sentence for each reason.

    ``pods``: those that it has.
    """
    waiting = [pod for pod in pods if not pod.spec.node_name and not is_deleting(pod)]
    if waiting:
        yield from _explain_unschedulable(plane, waiting)
        return
    running = (pod for pod in pods if pod.spec.node_name and not is_deleting(pod))
    unready = next((pod for pod in running if not is_ready(pod)), None)
    if unready is not None:
        yield f"pod {key_of(unready)} {_explain_unready(unready)}"


def container_statuses_of(pod: Pod) -> tuple[ContainerStatus, ...]:
    """What its kubelet has told of all containers of a pod."""
    return (*pod.status.init_container_statuses, *pod.status.container_statuses)


def _explain_unready(pod: Pod) -> str:
    for told in container_statuses_of(pod):
        waiting = told.state.waiting
        if waiting is not None and waiting.rest.get("message"):
            return f"waits: {waiting.reason}: {waiting.rest['message']}"
    return "was started and is not ready"


def _explain_unbound(plane: ControlPlane, claim: PersistentVolumeClaim) -> str:
    """Nothing of a claim that has its volume, or waits for a node."""
    of = class_of(claim, plane.objects("StorageClass"))
    if claim.status.phase == "Bound" or waits_for_a_pod(of):
        return ""
    name = class_name(claim)
    lacking = f"there is no StorageClass {name}" if name else "it has no StorageClass"
    return f"none that is free suits it, and {lacking if of is None else 'none is made'}"


def _explain_unschedulable(plane: ControlPlane, waiting: Sequence[Pod]) -> Iterator[str]:
    """What is against each node, of the first pod that waits for one."""
    pod, number = waiting[0], format_count(len(waiting), "pod")
    for key in claims_of(pod) if binds_claims(plane.config) else ():
        claim = plane.object(PersistentVolumeClaim.kind, key)
        if claim is not None and (why := _explain_unbound(plane, claim)):
            yield f"PersistentVolumeClaim {key} gets no volume: {why}"
            return
        if claim is None:
            yield f"{number} without a node: there is no PersistentVolumeClaim {key}"
            return
    nodes = {node.metadata.name: node for node in plane.objects(Node.kind)}
    there = plane.objects(Pod.kind)
    if len(nodes) * len(there) > MAX_NODE_POD_PAIRS:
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
    reasons = "; ".join(
        f"{format_count(many, 'node')}: {why}" for why, many in against.most_common()
    )
    yield f"{number} without a node ({reasons})"
