"""Deletion: deletionTimestamp, finalizers, graceful pod deletion and preconditions.

Sources: Kubernetes API conventions, and the Kubernetes documentation on pod termination.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from wavetank.invariants.invariant import history, transition
from wavetank.invariants.kube.apiserver.resource_versions import API_CONVENTIONS_DOCS
from wavetank.invariants.kube.oracle.field_changes import (
    NEVER_INCREASES,
    forbidden_changes,
)
from wavetank.invariants.kube.oracle.owner_references import COLLECTOR_FINALIZERS
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.invariants.kube.oracle.state import (
    ApiEvents,
    is_terminating_write,
    updated_objects,
)
from wavetank.invariants.topics import Only
from wavetank.model.apiserver.requests import Bind, Delete
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


@transition(
    "kube",
    source="API conventions: deletion, finalizers",
    sees=(ApiEvent,),
    only=Only(where=is_terminating_write),
)
def deletion_timestamp_never_cleared_or_postponed(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """An object's deletionTimestamp is never cleared or moved later."""
    for event, _, _ in updated_objects(observed):
        yield from forbidden_changes(event, {"metadata": {"deletionTimestamp": NEVER_INCREASES}})


@transition(
    "kube",
    source=f"{API_CONVENTIONS_DOCS}: finalizers",
    sees=(ApiEvent,),
    only=Only(where=is_terminating_write),
)
def no_finalizer_added_to_terminating_object(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ApiEvents
) -> Iterator[str]:
    """No finalizer is added to an object that is being deleted.

    The ``orphan`` and ``foregroundDeletion`` finalizers are exempt.
    """
    for event, old, updated in updated_objects(observed):
        added = set(updated.metadata.finalizers) - set(old.metadata.finalizers)
        if old.metadata.deletion_timestamp is not None and added - set(COLLECTOR_FINALIZERS):
            yield (
                f"finalizer {', '.join(sorted(added))} was "
                f"added to {event.kind} {event.key}, which "
                "is already being deleted"
            )


@transition(
    "kube",
    source=f"{API_CONVENTIONS_DOCS}: finalizers",
    sees=(ApiEvent,),
    only=Only(verbs=("deleted",)),
)
def finalizers_block_object_removal(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ApiEvents
) -> Iterator[str]:
    """A DELETE does not remove an object that still has finalizers.

    The ``orphan`` and ``foregroundDeletion`` finalizers are exempt.
    """
    for event in observed:
        if event.verb == "deleted" and isinstance(event.request, Delete):
            exempt = set(COLLECTOR_FINALIZERS)
            if _is_emptied_definition(after, event.obj):
                exempt.add("customresourcecleanup.apiextensions.k8s.io")
            remaining = [name for name in event.obj.metadata.finalizers if name not in exempt]
            if remaining:
                yield f"{event.sentence()}, although it still has finalizer {', '.join(remaining)}"


def _is_emptied_definition(cluster: ControlPlane, obj: Any) -> bool:
    """Return whether the object is a CustomResourceDefinition that has no resources left.

    The API server then removes its own finalizer (``crd_finalizer.go`` in apiextensions-apiserver).
    The model does that while it handles the DELETE.
    """
    if obj.kind != "CustomResourceDefinition":
        return False
    return not cluster.stored_objects(f"{obj.spec.names.kind}.{obj.spec.group}")


@transition(
    "kube",
    source="Kubernetes documentation: Pod termination",
    sees=(ApiEvent,),
    of=("Pod",),
    only=Only(verbs=("deleted",)),
)
def pod_removed_only_if_terminal_or_zero_grace(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ApiEvents
) -> Iterator[str]:
    """A bound pod is removed only when it is terminal or its grace period is zero."""
    for event in observed:
        pod = event.obj
        request = event.request
        requested_grace = getattr(request, "grace_period_seconds", None)
        if pod.metadata.deletion_grace_period_seconds == 0:
            continue  # the grace period was already zero, and something else delayed the removal
        spec_grace = pod.spec.termination_grace_period_seconds
        if pod.spec.node_name and not is_terminal(pod) and requested_grace != 0 and spec_grace != 0:
            yield (
                f"{event.sentence()} without its termination grace period, while it was "
                f"{pod.status.phase} on node {pod.spec.node_name}"
            )


@history(
    "kube",
    source="API server: delete preconditions",
    sees=(ApiEvent,),
    only=Only(requests=(Delete, Bind)),
)
def uid_precondition_is_enforced(nothing: None, seen: ApiEvent) -> Generator[str]:
    """A deletion or binding with a UID precondition never affects an object with another UID."""
    request: Any = seen.request
    is_target = isinstance(request, Bind) or (request.kind, request.key) == (seen.kind, seen.key)
    if is_target and request.uid not in (None, seen.uid):
        yield (
            f"{seen.sentence()}, but its UID is {seen.uid} and the request's precondition "
            f"requires UID {request.uid}"
        )
