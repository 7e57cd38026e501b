"""The ReplicaSet of a Deployment's template: how it is told, named, numbered and made.

Models ``getNewReplicaSet`` (pkg/controller/deployment/sync.go) and ``deployment_util.go``. Rules of
this file: a ReplicaSet is of the Deployment's template when the two are equal, the hash left out.
It is named by that hash, which has only :data:`HASHES` values here, so that two templates meet in
one name often enough to matter (kubernetes/kubernetes#29735).
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.codec import encode
from wavetank.model.api.kinds import owner_of
from wavetank.model.api.meta import ObjectMeta, controller_of, key_of
from wavetank.model.api.pod import PodTemplate
from wavetank.model.api.wire import freeze
from wavetank.model.api.workloads import Deployment, ReplicaSet, ReplicaSetSpec
from wavetank.model.apiserver.requests import Create, Get, Response
from wavetank.model.client.asks import Ask, Reconciled, again_after, try_again
from wavetank.model.client.view import View
from wavetank.model.controllers.progress import with_creation
from wavetank.model.controllers.scaling import Strategy, new_replica_set_replicas
from wavetank.model.digest import digest
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program

HASHES = 2
"""Values of the template hash. The real one has 27^10; collisions are as real, and rarer."""

HASH_LABEL = "pod-template-hash"
DESIRED = "deployment.kubernetes.io/desired-replicas"
MOST = "deployment.kubernetes.io/max-replicas"
REVISION = "deployment.kubernetes.io/revision"
"""By this users find an older version again; that of the current template is the highest."""

HISTORY = "deployment.kubernetes.io/revision-history"
"""The revisions that a ReplicaSet has had before, with commas."""

ROLLBACK = "deprecated.deployment.rollback.to"
"""By this clients of old API versions ask for an older version; ``kubectl`` writes the template."""

_ITS_OWN = {
    "kubectl.kubernetes.io/last-applied-configuration",
    *(REVISION, HISTORY, DESIRED, MOST, ROLLBACK),
}
"""Annotations of a Deployment that are about nothing but itself."""


def template_hash(template: PodTemplate, collision_count: int) -> str:
    """The hash of a template; ``collision_count`` makes it another one after a collision.

    It is of the template's JSON, so that it does not depend on which fields the model reads.
    """
    hashed = str(int(digest(freeze(encode(template, terse=True))), 16) % HASHES)
    return f"{hashed}c{collision_count}" if collision_count else hashed


def is_collision(existing: ReplicaSet, deployment: Deployment) -> bool:
    """Whether a ReplicaSet that has our name is not ours, or is of another template.

    Then the hash has to change, by ``status.collisionCount`` (kubernetes/kubernetes#44774).
    """
    owner = controller_of(existing)
    ours = owner is not None and owner.uid == deployment.metadata.uid
    return not ours or not same_template(existing, deployment)


def same_template(rs: ReplicaSet, deployment: Deployment) -> bool:
    """Whether the ReplicaSet is of the Deployment's template, the hash label left out."""
    template = rs.spec.template
    return labelled(template, template.labels.discard(HASH_LABEL)) == deployment.spec.template


def labelled(template: PodTemplate, labels: FrozenMap[str, str]) -> PodTemplate:
    """The template with these labels."""
    return evolve(template, metadata=evolve(template.metadata, labels=labels))


def create_new(
    view: View,
    deployment: Deployment,
    owned: list[ReplicaSet],
    strategy: Strategy,
    *,
    in_full: bool,
) -> Program[Ask, Any, Reconciled]:
    """The ReplicaSet of the current template; on a name that is taken, another hash.

    Models ``getNewReplicaSet``: that the name is taken is what the API server says.
    """
    wanted = new_replica_set(deployment, owned, strategy)
    name = wanted.metadata.name
    made: Response = yield Create(wanted)
    if made.reason != "AlreadyExists":
        told = with_creation(deployment, name, made, view.now) if in_full else deployment
        answer: Response = made if told == deployment else (yield view.update_status(told))
        for each in (made, answer):
            if not each.ok:
                return again_after(each)
        return Reconciled(note=f"create {name} with {wanted.spec.replicas}")
    found: Response = yield Get(ReplicaSet.kind, key_of(wanted))
    if not found.ok:
        return again_after(found)
    if not is_collision(found.obj, deployment):
        return Reconciled(note=f"{name} is there already")
    count = deployment.status.collision_count + 1
    status = evolve(deployment.status, collision_count=count)
    yield view.update_status(evolve(deployment, status=status))
    return try_again(f"{name} is of another template: collision {count}")


def new_replica_set(
    deployment: Deployment, owned: list[ReplicaSet], strategy: Strategy
) -> ReplicaSet:
    """The ReplicaSet of the Deployment's template, with as many replicas as it may start with."""
    meta, spec = deployment.metadata, deployment.spec
    hashed = template_hash(spec.template, deployment.status.collision_count)
    total = sum(rs.spec.replicas for rs in owned)
    replicas = new_replica_set_replicas(strategy, total, 0)
    labels = spec.template.labels.set(HASH_LABEL, hashed)
    selector = evolve(
        spec.selector, match_labels=spec.selector.match_labels.set(HASH_LABEL, hashed)
    )
    return ReplicaSet(
        ObjectMeta(
            name=f"{meta.name}-{hashed}",
            namespace=meta.namespace,
            labels=labels,
            annotations=inherited(sized(FrozenMap(), strategy), deployment).set(
                REVISION, str(next_revision(owned, None))
            ),
            owner_references=(owner_of(deployment),),
        ),
        ReplicaSetSpec(replicas, selector, labelled(spec.template, labels), spec.min_ready_seconds),
    )


def sized(notes: FrozenMap[str, str], strategy: Strategy) -> FrozenMap[str, str]:
    """The annotations, which now say for which size of the Deployment the ReplicaSet was scaled."""
    return notes.set(DESIRED, str(strategy.replicas)).set(MOST, str(strategy.most))


def inherited(notes: FrozenMap[str, str], of: Deployment | ReplicaSet) -> FrozenMap[str, str]:
    """The annotations with those ``of`` the other which say why there is this version."""
    theirs = of.metadata.annotations
    return notes.update({key: value for key, value in theirs.items() if key not in _ITS_OWN})


def with_revision(deployment: Deployment, revision: int) -> Deployment:
    """The Deployment, which says that this is the revision of its template."""
    notes = deployment.metadata.annotations.set(REVISION, str(revision))
    return evolve(deployment, metadata=evolve(deployment.metadata, annotations=notes))


def rolled_back(deployment: Deployment, owned: list[ReplicaSet]) -> Deployment:
    """The Deployment as of the revision that its annotation asks for, without that.

    Revision 0: the one before the last. One that there is none of changes nothing.
    """
    numbered = {revision_of(rs): rs for rs in owned if revision_of(rs)}
    said = number_in(deployment, ROLLBACK)
    wanted = {said} & numbered.keys() if said else sorted(numbered)[-2:-1]
    notes, template = deployment.metadata.annotations.discard(ROLLBACK), deployment.spec.template
    for rs in map(numbered.__getitem__, wanted):
        if not same_template(rs, deployment):
            template = labelled(rs.spec.template, rs.spec.template.labels.discard(HASH_LABEL))
            notes = inherited(FrozenMap({k: v for k, v in notes.items() if k in _ITS_OWN}), rs)
    return evolve(
        deployment,
        metadata=evolve(deployment.metadata, annotations=notes),
        spec=evolve(deployment.spec, template=template),
    )


def number_in(obj: Deployment | ReplicaSet, annotation: str) -> int | None:
    """What the annotation says, None where there is none or it is no number."""
    said = obj.metadata.annotations.get(annotation, "")
    return int(said) if said.isdecimal() else None


def revision_of(rs: ReplicaSet) -> int:
    """Which version of the Deployment it was made for, or came back for; 0 when nobody says."""
    return number_in(rs, REVISION) or 0


def next_revision(owned: list[ReplicaSet], new: ReplicaSet | None) -> int:
    """The revision of the current template: one more than all others have (``MaxRevision``)."""
    return 1 + max((revision_of(rs) for rs in owned if rs is not new), default=0)
