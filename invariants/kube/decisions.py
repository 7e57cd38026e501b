"""What must hold of the decisions of controllers and scheduler, and of what they see.

Rules of this file: a decision is held against what its maker knew (its view, its own writes), not
against the truth, which it cannot know. Monitors are frozen values.
"""

from __future__ import annotations

from collections.abc import Generator
from typing import Any

from attrs import frozen

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.pods import counts_for
from wavetank.invariants.kube.rollouts import bounds_of, is_of_its_template, is_scaling, owned_by
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import Bind, Create, Delete, Update, UpdateStatus
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.cluster.cluster import KUBECTL
from wavetank.model.cluster.observed import ApiEvent, Corrupted
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.world import Observation


@history(
    "kube",
    source="API server: optimistic concurrency [API-2, API-3]",
    start=FrozenMap(),
    sees=(ApiEvent, Corrupted),
)
def no_update_is_lost(
    versions: FrozenMap[str, int], seen: Observation
) -> Generator[str, None, FrozenMap[str, int]]:
    """An update that names a resourceVersion takes effect only on exactly that version."""
    if not isinstance(seen, ApiEvent | Corrupted):
        return versions
    key = f"{seen.kind} {seen.key}"
    if isinstance(seen, Corrupted):
        return versions.set(key, seen.resource_version)
    request = seen.request
    if isinstance(request, Update | UpdateStatus) and request.resource_version is not None:
        was = versions.get(key)
        about_it = request.obj.kind == seen.kind and key_of(request.obj) == seen.key
        if about_it and was is not None and request.resource_version != was:
            yield (
                f"{seen.sentence()}: based on version {request.resource_version}, "
                f"but {was} was there"
            )
    if seen.verb == "deleted":
        return versions.discard(key)
    return versions.set(key, seen.resource_version)


@frozen
class Unseen:
    """Pods that the ReplicaSet controller has created, by pod key: the uid of their owner.

    ``given_up``: uids of ReplicaSets whose expectations have expired once. Late events of the pods
    from before then count for those expected since, so nothing can be said of them any more.
    """

    owners: FrozenMap[str, str] = FrozenMap()
    given_up: tuple[str, ...] = ()


REPLICA_SETS = "replicaset-controller"

EXPIRY_SECONDS = 300
"""After so long the controller gives up waiting for what it has not seen."""


PODS_COUNTED = (ReconcileBegan, Asked, Answered, ApiEvent)


@history(
    "kube",
    source="controller_utils.go: expectations [RS-1]",
    start=Unseen(),
    sees=PODS_COUNTED,
    by=(REPLICA_SETS,),
)
def expectations_prevent_surplus_pods(
    unseen: Unseen, seen: Observation
) -> Generator[str, None, Unseen]:
    """A ReplicaSet's pods are counted with those just created that the cache does not show yet.

    After a crash, or when the answer to a create was an error, the controller cannot know; and
    after five minutes it gives up waiting (anomaly B2).
    """
    if isinstance(seen, ReconcileBegan) and seen.process == REPLICA_SETS:
        rs = seen.view.get(ReplicaSet, str(seen.key))
        expected = None if rs is None else seen.memory.get(rs.metadata.uid)
        if rs is not None and expected is not None and _expired(expected, seen.view.now):
            unseen = Unseen(unseen.owners, (*unseen.given_up, rs.metadata.uid))
    if isinstance(seen, Asked) and seen.process == REPLICA_SETS:
        rs = seen.view.get(ReplicaSet, str(seen.key))
        if rs is not None and rs.metadata.uid in unseen.given_up:
            return unseen
    return (yield from _surplus(unseen, seen))


@history(
    "kube",
    source="kubernetes/kubernetes issue 129795: expectations expire",
    start=Unseen(),
    anomaly="B2",
    sees=PODS_COUNTED,
    by=(REPLICA_SETS,),
)
def expectations_hold_for_ever(unseen: Unseen, seen: Observation) -> Generator[str, None, Unseen]:
    """A ReplicaSet's pods are counted with those not shown yet, however long that takes."""
    return (yield from _surplus(unseen, seen))


def _expired(expected: Any, now: int) -> bool:
    waits = expected.creations > 0 or bool(expected.deletions)
    return waits and now - int(expected.since) > EXPIRY_SECONDS


def _surplus(unseen: Unseen, seen: Observation) -> Generator[str, None, Unseen]:
    if isinstance(seen, ApiEvent) and seen.kind == "Pod":
        return _pod_written(unseen, seen)
    if isinstance(seen, Answered) and seen.process == REPLICA_SETS and not seen.response.ok:
        return Unseen()
    if isinstance(seen, ReconcileBegan) and seen.process == REPLICA_SETS and not seen.memory:
        return Unseen()  # it has just started, and knows of nothing
    if not isinstance(seen, Asked) or seen.process != REPLICA_SETS:
        return unseen
    rs = seen.view.get(ReplicaSet, str(seen.key))
    if rs is None or not isinstance(seen.request, Create):
        return unseen
    shown = {key_of(pod): pod for pod in seen.view.managed_by(Pod, rs.metadata.uid)}
    active = sum(counts_for(rs, pod) for pod in shown.values())
    hidden = [
        key
        for key, uid in unseen.owners.items()
        if uid == rs.metadata.uid and key not in shown and seen.view.get(Pod, key) is None
    ]
    if active + len(hidden) + 1 > rs.spec.replicas:
        yield (
            f"{seen.process} creates a pod for {seen.key}: its cache shows {active}, "
            f"it has created {len(hidden)} more ({', '.join(hidden)}), "
            f"and the spec says {rs.spec.replicas}"
        )
    return unseen


