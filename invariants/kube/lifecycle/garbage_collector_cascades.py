"""A cascading deletion reaches every level of dependents.

Source: Kubernetes documentation (Garbage Collection).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.names import GARBAGE_COLLECTORS
from wavetank.invariants.kube.oracle.owner_references import ORPHAN_FINALIZER
from wavetank.invariants.kube.oracle.state import ApiEvents
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.apiserver.requests import Delete
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


def _had_orphan_finalizer(event: ApiEvent) -> bool:
    return event.before is not None and ORPHAN_FINALIZER in event.before.metadata.finalizers


@trigger("kube", sees=(ApiEvent,), only=Only(verbs=("updated",), where=_had_orphan_finalizer))
def orphan_finalizer_was_removed(
    before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """An object loses its orphan finalizer, which a stale cache may still show."""
    # The result names the object whose violations are not reported, or is False.
    return ORPHAN_FINALIZER not in event.obj.metadata.finalizers and (event.uid,)


@transition(
    "kube",
    source="Kubernetes documentation: Garbage Collection, cascading deletion",
    sees=(ApiEvent,),
    only=Only(requests=(Delete,), verbs=("updated",), writers=GARBAGE_COLLECTORS),
    unless=orphan_finalizer_was_removed,
)
def cascading_deletion_orphans_no_dependents(
    before: ControlPlane, action: Action, after: ControlPlane, observed: ApiEvents
) -> Iterator[str]:
    """The garbage collector orphans an object's dependents only if that object asks for it."""
    for event in observed:
        if ORPHAN_FINALIZER in event.obj.metadata.finalizers and not _had_orphan_finalizer(event):
            yield with_subject(
                event.uid,
                f"the garbage collector deleted {event.kind} "
                f"{event.key} with the Orphan policy, so "
                "its dependents outlive a cascading deletion",
            )
