"""Bindings that a scheduler decided on without knowing the stored pods and nodes.

The API server does not validate a binding, so it passes the filters in the stored state only if the
scheduler's snapshot was current.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable

from wavetank.invariants.kube.oracle.pods import is_terminal, pod_requests
from wavetank.invariants.kube.oracle.scheduling import is_scheduler, namespace_labels
from wavetank.invariants.reference.oracle.requests_in_flight import cache_view_of_writer
from wavetank.invariants.reference.oracle.scheduling_cycle import SchedulingAttempt
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import TriggerResult, trigger
from wavetank.model.api.meta import is_deleting
from wavetank.model.api.node import Node
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Bind
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.semantic_types import ProcessName

_COPIED_LABELS = ("topology.kubernetes.io/region", "topology.kubernetes.io/zone")


def _own_labels(pod: Pod) -> Hashable:
    """Return the labels without those that a binding copies, which an assumed pod lacks."""
    return tuple(each for each in pod.metadata.labels.items() if each[0] not in _COPIED_LABELS)


def _resource_demands(pod: Pod) -> Hashable:
    return pod.spec.containers, pod_requests(pod)


def placement_facts(placed: Iterable[tuple[Pod, str]]) -> frozenset[Hashable]:
    """Return what the filters read of these pods on their nodes, and what can change."""
    return frozenset(
        (pod.metadata.uid, node, _own_labels(pod), is_deleting(pod), _resource_demands(pod))
        for pod, node in placed
    )


def node_facts(nodes: Iterable[Node]) -> frozenset[Hashable]:
    """Return the name, labels and capacity of these nodes."""
    return frozenset((n.metadata.name, n.metadata.labels, n.status.allocatable) for n in nodes)


def is_binding_on_fresh_state(before: ControlPlane, seen: ApiEvent) -> bool:
    """Return whether a scheduler with the default filters chose the node from the stored state."""
    is_binding = isinstance(seen.request, Bind) and is_scheduler(seen.by)
    view = cache_view_of_writer(before, seen) if is_binding else None
    pod = None if view is None else view.get(Pod, seen.key)
    if view is None or pod is None or _own_labels(pod) != _own_labels(seen.obj):
        return False
    memory = before.processes[ProcessName(seen.by)].memory
    assumed = memory.assumed.get(seen.key)
    if memory.plugins or assumed is None or assumed.is_slow:
        return False  # it decided from an earlier view
    attempt = SchedulingAttempt(view, memory, pod)
    stored = {
        (id(each), each.spec.node_name): (each, each.spec.node_name)
        for each in before.objects(Pod.kind)
        if each.spec.node_name and not is_terminal(each)
    }
    # Most pods are the same object on both sides, and need no comparison.
    cached = [
        (each, node) for each, node in attempt.placed if not stored.pop((id(each), node), None)
    ]
    return (
        attempt.has_default_filters
        and _resource_demands(pod) == _resource_demands(seen.obj)
        and placement_facts(cached) == placement_facts(stored.values())
        and node_facts(attempt.nodes.values()) == node_facts(before.objects(Node.kind))
        and attempt.namespaces == namespace_labels(before.stored_objects("Namespace"))
    )


@trigger("kube", sees=(ApiEvent,), of=(Pod.kind,), only=Only(requests=(Bind,)))
def bound_from_a_stale_snapshot(
    before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """A pod is bound by a client, or by a scheduler whose snapshot differs from the store."""
    # Either False, or the UID of the pod to exempt from the invariant.
    return not is_binding_on_fresh_state(before, event) and (event.uid,)
