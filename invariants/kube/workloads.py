"""What a Deployment's and a ReplicaSet's controller may ask for: bounds, order, whose pods.

Sources: the documentation of Deployments and ReplicaSets, and ``kubernetes_invariants`` names in
brackets. Rules of this file: a request is held against what its sender saw, and against what it has
asked for before in the same sync. Bounds, versions and ranks are worked out here anew.
"""

from __future__ import annotations

from collections.abc import Generator
from typing import Any

from attrs import frozen

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.pods import counts_for
from wavetank.invariants.kube.rollouts import is_scaling
from wavetank.model.api.meta import controller_of, is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.apiserver.requests import Create, Delete, Get, Update
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan, ReconcileRan
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import KUBECTL
from wavetank.model.frozen_map import FrozenMap

DEPLOYMENTS = "deployment-controller"
REPLICA_SETS = "replicaset-controller"

_ENDED = ("Succeeded", "Failed")


def _share(said: int | str, of: int) -> int:
    """A bound as a number of pods, rounded up."""
    return -(-int(said.removesuffix("%")) * of // 100) if isinstance(said, str) else said


@frozen
class Sums:
    """What a Deployment's ReplicaSets come to in one sync.

    ``before``: pods in all when it began; ``most``: so many there may be; ``sizes``: of each
    ReplicaSet, as it was asked for so far. ``largest``: where there are too many when a new size is
    to be shared out, the ReplicaSets of which one has to make up for what the others get.
    """

    before: int = 0
    most: int = 0
    sizes: FrozenMap[str, int] = FrozenMap()
    largest: tuple[str, ...] = ()


@history(
    "kube",
    source="Deployment documentation: maxSurge, pausing a rollout [DEP-1]",
    start=Sums(),
    sees=(ReconcileBegan, Asked, Answered, ReconcileRan),
    by=(DEPLOYMENTS,),
)
def a_rollout_stays_within_its_surge(
    sums: Sums, seen: ReconcileBegan | Asked | Answered | ReconcileRan
) -> Generator[str, None, Sums]:
    """A Deployment asks for no more pods than its surge allows, and for no version while paused.

    Where there were more already, with the orphans that it takes in, it adds none. It is held to
    that in the end: within a sync one ReplicaSet may grow before another shrinks. But a new size
    is shared out by what each has noted, and the largest cannot give more than all it has for the
    sum to be right (``scale`` in sync.go): then too many may become more.
    """
    if seen.process != DEPLOYMENTS:
        return sums
    if isinstance(seen, Answered):
        return sums if seen.response.ok else Sums()
    if isinstance(seen, ReconcileRan):
        after = sum(sums.sizes.values())
        if after > max(sums.before, sums.most) and all(sums.sizes[it] for it in sums.largest):
            yield f"{seen.sentence()}: {after} pods in all, {sums.most} may be"
        return Sums()
    owner = seen.view.get(Deployment, str(seen.key))
    if owner is None:
        return sums
    if isinstance(seen, ReconcileBegan):
        return _sums(seen.view, owner)
    request = seen.request
    if not isinstance(request, Create | Update) or not isinstance(request.obj, ReplicaSet):
        return sums
    if isinstance(request, Create) and owner.spec.paused:
        yield f"{seen.sentence()}, though the Deployment is paused"
    sizes = sums.sizes.set(request.obj.metadata.name, request.obj.spec.replicas)
    is_taken_in = isinstance(request, Update) and request.obj.metadata.name not in sums.sizes
    found = request.obj.spec.replicas if is_taken_in else 0
    return Sums(sums.before + found, sums.most, sizes, sums.largest)


def _sums(view: View, owner: Deployment) -> Sums:
    uid, spec = owner.metadata.uid, owner.spec
    owned = [rs for rs in view.list(ReplicaSet, owner.metadata.namespace) if _is_owned(rs, uid)]
    sizes = {rs.metadata.name: rs.spec.replicas for rs in owned}
    rolls = spec.strategy.type == "RollingUpdate"
    surge = _share(spec.strategy.max_surge, spec.replicas) if rolls else 0
    before, most = sum(sizes.values()), spec.replicas + surge
    shares = before > most and (spec.paused or any(is_scaling(rs, owner) for rs in owned))
    largest = tuple(name for name in sizes if shares and sizes[name] == max(sizes.values()))
    return Sums(before, most, FrozenMap(sizes), largest)


def _is_owned(obj: Any, uid: str) -> bool:
    owner = controller_of(obj)
    return owner is not None and owner.uid == uid


@history(
    "kube", source="Deployment documentation: Recreate [DEP-4]", sees=(Asked,), by=(DEPLOYMENTS,)
)
def recreate_waits_for_old_pods(nothing: None, seen: Asked) -> Generator[str, None, None]:
    """With Recreate no new pod is asked for while one of an old version is still there."""
    request = seen.request
    if seen.process != DEPLOYMENTS or not isinstance(request, Create | Update):
        return
    owner = seen.view.get(Deployment, str(seen.key))
    wanted = request.obj
    if owner is None or owner.spec.strategy.type != "Recreate" or owner.spec.paused:
        return
    if not isinstance(wanted, ReplicaSet) or not wanted.spec.replicas:
        return
    now = seen.view.get(ReplicaSet, f"{wanted.metadata.namespace}/{wanted.metadata.name}")
    if now is not None and now.spec.replicas:
        return
    for rs in seen.view.list(ReplicaSet, owner.metadata.namespace):
        if _is_owned(rs, owner.metadata.uid) and rs.metadata.name != wanted.metadata.name:
            for pod in seen.view.managed_by(Pod, rs.metadata.uid):
                if pod.status.phase not in _ENDED:
                    yield f"{seen.sentence()}, though pod {pod.metadata.name} is still there"


@history(
    "kube",
    source="ReplicaSet documentation: scaling a ReplicaSet [RS-3]",
    start=(),
    sees=(ReconcileBegan, Asked),
    by=(REPLICA_SETS,),
)
def pods_that_serve_go_last(
    gone: tuple[str, ...], seen: ReconcileBegan | Asked
) -> Generator[str, None, tuple[str, ...]]:
    """A ReplicaSet with too many pods deletes none that is ready while it has one that is not.

    Those that are on no node go before all others, then those that do not run.
    """
    if seen.process != REPLICA_SETS:
        return gone
    if isinstance(seen, ReconcileBegan):
        return ()
    request = seen.request
    if not isinstance(request, Delete) or request.kind != Pod.kind:
        return gone
    rs, pod = seen.view.get(ReplicaSet, str(seen.key)), seen.view.get(Pod, request.key)
    if rs is None or pod is None or not rs.spec.replicas:
        return gone
    gone = (*gone, pod.metadata.name)
    for other in seen.view.managed_by(Pod, rs.metadata.uid):
        stays = other.metadata.name not in gone and counts_for(rs, other)
        if stays and _serves(other) < _serves(pod):
            yield f"{seen.sentence()}, though {other.metadata.name} is of less use"
    return gone


def _serves(pod: Pod) -> tuple[bool, bool, bool]:
    """How near the pod is to serving anybody."""
    return bool(pod.spec.node_name), pod.status.phase == "Running", pod.status.ready


@history(
    "kube",
    source="kubernetes/kubernetes: controller_ref_manager.go, RecheckDeletionTimestamp [OWN-1]",
    start=FrozenMap(),
    sees=(ReconcileBegan, Asked, Answered),
)
def who_takes_in_orphans_is_there(
    found: FrozenMap[str, tuple[str, ...]], seen: ReconcileBegan | Asked | Answered
) -> Generator[str, None, FrozenMap[str, tuple[str, ...]]]:
    """A controller gives an orphan only to an owner that the API server has shown in this sync."""
    name = str(seen.process)
    if isinstance(seen, ReconcileBegan):
        return found.discard(name) if name in found else found
    if isinstance(seen, Answered):
        if not isinstance(seen.request, Get):  # a client over HTTP is told no objects of the model
            return found
        live = seen.response.obj
        is_there = live is not None and not is_deleting(live)
        return found.set(name, (*found.get(name, ()), live.metadata.uid)) if is_there else found
    request = seen.request
    if not isinstance(request, Update) or not request.obj.metadata.owner_references:
        return found
    owner = controller_of(request.obj)
    kind, key = request.obj.kind, f"{request.obj.metadata.namespace}/{request.obj.metadata.name}"
    if owner is None or kind not in seen.view.kinds or name == KUBECTL:  # users read live
        return found
    if kind == "PersistentVolumeClaim":  # it is handed over by a policy, and nobody asks
        return found
    before = seen.view.get(kind, key)
    if (
        before is not None
        and controller_of(before) is None
        and owner.uid not in found.get(name, ())
    ):
        yield f"{seen.sentence()}: nobody has said that {owner.kind} {owner.name} is still there"
    return found
