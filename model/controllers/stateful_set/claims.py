"""The claims of a StatefulSet's pods: made before their pod, kept or not as the policy says.

Models ``stateful_pod_control.go`` and ``stateful_set_utils.go`` (pkg/controller/statefulset). Rules
of this file: a claim is named by its template and its pod, so the next pod of that ordinal finds
it again. Nobody deletes a claim here: it is given an owner, and goes with that. Only what a claim
says is read; whether there is a volume for it is nobody's business here.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from wavetank.model.api.carried import items_of, within
from wavetank.model.api.codec import decode
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import OwnerReference, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import ClaimRetention, StatefulSet
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.api.wire import Json, Rest, freeze, thaw
from wavetank.model.apiserver.requests import Create, Response
from wavetank.model.client.asks import Ask
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import Program


def claims_of(owner: StatefulSet, ordinal: int) -> tuple[PersistentVolumeClaim, ...]:
    """The claims that the pod of this ordinal has, as they are made."""
    names, spec = _claim_names(owner, ordinal), owner.spec
    made = []
    for template in spec.volume_claim_templates:
        claim = _claim(template)
        metadata = evolve(
            claim.metadata,
            name=names[claim.metadata.name],
            namespace=owner.metadata.namespace,
            labels=claim.metadata.labels.update(spec.selector.match_labels),
        )
        made.append(evolve(claim, metadata=metadata))
    return tuple(made)


@lru_cache(maxsize=256)
def _claim(template: Json) -> PersistentVolumeClaim:
    said = {key: value for key, value in thaw(template).items() if key in ("metadata", "spec")}
    return decode(PersistentVolumeClaim, said)


def volumes_for(owner: StatefulSet, ordinal: int, template: Rest) -> tuple[Rest, ...]:
    """The volumes of the pod of this ordinal: one a claim, then the template's own."""
    names = _claim_names(owner, ordinal)
    claimed = (
        freeze({"name": name, "persistentVolumeClaim": {"claimName": claim}})
        for name, claim in names.items()
    )
    others = (each for _, each in items_of(template, "volumes") if each.get("name") not in names)
    return (*claimed, *others)


def _claim_names(owner: StatefulSet, ordinal: int) -> dict[str, str]:
    """By the name of their template, which is that of their volume."""
    names = (_claim(each).metadata.name for each in owner.spec.volume_claim_templates)
    return {name: f"{name}-{owner.metadata.name}-{ordinal}" for name in names}


def has_its_volumes(owner: StatefulSet, pod: Pod, ordinal: int) -> bool:
    """Whether the pod has a volume for each claim that it should have (``storageMatches``).

    One that was taken in may be of a StatefulSet that wanted others.
    """
    there = {
        (each.get("name"), within(each, "persistentVolumeClaim").get("claimName"))
        for _, each in items_of(pod.spec.rest, "volumes")
    }
    return there.issuperset(_claim_names(owner, ordinal).items())


def make_claims(view: View, owner: StatefulSet, ordinal: int) -> Program[Ask, Any, Response | None]:
    """Create the claims that the pod still lacks. Gives what keeps it from having them all."""
    for claim in claims_of(owner, ordinal):
        there = view.get(PersistentVolumeClaim, key_of(claim))
        if there is None:
            answer: Response = yield Create(claim)
            if not answer.ok:
                return answer
        elif is_deleting(there):
            return Response(409, "Conflict", f"claim {key_of(claim)} is being deleted")
    return None


def is_stale(view: View, owner: StatefulSet, ordinal: int) -> bool:
    """Whether a claim of the pod to come will go with the pod that has been there before."""
    name = f"{owner.metadata.name}-{ordinal}"
    if owner.spec.persistent_volume_claim_retention_policy.when_scaled != "Delete":
        return False
    found = (view.get(PersistentVolumeClaim, key_of(each)) for each in claims_of(owner, ordinal))
    return any(
        owner.kind == Pod.kind and owner.name == name
        for claim in found
        if claim is not None
        for owner in claim.metadata.owner_references
    )


def own_claims(
    view: View, owner: StatefulSet, pod: Pod, ordinal: int, *, condemned: bool
) -> Program[Ask, Any, Response | None]:
    """Give the pod's claims the owner that the policy says. Gives the answer that failed, if any.

    ``condemned``: the pod is one too many. A claim that another manages gets no owner.
    """
    policy = owner.spec.persistent_volume_claim_retention_policy
    wanted = owner_by(policy, owner, pod, condemned=condemned)
    ours = {owner.metadata.uid, pod.metadata.uid}
    for each in claims_of(owner, ordinal):
        claim = view.get(PersistentVolumeClaim, key_of(each))
        if claim is None:
            continue
        owners = claim.metadata.owner_references
        others = tuple(reference for reference in owners if reference.uid not in ours)
        names = {(it.kind, it.metadata.name) for it in (owner, pod)}
        if any((reference.kind, reference.name) in names for reference in others):
            continue  # it goes with a predecessor (``hasStaleOwnerRef``)
        right = others if any(each.controller for each in others) else (*others, *wanted)
        if set(right) == set(owners):
            continue
        metadata = evolve(claim.metadata, owner_references=right)
        answer: Response = yield view.update(evolve(claim, metadata=metadata))
        if not answer.ok:
            return answer
    return None


def owner_by(
    policy: ClaimRetention, owner: StatefulSet, pod: Pod, *, condemned: bool
) -> tuple[OwnerReference, ...]:
    """With whom a claim goes: with its pod, with the StatefulSet, or with nobody."""
    if policy.when_scaled == "Delete" and condemned:
        return (owner_of(pod),)
    return (owner_of(owner),) if policy.when_deleted == "Delete" else ()
