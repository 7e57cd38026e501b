"""Terminated pods and pods on deleted nodes are eventually collected.

Source: Kubernetes documentation (Pod Lifecycle, garbage collection of Pods).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import eventually
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.names import POD_GC
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.invariants.plurals import format_count
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane

GC_THRESHOLD_FLAG = "terminated-pod-gc-threshold"


@eventually(
    "kube",
    source="podgc/gc_controller.go",
    within=rounds_to_converge,
    needs=runs_controllers(POD_GC),
)
def podgc_eventually_deletes_collectable_pods(plane: ControlPlane) -> Iterator[str]:
    """Eventually no pod is bound to a deleted node, and terminated pods are within the
    threshold.
    """
    pods = [pod for pod in plane.objects(Pod.kind) if not pod.metadata.finalizers]
    for pod in pods:
        if pod.spec.node_name and plane.object(Node.kind, pod.spec.node_name) is None:
            yield (
                f"pod {key_of(pod)} has not been garbage collected, although its node "
                f"{pod.spec.node_name} was deleted"
            )
    ended = sum(map(is_terminal, pods))
    if ended > plane.config.flags.get(GC_THRESHOLD_FLAG, ended):
        yield (
            f"the cluster keeps {format_count(ended, 'terminated pod')}, exceeding "
            f"--{GC_THRESHOLD_FLAG}={plane.config.flags[GC_THRESHOLD_FLAG]}"
        )
