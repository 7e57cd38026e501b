"""Topology spread after scheduling, and the descheduler.

Sources: Kubernetes documentation (Pod Topology Spread Constraints), and the descheduler's README. A
constraint is evaluated only once, when a pod is scheduled. Most invariants here are therefore false
of Kubernetes, and are checked only in a hunt for their anomaly.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterator

from wavetank.invariants.invariant import always, eventually, history
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.filters import MAX_SKEW_EXCEEDED
from wavetank.invariants.kube.oracle.names import SCHEDULER_PROCESS
from wavetank.invariants.kube.oracle.pods import is_active, is_terminal
from wavetank.invariants.kube.oracle.scheduling import needs_scheduling
from wavetank.invariants.kube.oracle.state import runs_controllers, stored
from wavetank.invariants.kube.scheduler.placement import find_conflict
from wavetank.invariants.kube.scheduler.preemption import LOOP_THRESHOLD
from wavetank.invariants.plurals import format_count
from wavetank.invariants.selection import selector_matches
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Evict
from wavetank.model.client.observed import Asked, ReconcileBegan, ReconcileRan
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap


def _find_lasting_skew(plane: ControlPlane, *, is_rolled_out: bool) -> Iterator[str]:
    """Yield evidence of a skew that nothing will correct.

    That is the case once a Deployment has exactly its replicas and no node is cordoned.
    """
    if (len(plane.objects("ReplicaSet")) > 1) != is_rolled_out:
        return
    pods = [pod for pod in plane.objects(Pod.kind) if is_active(pod)]
    nodes = plane.objects(Node.kind)
    if any(node.spec.unschedulable for node in nodes) or not all(p.spec.node_name for p in pods):
        return
    if len({node.metadata.creation_timestamp for node in nodes}) > 1:
        return  # not rebalancing onto a new node is a separate matter
    wanted = sum(each.spec.replicas for each in plane.objects("Deployment"))
    if len(pods) != wanted or len(set(map(controller_of, pods))) > 1:
        return
    for spread in dict.fromkeys(c for pod in pods for c in pod.spec.topology_spread_constraints):
        domain = {n.metadata.name: n.metadata.labels.get(spread.topology_key) for n in nodes}
        matching = (
            pod for pod in pods if selector_matches(spread.label_selector, pod.metadata.labels)
        )
        per_domain = Counter(domain.get(pod.spec.node_name) for pod in matching)
        layout = {each: per_domain[each] for each in domain.values() if each is not None}
        if layout and max(layout.values()) - min(layout.values()) > spread.max_skew:
            description = ", ".join(
                f"{format_count(number, 'pod')} in {name}" for name, number in layout.items()
            )
            yield (
                f"the pods remain spread with a skew above maxSkew={spread.max_skew}: {description}"
            )


@always(
    "kube",
    source="kubernetes/kubernetes issue 98215",
    when=stored,
    anomaly="G6",
)
def pods_are_spread_after_a_rollout(plane: ControlPlane) -> Iterator[str]:
    """After a rollout has removed the old pods, the new pods satisfy their ``maxSkew``.

    Kubernetes promises ``maxSkew`` only at the time of each binding. Other hunts check
    ``the_scheduler_binds_where_the_pod_fits`` instead.
    """
    yield from _find_lasting_skew(plane, is_rolled_out=True)


@always(
    "kube",
    source="kubernetes/kubernetes issue 122909",
    when=stored,
    anomaly="G10",
)
def pods_are_spread_after_evictions(plane: ControlPlane) -> Iterator[str]:
    """After evicted pods are replaced, all pods satisfy their ``maxSkew`` again.

    Kubernetes promises ``maxSkew`` only at the time of each binding. Other hunts check
    ``the_scheduler_binds_where_the_pod_fits`` instead.
    """
    yield from _find_lasting_skew(plane, is_rolled_out=False)


@eventually(
    "kube",
    source="Pod Topology Spread Constraints: conflicting constraints",
    within=rounds_to_converge,
    needs=runs_controllers(SCHEDULER_PROCESS),
    anomaly="G7",
)
def spreading_leaves_a_node(plane: ControlPlane) -> Iterator[str]:
    """No pod stays pending only because of its spread constraints while every node has capacity.

    This depends on the constraints alone, and Kubernetes does not promise that they can be met.
    Other hunts check ``pods_are_bound_where_they_fit`` instead.
    """
    names = [node.metadata.name for node in plane.objects(Node.kind)]
    for pod in filter(needs_scheduling, plane.objects(Pod.kind)):
        if {find_conflict(plane, pod, name) for name in names} == {MAX_SKEW_EXCEEDED}:
            yield (
                f"pod {key_of(pod)} is still Pending: every node violates one of its topology "
                "spread constraints"
            )


def _overfull_domains(view: View) -> Iterator[list[Pod]]:
    """Yield the pods of each fullest domain of a violated spread constraint."""
    pods = [pod for pod in view.list(Pod) if not is_terminal(pod) and not is_deleting(pod)]
    for pod in pods:
        for spread in pod.spec.topology_spread_constraints:
            labels = ((n.metadata.name, n.metadata.labels) for n in view.list(Node))
            domain_of = {name: node_labels.get(spread.topology_key) for name, node_labels in labels}
            domains = [
                [
                    each
                    for each in pods
                    if domain_of.get(each.spec.node_name) == domain
                    and each.metadata.namespace == pod.metadata.namespace
                    and selector_matches(spread.label_selector, each.metadata.labels)
                ]
                for domain in dict.fromkeys(domain_of.values())
                if domain is not None
            ]
            sizes = sorted(map(len, domains))
            yield from (
                members
                for members in domains
                if len(members) == sizes[-1] > sizes[0] + spread.max_skew
            )


@history(
    "kube",
    source="kubernetes-sigs/descheduler: RemovePodsViolatingTopologySpreadConstraint",
    start=False,
    sees=(ReconcileBegan, Asked, ReconcileRan),
    by=("descheduler",),
)
def the_descheduler_evicts_from_the_fullest_domain(
    is_due: bool, seen: ReconcileBegan | Asked | ReconcileRan
) -> Generator[str, None, bool]:
    """When maxSkew is exceeded, the descheduler evicts a controller-owned pod of the fullest
    domain.
    """
    if seen.process != "descheduler":
        return is_due
    if isinstance(seen, ReconcileRan):
        if is_due:
            yield f"{seen.sentence()}, but evicts no pod, although maxSkew is exceeded"
        return False
    managed = [
        [key_of(pod) for pod in each if controller_of(pod)] for each in _overfull_domains(seen.view)
    ]
    if isinstance(seen, ReconcileBegan):
        return bool(managed) and all(managed)
    if isinstance(seen.request, Evict) and not any(seen.request.key in each for each in managed):
        yield (
            f"{seen.sentence()}, but that pod has no controller or is not in the fullest domain "
            "of a violated spread constraint"
        )
    return False


@history(
    "kube",
    source="kubernetes-sigs/descheduler issues 566 and 921",
    start=FrozenMap(),
    sees=(Asked,),
    by=("descheduler",),
    anomaly="G8",
)
def descheduling_comes_to_an_end(
    evicted: FrozenMap[str, frozenset[str]], seen: Asked
) -> Generator[str, None, FrozenMap[str, frozenset[str]]]:
    """The descheduler does not keep evicting pods from a node to which the scheduler returns
    them.

    Nothing promises this: the descheduler has no influence on where a replacement is scheduled.
    Other hunts check ``the_descheduler_evicts_from_the_fullest_domain`` instead.
    """
    pod = seen.view.get(Pod, getattr(seen.request, "key", ""))
    if pod is None:
        return evicted
    node = pod.spec.node_name
    so_far = evicted.get(node, frozenset()) | {key_of(pod)}
    if len(so_far) >= LOOP_THRESHOLD:
        yield (
            f"{seen.sentence()}: eviction loop on node {node} (pods evicted so far: "
            f"{', '.join(sorted(so_far))})"
        )
    return evicted.set(node, so_far)
