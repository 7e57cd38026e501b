"""Why a workload lacks pods: what keeps them off the nodes, or from being made at all."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from wavetank.invariants.counted import counted
from wavetank.invariants.kube.pods import has_ended, in_all, is_ready, why_not_on
from wavetank.model.api.attachment import claims_of
from wavetank.model.api.container_status import ContainerStatus
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import parse_amount
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.start import binds_claims

PAIRS_MAX = 50_000
"""Nodes times pods, beyond which nobody looks for what is against each node."""


def why_missing(plane: ControlPlane, pods: Sequence[Pod], new: int, wanted: int) -> Iterator[str]:
    """Why there are not so many ready pods of a workload, a sentence for each reason.

    ``pods``: those that it has; ``new``: how many of them are of its current template.
    """
    waiting = [pod for pod in pods if not pod.spec.node_name and not is_deleting(pod)]
    if waiting:
        yield from _no_node_for(plane, waiting)
        return
    if new < wanted:
        yield from _refused(plane, pods)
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


def _refused(plane: ControlPlane, pods: Sequence[Pod]) -> Iterator[str]:
    """The quotas that have no room for one more such pod."""
    for quota in plane.objects(ResourceQuota.kind) if pods else ():
        space = quota.metadata.namespace
        there = [p for p in plane.objects(Pod.kind) if p.metadata.namespace == space]
        asked = in_all((*(pod for pod in there if not has_ended(pod)), pods[0]))
        for name, hard in (quota.spec.rest.get("hard") or {}).items():
            resource = name.removeprefix("requests.")
            full = resource in asked and asked[resource] > parse_amount(resource, str(hard))
            if full and pods[0].metadata.namespace == space:
                yield f"ResourceQuota {key_of(quota)} lets no pod more be created: {name} {hard}"


def _no_node_for(plane: ControlPlane, waiting: Sequence[Pod]) -> Iterator[str]:
    """What is against each node, of the first pod that waits for one."""
    pod, number = waiting[0], counted(len(waiting), "pod")
    for key in claims_of(pod) if binds_claims(plane.config) else ():
        if plane.object(PersistentVolumeClaim.kind, key) is None:
            yield f"{number} without a node: there is no PersistentVolumeClaim {key}"
            return
    nodes = {node.metadata.name: node for node in plane.objects(Node.kind)}
    there = plane.objects(Pod.kind)
    if len(nodes) * len(there) > PAIRS_MAX:
        yield f"{number} without a node"
        return
    placed = [(p, str(p.spec.node_name)) for p in there if p.spec.node_name and not has_ended(p)]
    against = Counter(
        "it is cordoned"
        if node.spec.unschedulable
        else why_not_on(pod, node, nodes, placed) or "it fits"
        for node in nodes.values()
    )
    reasons = "; ".join(f"{counted(many, 'node')}: {why}" for why, many in against.most_common())
    yield f"{number} without a node ({reasons})"
