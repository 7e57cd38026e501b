"""Whoever has lost its owner finds one that selects it, and whom nobody selects is let go.

Sources: Kubernetes documentation (ReplicaSet: non-template Pod acquisitions; Garbage Collection),
and ``kubernetes_invariants`` names in brackets. Rules of this file: it is asked at rest, of all
objects there are.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.invariant import eventually, sometimes
from wavetank.invariants.kube.owners import COLLECTORS, all_objects
from wavetank.invariants.kube.patience import rounds_to_rest
from wavetank.invariants.kube.pods import has_ended
from wavetank.invariants.kube.unwoken import Unwoken, unwoken
from wavetank.invariants.kube.views import stored_keys
from wavetank.invariants.selection import selects
from wavetank.model.api.daemon_set import DaemonSet
from wavetank.model.api.meta import controller_of, is_deleting, key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.stateful_set import StatefulSet
from wavetank.model.api.workloads import Deployment, ReplicaSet
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.etcd.requests import KeyValue

TAKES: tuple[tuple[str, type[Any], type[Any]], ...] = (
    ("deployment-controller", Deployment, ReplicaSet),
    ("replicaset-controller", ReplicaSet, Pod),
    ("statefulset-controller", StatefulSet, Pod),
    ("daemonset-controller", DaemonSet, Pod),
)
"""Who takes in what, for objects of which kind."""


@eventually(
    "kube",
    source="controller_ref_manager.go: ClaimObject [OWN-1]",
    within=rounds_to_rest,
    ghosts=(unwoken,),
)
def orphans_find_their_owner(plane: ControlPlane, asleep: Unwoken = frozenset()) -> Iterator[str]:
    """What nobody manages is taken in by a workload that selects it, and the others are let go."""
    for process, of, kind in TAKES:
        if process not in plane.processes:
            continue
        owners = {
            owner.metadata.uid: owner for owner in plane.objects(of.kind) if not is_deleting(owner)
        }
        for obj in plane.objects(kind.kind) if owners else ():
            if is_deleting(obj) or (isinstance(obj, Pod) and has_ended(obj)):
                continue
            manager = controller_of(obj)
            if manager is None:
                for owner in owners.values():
                    if _finds(owner, obj) and (process, key_of(owner)) not in asleep:
                        what = f"{kind.kind} {key_of(obj)}"
                        yield f"{what} is an orphan that {_called(owner)} selects"
            elif manager.uid in owners and not _finds(owners[manager.uid], obj):
                owner = owners[manager.uid]
                yield f"{kind.kind} {key_of(obj)} is of {_called(owner)}, which selects others"


def _called(owner: Any) -> str:
    return f"{owner.kind} {key_of(owner)}"


def _finds(owner: Any, obj: Any) -> bool:
    """Whether the owner selects the object; a StatefulSet looks at the name as well."""
    if owner.metadata.namespace != obj.metadata.namespace:
        return False
    if isinstance(owner, StatefulSet):
        name, _, number = obj.metadata.name.rpartition("-")
        if name != owner.metadata.name or not number.isdecimal():
            return False
    return selects(owner.spec.selector, obj.metadata.labels)


@sometimes(
    "kube",
    source="Kubernetes documentation: Garbage Collection, orphaned dependents",
    each=stored_keys,
    needs=lambda plane: plane.config.rare_wishes,
)
def a_pod_is_left_behind(key: str, kv: KeyValue) -> bool:
    """A pod that a workload has made has no owner any more."""
    made = kv.value.kind == Pod.kind and "controller-revision-hash" in kv.value.metadata.labels
    return made and not kv.value.metadata.owner_references


HELD_BY_THE_COLLECTOR = ("foregroundDeletion", "orphan")


@eventually(
    "kube",
    source="Kubernetes documentation: Garbage Collection, finalizers [FIN-1, GC-3]",
    within=rounds_to_rest,
)
def deletions_come_to_their_end(plane: ControlPlane) -> Iterator[str]:
    """What was deleted and only the garbage collector holds back is gone in the end.

    In the foreground it waits for what it owns, so that has to be gone first.
    """
    watched = {kind for kind, who in plane.informers.items() if any(c in who for c in COLLECTORS)}
    if not watched:
        return
    every = tuple(all_objects(plane))
    for obj in every:
        finalizers = obj.metadata.finalizers
        held = any(each in HELD_BY_THE_COLLECTOR for each in finalizers)
        if not held or not is_deleting(obj) or obj.kind not in watched:
            continue
        if any(each not in HELD_BY_THE_COLLECTOR for each in finalizers):
            continue
        if not any(_keeps(each, obj, every) for each in every):
            yield f"{obj.kind} {key_of(obj)} is still there, and nothing holds it: {finalizers}"


def _keeps(obj: Any, owner: Any, every: tuple[Any, ...]) -> bool:
    """Whether the owner waits for the object, which waits for somebody else."""
    mine = any(
        each.uid == owner.metadata.uid and each.block_owner_deletion
        for each in obj.metadata.owner_references
    )
    others = [each for each in obj.metadata.finalizers if each not in HELD_BY_THE_COLLECTOR]
    if mine and is_deleting(obj):
        rest = tuple(each for each in every if each is not obj)
        if any(_keeps(each, obj, rest) for each in rest):
            return True
    return mine and bool(others or (isinstance(obj, Pod) and is_deleting(obj)))
