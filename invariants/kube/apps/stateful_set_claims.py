"""A StatefulSet gives each pod its own PersistentVolumeClaims, and respects their other owners.

Source: Kubernetes documentation (StatefulSets: Stable Storage, PersistentVolumeClaim retention).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.apps.stateful_set_convergence import pods_owned_by_set
from wavetank.invariants.kube.oracle.admission import has_quota_on
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.names import STATEFUL_SET_CONTROLLER
from wavetank.invariants.kube.oracle.ownership import is_controlled_by
from wavetank.invariants.kube.oracle.state import runs_controllers
from wavetank.invariants.kube.oracle.stateful_sets import (
    claim_keys_for,
    desired_ordinals,
    parse_ordinal,
)
from wavetank.invariants.kube.oracle.volumes import claim_keys
from wavetank.invariants.statements import stuck
from wavetank.invariants.topics import Only
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


@transition(
    "kube",
    source="StatefulSet documentation: Stable Storage",
    sees=(ApiEvent,),
    of=(Pod.kind,),
    only=Only(verbs=("created",), writers=(STATEFUL_SET_CONTROLLER,)),
)
def statefulset_creates_pods_with_their_claims(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A StatefulSet's new pod mounts a PVC of its own for each volumeClaimTemplate."""
    for event in observed:
        for owner in before.objects(StatefulSet.kind):  # the templates are immutable
            if is_controlled_by(event.obj, owner):
                for key in claim_keys_for(owner, parse_ordinal(event.key)):
                    if key not in claim_keys(event.obj):
                        yield f"{event.sentence()} without a volume for its claim {key}"


@ghost(
    "kube",
    start=lambda plane: frozenset(map(key_of, plane.objects(PersistentVolumeClaim.kind))),
    sees=(ApiEvent,),
    of=(PersistentVolumeClaim.kind,),
    only=Only(verbs=("created",)),
)
def claims_ever_stored(
    keys: frozenset[str], before: ControlPlane, event: ApiEvent, after: ControlPlane
) -> frozenset[str]:
    """The keys of all claims that have existed in the run."""
    return keys | {event.key}


@eventually(
    "kube",
    source="StatefulSet documentation: Stable Storage",
    within=rounds_to_converge,
    needs=runs_controllers(STATEFUL_SET_CONTROLLER),
    ghosts=(claims_ever_stored,),
)
def statefulset_eventually_creates_claims(
    plane: ControlPlane, stored: frozenset[str]
) -> Iterator[str]:
    """A StatefulSet creates the PVCs that its pods mount, before or after those pods."""
    for owner in plane.objects(StatefulSet.kind):
        if is_deleting(owner) or has_quota_on(plane, owner.metadata.namespace, "storage", "claims"):
            continue
        pods = pods_owned_by_set(plane, owner)
        for ordinal in (each for each in desired_ordinals(owner) if each in pods):
            for key in claim_keys_for(owner, ordinal):
                if key in claim_keys(pods[ordinal]) and key not in stored:
                    yield stuck(
                        pods[ordinal],
                        f"claim {key} of pod {key_of(pods[ordinal])} has never been created",
                    )


@transition(
    "kube",
    source="StatefulSet documentation: PersistentVolumeClaim retention; kubernetes/kubernetes "
    "pull request 122499",
    sees=(ApiEvent,),
    of=(PersistentVolumeClaim.kind,),
    only=Only(verbs=("updated",), writers=(STATEFUL_SET_CONTROLLER,)),
)
def statefulset_does_not_own_claims_of_other_controllers(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """The retention policy adds no owner to a PVC that another controller manages.

    The PVC would outlive that controller, because it is collected only with its last owner.
    """
    for event in observed:
        controller = controller_of(event.before)
        if controller is None or controller_of(event.obj) != controller:
            continue
        old_owner_uids = {each.uid for each in event.before.metadata.owner_references}
        for added in event.obj.metadata.owner_references:
            if added.uid not in old_owner_uids:
                yield (
                    f"{event.sentence()}: {added.kind} {added.name} becomes an owner of the claim, "
                    f"although {controller.kind} {controller.name} controls it"
                )
