"""What must hold of the versions of a workload: how they are numbered, and which are forgotten.

Sources: Kubernetes documentation (Deployments: revision history limit, rolling back;
ControllerRevisions), and ``kubernetes_invariants`` names in brackets. Rules of this file: which
version is wanted is told by templates, not by names or hashes.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from wavetank.invariants.invariant import eventually, history
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.rollouts import bounds_of, is_of_its_template, owned_by
from wavetank.invariants.kube.statuses import has_orphans
from wavetank.model.api.controller_revision import ControllerRevision
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import Create, Delete, UpdateStatus
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane

REVISION = "deployment.kubernetes.io/revision"
CAUSE = "kubernetes.io/change-cause"
VERSION = "controller-revision-hash"
DEPLOYMENTS = "deployment-controller"
OF_SETS: dict[str, type[Any]] = {
    "statefulset-controller": StatefulSet,
    "daemonset-controller": DaemonSet,
}


def _revision(rs: ReplicaSet) -> int:
    return int(rs.metadata.annotations.get(REVISION, "0"))


@eventually(
    "kube",
    source="Deployment documentation: revision history limit; rolling back [DEP-3, ROLL-1]",
    within=rounds_to_rest,
)
def the_newest_version_has_the_highest_number(plane: ControlPlane) -> Iterator[str]:
    """The ReplicaSet of a Deployment's template has the highest revision, and a number of its own.

    Of a workload's older versions no more are kept than it says.
    """
    if DEPLOYMENTS in plane.processes:
        sets: dict[str, list[ReplicaSet]] = {}
        for rs in plane.objects(ReplicaSet.kind):
            owner = controller_of(rs)
            sets.setdefault("" if owner is None else owner.uid, []).append(rs)
        for deployment in plane.objects(Deployment.kind):
            if not is_deleting(deployment):
                yield from _out_of_order(deployment, sets.get(deployment.metadata.uid, []))
    for process, of in OF_SETS.items():
        for each in plane.objects(of.kind) if process in plane.processes else ():
            if not is_deleting(each):
                yield from _kept_too_long(plane, each)


def _out_of_order(deployment: Deployment, there: list[ReplicaSet]) -> Iterator[str]:
    sets = owned_by(deployment, there)
    new = [rs for rs in sets if is_of_its_template(rs, deployment)]
    for rs in new[:1]:
        for other in sets:
            if other is not rs and _revision(other) >= _revision(rs):
                yield (
                    f"ReplicaSet {key_of(rs)} is the newest version of {key_of(deployment)}, "
                    f"revision {_revision(rs)}; {key_of(other)} is revision {_revision(other)}"
                )
    empty = [rs for rs in sets if rs not in new and not rs.spec.replicas and not is_deleting(rs)]
    limit = deployment.spec.revision_history_limit
    if _is_complete(deployment) and len(empty) > limit:
        yield f"Deployment {key_of(deployment)} keeps {len(empty)} old versions, not {limit}"


def _is_complete(deployment: Deployment) -> bool:
    status = deployment.status
    counts = {status.updated_replicas, status.replicas, status.available_replicas}
    is_seen = status.observed_generation >= deployment.metadata.generation
    return is_seen and counts == {deployment.spec.replicas}


def _images(revision: ControllerRevision) -> list[str]:
    return [each["image"] for each in revision.data["spec"]["template"]["spec"]["containers"]]


def _kept_too_long(plane: ControlPlane, owner: StatefulSet | DaemonSet) -> Iterator[str]:
    uid = owner.metadata.uid
    used = {
        pod.metadata.labels.get(VERSION)
        for pod in plane.objects(Pod.kind)
        if any(each.uid == uid for each in pod.metadata.owner_references)
    }
    revisions = [
        each
        for each in plane.objects(ControllerRevision.kind)
        if any(reference.uid == uid for reference in each.metadata.owner_references)
    ]
    if not revisions:
        return  # it is made when the controller next looks
    told = (getattr(owner.status, name, "") for name in ("current_revision", "update_revision"))
    in_use = {*used, *told, *(n.rpartition("-")[2] for n in used if n)}
    newest = max(  # a cache that lags can give two of them one number
        revisions, key=lambda of: (of.revision, of.metadata.creation_timestamp, of.metadata.name)
    )
    old = [
        each
        for each in revisions
        if each is not newest
        and each.metadata.name not in in_use
        and each.metadata.labels.get(VERSION) not in in_use
    ]
    if len(old) > owner.spec.revision_history_limit:
        limit = owner.spec.revision_history_limit
        yield f"{owner.kind} {key_of(owner)} keeps {len(old)} old versions, not {limit}"
    template = owner.spec.template.metadata.labels
    images = [container.image for container in owner.spec.template.spec.containers]
    said = newest.data["spec"]["template"]
    if _images(newest) != images:
        # One that a namesake has left is taken as it is, under its name (``snapshot``, update.go).
        name, every = f"{key_of(owner)}-", plane.objects(ControllerRevision.kind)
        left = (each for each in every if each not in revisions and key_of(each).startswith(name))
        if images in map(_images, left):
            return
        yield f"{key_of(newest)} is the newest version of {key_of(owner)}, and is not its template"
    if said["metadata"].get("labels") != template:
        yield f"{key_of(newest)} is the newest version of {key_of(owner)}, with other labels"


@history(
    "kube",
    source="Deployment documentation: revision history limit, clean up policy [DEP-3]",
    sees=(Asked,),
    by=(DEPLOYMENTS, *OF_SETS),
)
def versions_in_use_are_kept(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """Only versions that nobody has pods of are deleted, and no more than are too many."""
    request, view = seen.request, seen.view
    if not isinstance(request, Delete):
        return
    if request.kind == ReplicaSet.kind:
        rs = view.get(ReplicaSet, request.key)
        deployment = view.get(Deployment, str(seen.key))
        if rs is None or deployment is None or has_orphans(view, deployment, ReplicaSet):
            return
        sets = owned_by(deployment, view.list(ReplicaSet, rs.metadata.namespace))
        wanted = next((each for each in sets if is_of_its_template(each, deployment)), None)
        old = [each for each in sets if each is not wanted and not is_deleting(each)]
        limit = deployment.spec.revision_history_limit
        younger = [each for each in old if _revision(each) >= _revision(rs)]
        if rs.spec.replicas or rs.status.replicas or rs not in old:
            yield f"{seen.sentence()}, which has pods, or is the one that is wanted"
        elif len(younger) > limit and not (deployment.spec.paused or _is_complete(deployment)):
            yield f"{seen.sentence()} while a rollout is under way, which may have to go back"
        elif len(younger) <= limit:
            yield f"{seen.sentence()}: only {len(younger)} are as young"
    if request.kind == ControllerRevision.kind:
        revision = view.get(ControllerRevision, request.key)
        owner = None if revision is None else controller_of(revision)
        if revision is None or owner is None:
            return
        names = (revision.metadata.name, revision.metadata.labels.get(VERSION))
        for pod in view.managed_by(Pod, owner.uid):
            if pod.metadata.labels.get(VERSION) in names and not is_deleting(pod):
                yield f"{seen.sentence()}, and pod {key_of(pod)} is of that version"


@history(
    "kube",
    source="deployment/sync.go: scaleReplicaSet, getNewReplicaSet [DEP-5, DEP-6]",
    sees=(Asked,),
    by=(DEPLOYMENTS,),
)
def a_deployment_notes_what_it_scales_for(nothing: None, seen: Asked) -> Iterator[str]:
    """A ReplicaSet that is scaled is told for which size; collisions are counted one by one.

    By these notes a later change of size is shared out. A new one has the Deployment's
    minReadySeconds, and why it was changed.
    """
    owner, obj = seen.view.get(Deployment, str(seen.key)), getattr(seen.request, "obj", None)
    if owner is not None and isinstance(obj, Deployment):
        more = obj.status.collision_count - owner.status.collision_count
        if more not in (0, 1):
            yield f"{seen.sentence()}: it counts {more} collisions at once"
    if owner is None or not isinstance(obj, ReplicaSet):
        return
    was = None if isinstance(seen.request, Create) else seen.view.get(ReplicaSet, key_of(obj))
    if was is not None and was.spec.replicas == obj.spec.replicas:
        return
    notes = obj.metadata.annotations
    said = [notes.get(f"deployment.kubernetes.io/{each}-replicas") for each in ("desired", "max")]
    if owner.spec.replicas and said != [str(owner.spec.replicas), str(bounds_of(owner).most)]:
        yield f"{seen.sentence()} for {owner.spec.replicas} replicas, and notes {said}"
    if was is None:
        cause = owner.metadata.annotations.get(CAUSE)
        if obj.spec.min_ready_seconds != owner.spec.min_ready_seconds or cause not in (
            None,
            notes.get(CAUSE),
        ):
            yield f"{seen.sentence()}, without what it has from the Deployment"


@history(
    "kube",
    source="deployment/sync.go: getNewReplicaSet, minReadySecondsNeedsUpdate [DEP-5]",
    sees=(Asked,),
    by=(DEPLOYMENTS,),
)
def min_ready_seconds_are_handed_down(nothing: None, seen: Asked) -> Iterator[str]:
    """A Deployment with only its status left to write has told its newest ReplicaSet how long
    pods have to be ready."""
    if not seen.first or not isinstance(seen.request, UpdateStatus):
        return
    owner = seen.view.get(Deployment, str(seen.key))
    if owner is None or is_deleting(owner):
        return
    sets, wanted = (
        seen.view.managed_by(ReplicaSet, owner.metadata.uid),
        owner.spec.min_ready_seconds,
    )
    if all(rs.spec.min_ready_seconds == wanted for rs in sets) or any(map(is_deleting, sets)):
        return
    said = [rs.spec.min_ready_seconds for rs in sets if is_of_its_template(rs, owner)]
    if said and wanted not in said:
        yield f"{seen.sentence()}: its minReadySeconds are {wanted}, its ReplicaSet's {said[0]}"
