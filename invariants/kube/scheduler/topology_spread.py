"""Topology spread constraints leave every pod a node.

In real Kubernetes, constraints can conflict so that a pod stays Pending forever (anomaly G7). The
trigger ``spread_may_be_unsatisfiable`` exempts the pods to which that can happen.

Source: Kubernetes documentation (Pod Topology Spread Constraints).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from wavetank.invariants.feasibility.problem import hard_spread_constraints
from wavetank.invariants.invariant import eventually
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.filters import MAX_SKEW_EXCEEDED
from wavetank.invariants.kube.oracle.names import SCHEDULER_PROCESS
from wavetank.invariants.kube.oracle.scheduling import needs_scheduling
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.invariants.kube.scheduler.placement import find_placement_conflict
from wavetank.invariants.statements import stuck
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent


def _pods_with_strict_spread(pods: Iterable[Pod]) -> Iterator[str]:
    """Yield the UIDs of the pods whose DoNotSchedule constraints may be unsatisfiable."""
    for pod in pods:
        hard = hard_spread_constraints(pod.spec)
        if len(hard) > 1 or any(e.min_domains or e.node_taints_policy == "Honor" for e in hard):
            yield pod.metadata.uid


@trigger(
    "kube",
    sees=(ApiEvent,),
    of=(Pod.kind,),
    only=Only(verbs=("created",)),
    initially=lambda plane: _pods_with_strict_spread(plane.objects(Pod.kind)),
)
def spread_may_be_unsatisfiable(
    before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """A pod has several hard spread constraints, or one with minDomains or that honours taints."""
    pod = seen.obj
    return bool(pod.spec.topology_spread_constraints) and _pods_with_strict_spread((pod,))


@eventually(
    "kube",
    source="Pod Topology Spread Constraints: conflicting constraints",
    within=rounds_to_converge,
    needs=runs_controllers(SCHEDULER_PROCESS),
    anomaly="G7",
    unless=spread_may_be_unsatisfiable,
)
def topology_spread_leaves_no_pod_pending(plane: ControlPlane) -> Iterator[str]:
    """No pod stays pending only because of its spread constraints while every node has capacity.

    This depends on the constraints alone, and Kubernetes does not promise that they can be met.
    Nodes that lack the topology key are not candidates.
    """
    for pod in plane.objects(Pod.kind):
        if not pod.spec.topology_spread_constraints or not needs_scheduling(pod):
            continue
        keys = {each.topology_key for each in hard_spread_constraints(pod.spec)}
        nodes = (n.metadata for n in plane.objects(Node.kind) if keys <= set(n.metadata.labels))
        if {find_placement_conflict(plane, pod, node.name) for node in nodes} == {
            MAX_SKEW_EXCEEDED
        }:
            yield with_subject(
                pod.metadata.uid,
                stuck(
                    pod,
                    f"pod {key_of(pod)} is still Pending: every node violates one of its topology "
                    "spread constraints",
                ),
            )