def _pod_written(unseen: Unseen, seen: ApiEvent) -> Unseen:
    owner = controller_of(seen.obj)
    if seen.verb == "created" and seen.by == REPLICA_SETS and owner is not None:
        return Unseen(unseen.owners.set(seen.key, owner.uid), unseen.given_up)
    if seen.key in unseen.owners and (seen.verb == "deleted" or is_deleting(seen.obj)):
        return Unseen(unseen.owners.discard(seen.key), unseen.given_up)
    return unseen


@history(
    "kube",
    source="deployment/rolling.go: newRSUnavailablePodCount [DEP-2]",
    start=FrozenMap(),
    sees=(ReconcileBegan, Asked),
    by=("deployment-controller",),
)
def scale_down_never_counts_on_unavailable_pods(
    resized: FrozenMap[str, int], seen: Observation
) -> Generator[str, None, FrozenMap[str, int]]:
    """A rollout leaves enough old pods for the case that new ones never become available.

    Not where a ReplicaSet's status still counts pods that its spec has given up: then the real
    controller goes too far as well (anomaly B8).
    """
    if isinstance(seen, ReconcileBegan) and seen.process == "deployment-controller":
        return FrozenMap()
    if not isinstance(seen, Asked) or seen.process != "deployment-controller":
        return resized
    write = seen.request
    if not isinstance(write, Update) or not isinstance(write.obj, ReplicaSet):
        return resized
    resized = resized.set(write.obj.metadata.name, write.obj.spec.replicas)
    deployment = seen.view.get(Deployment, str(seen.key))
    if deployment is None or deployment.spec.paused or is_deleting(deployment):
        return resized
    if deployment.spec.strategy.type != "RollingUpdate":
        return resized
    owned = {rs.metadata.name: rs for rs in owned_by(deployment, seen.view.list(ReplicaSet))}
    new = next((rs for rs in owned.values() if is_of_its_template(rs, deployment)), None)
    if new is None or any(is_scaling(rs, deployment) for rs in owned.values()):
        return resized
    if any(rs.status.available_replicas > rs.spec.replicas for rs in owned.values()):
        return resized
    after = {name: resized.get(name, rs.spec.replicas) for name, rs in owned.items()}
    shrinks = any(after[name] < rs.spec.replicas for name, rs in owned.items() if rs is not new)
    least = bounds_of(deployment).least
    unavailable = max(0, new.spec.replicas - new.status.available_replicas)
    left = sum(after.values())
    if shrinks and left - unavailable < least:
        yield (
            f"{seen.sentence()}: {left} {'pod is' if left == 1 else 'pods are'} left, "
            f"{unavailable} of them new and not available; {least} must be able to be"
        )
    return resized


@history(
    "kube",
    source="kubernetes/kubernetes: taint manager and ReplicaSet delete by name [DEL-1]",
    start=FrozenMap(),
    anomaly="A9",
    sees=(Asked, ApiEvent),
)
def delete_removes_the_observed_uid(
    wanted: FrozenMap[str, str], seen: Observation
) -> Generator[str, None, FrozenMap[str, str]]:
    """A deletion takes effect on the object that its sender had seen, not on its successor.

    Users have no cache: they mean whatever bears the name.
    """
    if isinstance(seen, Asked) and seen.process != KUBECTL:
        write = seen.request
        if isinstance(write, Delete) and write.kind in seen.view.kinds:
            obj = seen.view.get(write.kind, write.key)
            if obj is not None:
                key = f"{seen.process} {write.kind} {write.key}"
                wanted = wanted.set(key, obj.metadata.uid)
        return wanted
    if isinstance(seen, ApiEvent) and isinstance(seen.request, Delete):
        key = f"{seen.by} {seen.kind} {seen.key}"
        uid = wanted.get(key)
        if uid is not None and uid != seen.uid:
            yield f"{seen.by} meant to delete {seen.kind} {seen.key} ({uid}), and hit {seen.uid}"
    return wanted


@history("kube", source="API server: delete preconditions", sees=(ApiEvent,))
def preconditions_are_kept(nothing: None, seen: Observation) -> Generator[str, None, None]:
    """A deletion or a binding with a uid as precondition never takes effect on another object."""
    if isinstance(seen, ApiEvent) and isinstance(seen.request, Delete):
        uid = seen.request.uid
        about_it = seen.request.kind == seen.kind and seen.request.key == seen.key
        if about_it and uid is not None and uid != seen.uid:
            yield f"{seen.sentence()}: only uid {uid} was to be deleted, not {seen.uid}"
    elif isinstance(seen, ApiEvent) and isinstance(seen.request, Bind):
        uid = seen.request.uid
        if uid not in (None, seen.uid):
            yield f"{seen.sentence()}: only uid {uid} was to be bound, not {seen.uid}"
