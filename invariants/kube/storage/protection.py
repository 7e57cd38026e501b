"""Storage object in use protection: the finalizers of claims and volumes.

Source: Kubernetes documentation (Persistent Volumes, Storage Object in Use Protection).
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.claims import CLAIM, VOLUME
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.volumes import claim_keys
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.world import Action

DOCS = "Kubernetes documentation: Storage Object in Use Protection"

FINALIZERS = {CLAIM: "kubernetes.io/pvc-protection", VOLUME: "kubernetes.io/pv-protection"}
CONTROLLERS = {kind: f"{kind.lower()}-protection-controller" for kind in FINALIZERS}

Users = frozenset[tuple[str, str]]


def _users(plane: ControlPlane, claim: Any) -> Users:
    """Return (claim UID, pod UID) for each scheduled pod that refers to the claim."""
    scheduled = (pod for pod in plane.objects(Pod.kind) if pod.spec.node_name)
    key, uid = key_of(claim), claim.metadata.uid
    return frozenset((uid, pod.metadata.uid) for pod in scheduled if key in claim_keys(pod))


@ghost("kube", start=lambda plane: Users(), sees=(ApiEvent,), of=(CLAIM,))
def users_at_deletion(
    users: Users, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> Users:
    """The pods that used a claim when its deletion began. Later ones can race the controller."""
    if seen.kind != CLAIM or seen.verb != "updated" or is_deleting(seen.before):
        return users
    return users | _users(after, seen.obj) if is_deleting(seen.obj) else users


@transition("kube", source=DOCS, sees=(ApiEvent,), of=(CLAIM, VOLUME), ghosts=(users_at_deletion,))
def storage_in_use_keeps_its_finalizer(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    users: Users,
) -> Iterator[str]:
    """A protection controller removes only its own finalizer, once a deleted object is unused."""
    for seen in observed:
        if seen.by != CONTROLLERS.get(seen.kind) or seen.before is None:
            continue
        was = seen.before
        kept = () if seen.verb == "deleted" else seen.obj.metadata.finalizers
        removed = set(was.metadata.finalizers) - set(kept)
        is_used = users & _users(after, was) if seen.kind == CLAIM else was.status.phase == "Bound"
        if removed - {FINALIZERS[seen.kind]}:
            yield f"{seen.sentence()}: it removes the finalizers {', '.join(sorted(removed))}"
        elif removed and (is_used or not is_deleting(was)):
            yield f"{seen.sentence()}: it is no longer protected, although it is still needed"


@eventually("kube", source=DOCS, within=rounds_to_converge)
def storage_is_protected_until_it_is_unused(plane: ControlPlane) -> Iterator[str]:
    """A claim or volume has its protection finalizer, and loses it once terminating and unused."""
    for kind, controller in CONTROLLERS.items():
        for obj in plane.objects(kind) if controller in plane.processes else ():
            is_protected = FINALIZERS[kind] in obj.metadata.finalizers
            if not is_deleting(obj) and not is_protected:
                yield f"{kind} {key_of(obj)} lacks the finalizer {FINALIZERS[kind]}"
            elif is_deleting(obj) and is_protected:
                is_used = _users(plane, obj) if kind == CLAIM else obj.status.phase == "Bound"
                if not is_used:
                    yield f"{kind} {key_of(obj)} is terminating and unused, but still protected"
