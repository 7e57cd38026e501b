"""What all controllers have in common: how they write, tell conditions, and make pods.

Sources: API conventions; ``controller_utils.go``. Rules of this file: a request is held against
what the caches of its sender showed.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

from attrs import frozen

from wavetank.invariants.invariant import history
from wavetank.invariants.kube.retries import CONTROLLERS
from wavetank.invariants.selection import selects
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.policy import PodDisruptionBudget
from wavetank.model.api.workloads import ReplicaSet
from wavetank.model.apiserver.requests import Create, Update, UpdateStatus
from wavetank.model.client.observed import Answered, Asked, ReconcileBegan
from wavetank.model.frozen_map import FrozenMap

MAKE_PODS = ("replicaset-controller", "daemonset-controller", "job-controller")


@history(
    "kube",
    source="API conventions: spec and status, conditions [HOT-1]",
    sees=(Asked,),
    by=CONTROLLERS,
)
def a_write_tells_something_new(nothing: None, seen: Asked) -> Iterator[str]:
    """A controller writes nothing that is there already, and dates a condition when it turns.

    A budget that cannot be counted says so each time, and of two empty slices one is written over.
    """
    request, view = seen.request, seen.view
    if not isinstance(request, Update | UpdateStatus) or request.obj.kind not in view.kinds:
        return
    obj: Any = request.obj
    if request.resource_version is None or request.resource_version != view.resource_version(obj):
        return
    was = view.get(obj.kind, key_of(obj))
    if (
        obj == was
        and obj.kind != PodDisruptionBudget.kind
        and getattr(obj, "endpoints", None) != ()
    ):
        yield f"{seen.sentence()} to what it is"
    if isinstance(request, UpdateStatus):
        before = {each.type: each for each in getattr(was.status, "conditions", ())}
        for each in getattr(obj.status, "conditions", ()):
            if (obj.kind, each.type) == ("Deployment", "ReplicaFailure"):
                continue  # a ReplicaSet's, with its time
            old, since = before.get(each.type), each.last_transition_time
            if (old is None or old.status != each.status) and since != view.now:
                yield f"{seen.sentence()}: {each.type} turns at {view.now}, and it says {since}"


@frozen
class Batches:
    """Of the sync that a controller is at: pods ``asked`` for, and how many there may be at
    ``most`` since one was refused, 0 while none was."""

    asked: int = 0
    most: int = 0


Making = FrozenMap[str, Batches]


@history(
    "kube",
    source="controller_utils.go: slowStartBatch [RS-2, HOT-1]",
    start=Making(),
    sees=(
        ReconcileBegan,
        Answered,
    ),
    by=MAKE_PODS,
)
def pods_are_made_slowly_at_first(
    making: Making, seen: ReconcileBegan | Answered
) -> Generator[str, None, Making]:
    """Pods are made one, two, four at a time, and the batch in which one is refused is the last."""
    if isinstance(seen, ReconcileBegan):
        return making.discard(seen.process)
    if not isinstance(seen.request, Create) or not isinstance(seen.request.obj, Pod):
        return making
    so_far = making.get(seen.process, Batches())
    asked, most = so_far.asked + 1, so_far.most
    if most and asked > most:
        yield f"{seen.sentence()}: pod number {asked}, and one of the first {most} was refused"
    if not most and not seen.response.ok:
        most = 2 ** asked.bit_length() - 1
    return making.set(seen.process, Batches(asked, most))


@history(
    "kube",
    source="controller_ref_manager.go: ClaimObject [OWN-1]",
    sees=(Asked,),
    by=("deployment-controller", "replicaset-controller", "daemonset-controller"),
)
def only_orphans_are_taken_in(nothing: None, seen: Asked) -> Iterator[str]:
    """A workload takes in orphans that it selects, and lets go only what it does not select."""
    request, view = seen.request, seen.view
    if not isinstance(request, Update) or request.obj.kind not in (Pod.kind, ReplicaSet.kind):
        return
    was = view.get(request.obj.kind, key_of(request.obj))
    if was is None or controller_of(was) == controller_of(request.obj):
        return
    old, new = controller_of(was), controller_of(request.obj)
    named = new or old
    assert named is not None
    owner = view.get(named.kind, f"{was.metadata.namespace}/{named.name}")
    if owner is None or is_deleting(owner):
        yield f"{seen.sentence()} for {named.name}, which is elsewhere or on its way out"
    elif new is None and selects(owner.spec.selector, was.metadata.labels):
        yield f"{seen.sentence()}: {named.name} selects it, and lets it go"
    elif new and (old or is_deleting(was) or not selects(owner.spec.selector, was.metadata.labels)):
        yield f"{seen.sentence()}: it is not for {named.name} to take in"
