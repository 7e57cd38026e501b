"""What people believe of budgets, nodes and probes, and Kubernetes does not promise.

Rules of this file: as those of ``beliefs_of_workloads.py``.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import always, transition
from wavetank.invariants.kube.budgets import desired, guarded, healthy
from wavetank.invariants.kube.pods import is_ready
from wavetank.invariants.kube.views import machines
from wavetank.model.api.coordination import NODE_LEASES, Lease
from wavetank.model.api.meta import key_of
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.apiserver.requests import Evict
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.world import Action

ZONE = "topology.kubernetes.io/zone"


def _budgets_of_evicted(plane: ControlPlane, seen: ApiEvent) -> list[PodDisruptionBudget]:
    """The budgets of a ready pod that has just been evicted, none for any other write."""
    if seen.kind != Pod.kind or not isinstance(seen.request, Evict) or not is_ready(seen.before):
        return []
    return [b for b in plane.objects(PodDisruptionBudget.kind) if guarded(b, (seen.before,))]


@transition("kube", source="disruption.go: DeletionTimeout [PDB-1]", sees=(ApiEvent,), anomaly="F2")
def an_eviction_is_counted_until_it_lands(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """What an eviction has taken from a budget is not given out again while it is under way."""
    for seen in observed:
        for budget in _budgets_of_evicted(after, seen):
            status = budget.status
            if status.disruptions_allowed and seen.obj.metadata.name not in status.disrupted_pods:
                yield f"{seen.key} is evicted; {key_of(budget)} has forgotten, and lets another go"


@transition(
    "kube", source="kubernetes/kubernetes issue 105326 [PDB-1]", sees=(ApiEvent,), anomaly="F4"
)
def an_eviction_leaves_enough_pods_ready(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """After an eviction as many pods are ready as their budget wants."""
    for seen in observed:
        for budget in _budgets_of_evicted(after, seen):
            left = healthy(guarded(budget, after.objects(Pod.kind)), {}, seen.at)
            least = desired(budget, budget.status.expected_pods)
            if left < least:
                yield f"{seen.key} is evicted: {left} pods are ready, its budget wants {least}"


@transition(
    "kube",
    source="kubernetes/kubernetes issues 70501 and 110114 [NL-2]",
    sees=(ApiEvent,),
    anomaly="H6",
)
def a_silent_zone_is_left_alone(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """No node is emptied of a zone of which nothing is heard: that is more likely the network."""
    for seen in observed:
        if seen.kind == Node.kind and any(t.effect == "NoExecute" for t in seen.obj.spec.taints):
            zone = seen.obj.metadata.labels.get(ZONE)
            nodes = (n for n in after.objects(Node.kind) if n.metadata.labels.get(ZONE) == zone)
            if all(node.status.ready == "Unknown" for node in nodes):
                yield f"all of {zone} is silent, and the pods of {seen.key} have to leave"


@transition("kube", source="KEP-5647, circuit breaking [NL-3]", sees=(ApiEvent,), anomaly="H11")
def a_node_that_renews_its_lease_stays_ready(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """No node is given up whose Lease has just been renewed."""
    for seen in observed:
        if seen.kind == Node.kind and seen.obj.status.ready == "Unknown":
            lease = after.object(Lease.kind, f"{NODE_LEASES}/{seen.key}")
            if lease is not None and lease.spec.renew_time == seen.at:
                yield f"{seen.key} is taken for lost in the second in which it has told otherwise"


@always("kube", source="kubernetes/website issue 39911 [SVC-AVAIL]", when=machines, anomaly="H12")
def one_failure_leaves_the_others_serving(plane: ControlPlane) -> Iterator[str]:
    """Where a single pod fails of several, some pod is ready."""
    pods = [each for machine in plane.machines.values() for each in machine.pods.values()]
    if len(pods) > 1 and not any(each.ready for each in pods):
        yield f"none of {len(pods)} pods is ready"
