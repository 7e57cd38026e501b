"""Deleting a namespace deletes its contents, even if a finalizer keeps some of them.

Source: Kubernetes documentation (Share a Cluster with Namespaces: deleting a namespace).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import eventually
from wavetank.invariants.kube.oracle.convergence import LONG_GRACE_SECONDS, rounds_to_converge
from wavetank.invariants.kube.oracle.names import NAMESPACE_CONTROLLER
from wavetank.invariants.kube.oracle.state import (
    all_objects,
    is_terminating_write,
    runs_controllers,
)
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent


@trigger("kube", sees=(ApiEvent,), of=(Pod.kind,), only=Only(where=is_terminating_write))
def pod_has_long_grace_period(
    before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """A pod is deleted with a grace period for which its namespace may wait beyond the bound."""
    meta = event.obj.metadata
    # The result names the namespace whose violations are not reported, or is False.
    return (meta.deletion_grace_period_seconds or 0) > 5 * LONG_GRACE_SECONDS and (meta.namespace,)


@eventually(
    "kube",
    source="Kubernetes documentation: Share a Cluster with Namespaces, deleting a namespace",
    within=rounds_to_converge,
    needs=runs_controllers(NAMESPACE_CONTROLLER),
    unless=pod_has_long_grace_period,
)
def terminating_namespace_contents_are_deleted(plane: ControlPlane) -> Iterator[str]:
    """Every pod in a terminating namespace is deleted and, once no pod is left, all else."""
    for namespace in plane.stored_objects("Namespace"):
        name = namespace.metadata.name
        if not is_deleting(namespace) or "kubernetes" not in namespace.spec.finalizers:
            continue
        contents = [
            o for o in all_objects(plane) if o.metadata.namespace == name and o.kind in KINDS
        ]
        for obj in [each for each in contents if each.kind == Pod.kind] or contents:
            if not is_deleting(obj):
                yield with_subject(
                    name, f"namespace {name} is terminating, but not its {obj.kind} {key_of(obj)}"
                )
