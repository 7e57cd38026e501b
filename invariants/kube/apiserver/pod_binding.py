"""The pod binding subresource: when a pod's nodeName may be set.

Sources: ``BindingREST`` in ``pkg/registry/core/pod/storage/storage.go``, and KEP-3521.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.field_changes import (
    SET_ONCE,
    forbidden_changes,
)
from wavetank.invariants.kube.oracle.state import ApiEvents, updated_objects
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


@transition(
    "kube",
    source="Pod binding subresource: nodeName is set once",
    sees=(ApiEvent,),
    of=("Pod",),
)
def pod_is_bound_at_most_once(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A pod is bound at most once: its nodeName never changes after it is set."""
    for event, _, _ in updated_objects(observed):
        yield from forbidden_changes(event, {"spec": {"nodeName": SET_ONCE}})


@transition(
    "kube",
    source="pkg/registry/core/pod/storage/storage.go: BindingREST",
    sees=(ApiEvent,),
    of=("Pod",),
)
def terminating_pod_is_never_bound(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ApiEvents
) -> Iterator[str]:
    """A pod that is being deleted is not bound to a node."""
    for event, old, new in updated_objects(observed):
        was_terminating = old.metadata.deletion_timestamp is not None
        if isinstance(new, Pod) and was_terminating and old.spec.node_name != new.spec.node_name:
            yield (
                f"pod {event.key} was bound to node {new.spec.node_name} while it was being deleted"
            )


@transition("kube", source="KEP-3521: Pod Scheduling Readiness", sees=(ApiEvent,), of=("Pod",))
def pod_with_scheduling_gates_is_never_bound(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ApiEvents
) -> Iterator[str]:
    """A pod that has scheduling gates is not bound to a node."""
    for event, _, new in updated_objects(observed):
        if isinstance(new, Pod) and new.spec.node_name and new.spec.rest.get("schedulingGates"):
            yield (
                f"pod {event.key} was bound to node {new.spec.node_name}, although it has "
                "schedulingGates"
            )
