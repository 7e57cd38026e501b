"""A workload that is being deleted adopts nothing.

Source: the design proposal "ControllerRef" (Adoption). Otherwise the garbage collector would delete
the dependents that ``propagationPolicy=Orphan`` promises to keep.
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.ownership import WORKLOAD_KINDS
from wavetank.invariants.kube.oracle.stale_reads import awaited_writes, is_syncing
from wavetank.invariants.kube.oracle.state import is_first_deletion
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.api.meta import controller_of, is_deleting
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action

_CONTROLLER_BY_OWNER_KIND = {owner.kind: name for name, (owner, _) in WORKLOAD_KINDS.items()}


def _is_adoption(event: ApiEvent) -> bool:
    return controller_of(event.before) is None and controller_of(event.obj) is not None


@trigger(
    "kube",
    sees=(ApiEvent,),
    of=tuple(_CONTROLLER_BY_OWNER_KIND),
    only=Only(where=is_first_deletion),
)
def owner_was_deleted_during_a_sync(
    before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """A workload is deleted while its controller may already have checked that it exists."""
    # The result names the workload whose violations are not reported, or is False.
    return is_syncing(before, _CONTROLLER_BY_OWNER_KIND[event.kind]) and (event.uid,)


@transition(
    "kube",
    source="Kubernetes design proposals: ControllerRef, Adoption",
    sees=(ApiEvent,),
    of=("Pod", "ReplicaSet", "ControllerRevision"),
    only=Only(verbs=("updated",), writers=tuple(WORKLOAD_KINDS), where=_is_adoption),
    unless=owner_was_deleted_during_a_sync,
)
def deleted_owner_adopts_no_orphans(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A workload that is terminating or gone adopts no orphan, even if a cache shows it as live."""
    for event in (write.seen for write in awaited_writes(before, observed, ())):
        if (adopter := controller_of(event.obj)) is None:
            continue
        key = f"{event.obj.metadata.namespace}/{adopter.name}"
        owner = before.stored_object(adopter.kind, key)
        if owner is None or owner.metadata.uid != adopter.uid or is_deleting(owner):
            yield with_subject(
                adopter.uid,
                (
                    f"{event.sentence()}: it is adopted by "
                    f"{adopter.kind} {key}, which has been deleted"
                ),
            )
