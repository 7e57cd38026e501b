"""DaemonSet placement: which nodes should run a daemon pod.

Source: Kubernetes documentation (DaemonSet). Node selectors and taints are evaluated; node affinity
in the template is not.
"""

from __future__ import annotations

from wavetank.invariants.kube.oracle.ownership import is_controlled_by
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane

DAEMON_TOLERATIONS = {
    f"node.kubernetes.io/{name}": effect
    for name, effect in {
        "not-ready": "NoExecute",
        "unreachable": "NoExecute",
        "disk-pressure": "NoSchedule",
        "memory-pressure": "NoSchedule",
        "pid-pressure": "NoSchedule",
        "unschedulable": "NoSchedule",
    }.items()
}
"""The taints that every DaemonSet pod tolerates, as key to effect."""


def daemon_pod_range(owner: DaemonSet, node: Node) -> tuple[int, int]:
    """Return the minimum and maximum number of the DaemonSet's pods that the node should have.

    A pod that predates an untolerated NoSchedule taint may stay.
    """
    spec, labels = owner.spec.template.spec, node.metadata.labels
    if any(labels.get(key) != value for key, value in spec.node_selector.items()):
        return 0, 0
    untolerated = {
        taint.effect
        for taint in node.spec.taints
        if DAEMON_TOLERATIONS.get(taint.key) != taint.effect
        and not any(
            each.effect in ("", taint.effect)
            and (each.key == taint.key or (not each.key and each.operator == "Exists"))
            and (each.operator == "Exists" or each.value == taint.value)
            for each in spec.tolerations
        )
    }
    if "NoExecute" in untolerated:
        return 0, 0
    return (0, 1) if "NoSchedule" in untolerated else (1, 1)


def target_node(pod: Pod) -> str:
    """Return the node that a daemon pod is bound to or was created for."""
    affinity = pod.spec.affinity
    if pod.spec.node_name or affinity is None or affinity.node_affinity is None:
        return pod.spec.node_name
    required = affinity.node_affinity.required
    terms = () if required is None else required.node_selector_terms
    named = [field.values[0] for term in terms for field in term.match_fields if field.values]
    return named[0] if named else ""


def may_have_missed_node_update(plane: ControlPlane, owner: DaemonSet) -> bool:
    """Return whether the controller may not have synced since a node was deleted or excluded.

    Such a change enqueues a DaemonSet only if a pod must leave the node (``syncNodeUpdate``).
    Otherwise its status stays stale, and a pod that is pending for that node remains.
    """
    eligible = {
        node.metadata.name for node in plane.objects(Node.kind) if daemon_pod_range(owner, node)[0]
    }
    pods = [pod for pod in plane.objects(Pod.kind) if is_controlled_by(pod, owner)]
    status = owner.status
    if status.desired_number_scheduled != len(eligible) or status.number_misscheduled:
        return True
    return any(target_node(pod) not in eligible for pod in pods)
