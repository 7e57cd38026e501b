"""I1: an owner that is looked up in the wrong namespace is considered deleted everywhere."""

from typing import Any

from wavetank.core.defects.defect import Defect, Replacement
from wavetank.core.variants.building_blocks import (
    minimal_config,
    web_replica_set,
    with_metadata,
    with_owners,
)
from wavetank.model.api.meta import KubeObject, OwnerReference
from wavetank.model.apiserver.requests import Response
from wavetank.model.client.effects import Ask
from wavetank.model.client.view import View
from wavetank.model.controllers.garbage_collector import GONE, dependents_of, looked_up
from wavetank.model.program import Program


def by_uid_alone(
    view: View, obj: KubeObject, owner: OwnerReference
) -> Program[Ask, Any, str | Response]:
    """Bug: treat an owner that was not found as absent for every dependent with its UID."""
    state = yield from looked_up(view, obj, owner)
    for each in dependents_of(view, owner.uid) if state == GONE else ():
        yield view.delete(each.obj)
    return state


_STRAY = with_owners(with_metadata(web_replica_set(0, "stray"), namespace="other"), web=1)

DEFECT = Defect(
    id="I1",
    name="gc-absent-owner-by-uid-only",
    title="One object references an owner in another namespace, so the garbage collector deletes "
    "all real dependents of that owner.",
    source="kubernetes/kubernetes issue 65200, fixed by 92743",
    model="kube",
    breaks=("gc_never_deletes_object_with_live_owner",),
    faults="none (an invalid ownerReference)",
    config=minimal_config(
        web_replica_set(1),
        nodes=0,
        edits=(_STRAY,),
        controllers=("replicaset-controller", "garbage-collector"),
    ),
    replaces=(
        Replacement("wavetank.model.controllers.garbage_collector", "looked_up", by_uid_alone),
    ),
)
