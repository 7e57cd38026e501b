"""How old what a controller knows can be although its watch is open, and what it does by that.

Rules of this file: ages are by the API server's clock; nothing in Kubernetes bounds them.
"""

from __future__ import annotations

from collections.abc import Iterator
from operator import attrgetter

from wavetank.invariants.ghosts import ghost
from wavetank.invariants.invariant import sometimes, transition
from wavetank.invariants.kube.databases import DATABASE, OPERATOR, has_operator
from wavetank.model.api.meta import controller_of, is_deleting
from wavetank.model.apiserver.requests import Delete
from wavetank.model.apiserver.watch_cache import NO_OBJECTS
from wavetank.model.client.observed import Asked
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Moment, Uid
from wavetank.model.world import Action

SOURCE = "kubernetes/kubernetes issue 130767"
LONG = 60
"""Seconds."""

Wanted = FrozenMap[Uid, tuple[int, Moment]]
"""By database: how many members it asks for, and since when."""


NOTHING_SENT: Wanted = FrozenMap()


@sometimes("kube", source=SOURCE, needs=has_operator)
def an_operator_is_a_minute_behind_its_watch(plane: ControlPlane) -> bool:
    """Its watch is open, and next tells it of a pod that was made a minute ago or more."""
    change = plane.next_change(OPERATOR, "Pod")
    if change is None or change.previous is not None:
        return False
    return bool(plane.clock - change.obj.metadata.creation_timestamp >= LONG)


@sometimes("kube", source=SOURCE, needs=has_operator)
def an_operator_believes_in_a_wish_taken_back(plane: ControlPlane) -> bool:
    """It knows a database with fewer members than that has volumes, and wants by now."""
    claims = len(plane.objects("PersistentVolumeClaim"))
    return any(
        known.obj.spec["members"] < min(claims, now.spec["members"])
        for key, known in plane.informers[DATABASE][OPERATOR].objects.items()
        if (now := plane.object(DATABASE, key)) is not None
    )


@ghost("kube", start=lambda plane: NOTHING_SENT, when=attrgetter("servers"))
def sent_to_the_operator(
    wanted: Wanted, before: ControlPlane, seen: None, after: ControlPlane
) -> Wanted:
    """What its API server has put on its open watch, whether or not it has come round to that."""
    cache = after.cache_for(OPERATOR) if has_operator(after) else None
    if cache is None or not after.is_watching(OPERATOR, DATABASE):
        return FrozenMap()
    sent = {}
    for each in cache.objects.get(DATABASE, NO_OBJECTS).values():
        uid, members = each.obj.metadata.uid, each.obj.spec["members"]
        if not is_deleting(each.obj):
            is_known = uid in wanted and wanted[uid][0] == members
            sent[uid] = wanted[uid] if is_known else (members, after.clock)
    return FrozenMap(sent)


@transition("kube", source=SOURCE, anomaly="A16", sees=(Asked,), ghosts=(sent_to_the_operator,))
def an_operator_deletes_nothing_long_wanted(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[Asked, ...],
    wanted: Wanted,
) -> Iterator[str]:
    """It deletes no pod or claim of a member that its watch has shown as wanted for a minute."""
    for seen in observed:
        asked = seen.request
        if seen.process != OPERATOR or not isinstance(asked, Delete) or not seen.first:
            continue
        obj = before.object(asked.kind, asked.key)
        owner = None if obj is None else controller_of(obj)
        if owner is not None and owner.uid in wanted:
            members, since = wanted[owner.uid]
            age = after.clock - since
            if int(asked.key.rpartition("-")[2]) < members and age >= LONG:
                yield f"{seen.sentence()}; that it is wanted has waited in its queue for {age} s"
