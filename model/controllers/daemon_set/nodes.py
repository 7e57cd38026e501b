"""Node eligibility for DaemonSets, and construction of daemon pods.

Models ``NodeShouldRunDaemonPod`` (pkg/controller/daemon) and ``util/daemonset_util.go``. Resource
fit is left to the scheduler. Each pod's node affinity names its target node, so it cannot be
scheduled elsewhere.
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
"""Tolerations added to every DaemonSet pod."""

NO_NETWORK = Toleration("node.kubernetes.io/network-unavailable", "Exists", effect="NoSchedule")
"""Additional toleration for DaemonSet pods that use the host network."""


def should_run(owner: DaemonSet, node: Node) -> tuple[bool, bool]:
    """Return (whether the node should get a pod, whether an existing pod may keep running)."""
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
    """Return the template's tolerations plus those that the controller adds."""
    more = (*STOOD, NO_NETWORK) if spec.rest.get("hostNetwork") is True else STOOD
    own = (each for each in spec.tolerations if evolve(each, toleration_seconds=None) not in more)
    return (*own, *more)


def node_for(pod: Pod) -> str:
    """Return the node that the pod is bound to or targets, or "" if it has none."""
    if pod.spec.node_name or pod.spec.affinity is None:
        return pod.spec.node_name
    for term in pod.spec.affinity.node or ():
        for field in term.match_fields:
            if field.operator == "In":  # matchFields supports only the node name
                return field.values[0]
    return ""


def new_pod(owner: DaemonSet, hashed: str, node: str) -> Pod:
    """Build a pod for ``node`` from the current template; ``hashed`` is the revision hash."""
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
    """Return the affinity with its required node terms replaced by one that selects ``node``."""
    fields = (Requirement(_NAME, "In", (node,)),)
    selector = NodeSelector((NodeSelectorTerm(match_fields=fields),))
    nodes = evolve(affinity.node_affinity or NodeAffinity(), required=selector)
    return evolve(affinity, node_affinity=nodes)
