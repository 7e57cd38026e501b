"""The order in which the StatefulSet controller creates a pod and its claims."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.names import STATEFUL_SET_CONTROLLER
from wavetank.invariants.kube.oracle.stale_reads import (
    ReplacedVersions,
    awaited_writes,
    is_syncing,
    versions_replaced_during_syncs,
)
from wavetank.invariants.kube.oracle.stateful_sets import (
    claim_keys_for,
    parse_ordinal,
)
from wavetank.invariants.topics import Only
from wavetank.invariants.triggers import TriggerResult, trigger, with_subject
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


@trigger("kube", sees=(ApiEvent,), of=(PersistentVolumeClaim.kind,), only=Only(verbs=("deleted",)))
def claim_was_deleted_during_a_sync(
    before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> TriggerResult:
    """A PVC is deleted during a sync, which may have just created it."""
    return is_syncing(before, STATEFUL_SET_CONTROLLER) and (seen.key,)


@transition(
    "kube",
    source="stateful_pod_control.go: CreateStatefulPod",
    sees=(ApiEvent,),
    of=(Pod.kind,),
    only=Only(verbs=("created",), writers=(STATEFUL_SET_CONTROLLER,)),
    ghosts=(versions_replaced_during_syncs,),
    unless=claim_was_deleted_during_a_sync,
)
def statefulset_creates_claims_before_their_pod(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    replaced: ReplacedVersions,
) -> Iterator[str]:
    """The PVCs of a StatefulSet's pod exist when the pod is created."""
    for write in awaited_writes(before, observed, replaced):
        creation = write.seen
        for owner in write.owners(StatefulSet.kind)[:1]:  # the templates are immutable
            for key in claim_keys_for(owner, parse_ordinal(creation.key)):
                if not any(write.versions(PersistentVolumeClaim.kind, key)):
                    yield with_subject(
                        key, f"{creation.sentence()}, but its claim {key} does not exist"
                    )
