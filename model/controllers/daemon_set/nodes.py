"""Which nodes a DaemonSet wants a pod on, and for which node a pod is.

Models ``NodeShouldRunDaemonPod`` (pkg/controller/daemon) and ``util/daemonset_util.go``. Rules of
this file: resources are not looked at, the scheduler does that. A pod is made for one node: its
affinity names it, so the scheduler can put it nowhere else.
"""

from __future__ import annotations

from wavetank.model.api.affinity import Affinity, NodeAffinity, NodeSelector
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod, PodSpec
from wavetank.model.api.selectors import (
    NodeSelectorTerm,
    Requirement,
    Toleration,
    node_affinity_matches,
    untolerated,
)
from wavetank.model.controllers.revisions import HASH
from wavetank.model.evolve import evolve

_NAME = "metadata.name"

STOOD = tuple(
    Toleration(f"node.kubernetes.io/{name}", "Exists", effect=effect)
    for name, effect in (
        ("not-ready", "NoExecute"),
        ("unreachable", "NoExecute"),
        ("disk-pressure", "NoSchedule"),
        ("memory-pressure", "NoSchedule"),
        ("pid-pressure", "NoSchedule"),
        ("unschedulable", "NoSchedule"),
    )
)
"""What the pods of every DaemonSet stand."""

NO_NETWORK = Toleration("node.kubernetes.io/network-unavailable", "Exists", effect="NoSchedule")
"""What those on the node's own network stand besides."""


def should_run(owner: DaemonSet, node: Node) -> tuple[bool, bool]:
    """(whether the node should get a pod, whether one that is there may stay)."""
    spec, metadata = owner.spec.template.spec, node.metadata
    if spec.node_name not in ("", metadata.name):
        return False, False
    required = None if spec.affinity is None else spec.affinity.node
    if not node_affinity_matches(spec.node_selector, required, metadata.labels, metadata.name):
        return False, False
    tolerations = stood_by(spec)
    if untolerated(node.spec.taints, tolerations) is None:
        return True, True
    return False, untolerated(node.spec.taints, tolerations, ("NoExecute",)) is None


def stood_by(spec: PodSpec) -> tuple[Toleration, ...]:
    """The taints that the pods of this template stand."""
    more = (*STOOD, NO_NETWORK) if spec.rest.get("hostNetwork") is True else STOOD
    own = (each for each in spec.tolerations if evolve(each, toleration_seconds=None) not in more)
    return (*own, *more)


def node_for(pod: Pod) -> str:
    """The node that the pod is on, or is to be on; "" for a pod that was made for none."""
    if pod.spec.node_name or pod.spec.affinity is None:
        return pod.spec.node_name
    for term in pod.spec.affinity.node or ():
        for field in term.match_fields:
            if field.operator == "In":  # the name is the only field that can be asked for
                return field.values[0]
    return ""


def new_pod(owner: DaemonSet, hashed: str, node: str) -> Pod:
    """A pod of the current template for this node; ``hashed`` says the version."""
    template = owner.spec.template
    metadata = ObjectMeta(
        namespace=owner.metadata.namespace,
        generate_name=f"{owner.metadata.name}-",
        labels=template.labels.set(HASH, hashed),
        annotations=template.annotations,
        finalizers=template.metadata.finalizers,
        owner_references=(owner_of(owner),),
    )
    affinity = _tied_to(node, template.spec.affinity or Affinity())
    tolerations = stood_by(template.spec)
    return Pod(metadata, evolve(template.spec, affinity=affinity, tolerations=tolerations))


def _tied_to(node: str, affinity: Affinity) -> Affinity:
    """The affinity, but to this node alone."""
    fields = (Requirement(_NAME, "In", (node,)),)
    selector = NodeSelector((NodeSelectorTerm(match_fields=fields),))
    nodes = evolve(affinity.node_affinity or NodeAffinity(), required=selector)
    return evolve(affinity, node_affinity=nodes)
