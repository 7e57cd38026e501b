"""The namespace controller: what is in a namespace goes before it does.

Models ``pkg/controller/namespace/deletion/namespaced_resources_deleter.go``. Rules of this file: it
trusts no cache about what is in a namespace: each kind that is served is listed, live; and only
when every list is empty it gives up its finalizer. Pods go first: what protects them, a policy say,
stays until the last has ended (``OrderedNamespaceDeletion``, since Kubernetes 1.33). What takes
longer (a pod's grace, somebody's finalizer) is told in the namespace's conditions, and looked at
again.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.model.api.custom import CustomResourceDefinition
from wavetank.model.api.kinds import defined_kinds
from wavetank.model.api.meta import Condition, is_deleting, key_of
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.pod import Pod
from wavetank.model.api.rows import ROWS
from wavetank.model.apiserver.requests import Delete, Finalize, Get, List, Response, UpdateStatus
from wavetank.model.client.asks import (
    Ask,
    Reconciled,
    Reconciling,
    again_after,
    has_failed,
)
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program
from wavetank.model.sorts import ProcessName

FINALIZER = "kubernetes"
"""How the controller is called in the finalizers of a namespace's spec."""

FINALIZER_SECONDS = 15
"""How long something is expected to take that waits for a finalizer."""

ALL_IS_WELL = {
    "NamespaceDeletionDiscoveryFailure": "ResourcesDiscovered",
    "NamespaceDeletionGroupVersionParsingFailure": "ParsedGroupVersions",
    "NamespaceDeletionContentFailure": "ContentDeleted",
    "NamespaceContentRemaining": "ContentRemoved",
    "NamespaceFinalizersRemaining": "ContentHasNoFinalizers",
}
"""The conditions of a namespace on its way out, each with its reason for being false."""


def kinds_in_namespaces(view: View) -> Iterator[str]:
    """The kinds of everything that can be in a namespace, custom ones included."""
    yield from (row.name for row in ROWS if row.namespaced)
    for definition in view.list(CustomResourceDefinition):
        yield from (row.name for _, row in defined_kinds(definition) if row.namespaced)


def empty(kind: str, namespace: str) -> Program[Ask, Any, tuple[Any, ...] | Response]:
    """Delete all objects of a kind; those that are left after it, or the answer that is none."""
    there: Response = yield List(kind, f"{namespace}/")
    if not there.ok:
        return there
    if not there.obj:
        return ()
    for obj in (found.value for found in there.obj):
        if not is_deleting(obj):
            gone: Response = yield Delete(kind, key_of(obj), uid=obj.metadata.uid)
            if has_failed(gone):
                return gone
    left: Response = yield List(kind, f"{namespace}/")
    return tuple(found.value for found in left.obj) if left.ok else left


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Empty a namespace that is on its way out, then let it go."""
    cached = view.get(Namespace, key)
    if cached is None or not is_deleting(cached):
        return None
    live: Response = yield Get(Namespace.kind, key)  # another one may bear the name by now
    if not live.ok:
        return again_after(live) if has_failed(live) else Reconciled(note="it is gone")
    namespace: Namespace = live.obj
    if not is_deleting(namespace) or not namespace.spec.finalizers:
        return None
    left: dict[str, tuple[Any, ...]] = {}
    for kind in dict.fromkeys((Pod.kind, *kinds_in_namespaces(view))):
        found = yield from empty(kind, key)
        if isinstance(found, Response):
            return again_after(found)
        if found:
            left[kind] = found
        if Pod.kind in left:
            break
    # While it waits for pods it has counted nothing, and says so as if nothing were left.
    conditions = conditions_of(
        {} if Pod.kind in left else left, namespace.status.conditions, view.now
    )
    if conditions != namespace.status.conditions:
        status = evolve(namespace.status, conditions=conditions)
        yield UpdateStatus(evolve(namespace, status=status), live.resource_version)
    if left:
        return Reconciled(seconds_for(left) // 2 + 1, f"{', '.join(left)} are left in it")
    finalizers = tuple(name for name in namespace.spec.finalizers if name != FINALIZER)
    answer: Response = yield Finalize(key, finalizers)
    if has_failed(answer):
        return again_after(answer)
    return Reconciled(note="it is empty")


def seconds_for(left: Mapping[str, tuple[Any, ...]]) -> int:
    """How long what is left is expected to take."""
    return max(
        obj.metadata.deletion_grace_period_seconds or FINALIZER_SECONDS
        for objects in left.values()
        for obj in objects
    )


def conditions_of(
    left: Mapping[str, tuple[Any, ...]], had: tuple[Condition, ...], now: int
) -> tuple[Condition, ...]:
    """What is told of a namespace in which this is left."""
    counts = ", ".join(f"{kind} has {len(objects)}" for kind, objects in left.items())
    held = Counter(
        name for each in left.values() for obj in each for name in obj.metadata.finalizers
    )
    names = ", ".join(f"{name} in {count}" for name, count in held.items())
    told = {type: Condition(type, "False", now, reason) for type, reason in ALL_IS_WELL.items()}
    for type, reason, what in (
        ("NamespaceContentRemaining", "SomeResourcesRemain", counts),
        ("NamespaceFinalizersRemaining", "SomeFinalizersRemain", names),
    ):
        if what:
            told[type] = Condition(type, "True", now, reason, f"left: {what}")
    since = {(each.type, each.status): each.last_transition_time for each in had}
    return tuple(
        evolve(each, last_transition_time=since.get((each.type, each.status), now))
        for each in told.values()
    )


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    return (event.key,) if event.kind == Namespace.kind and is_deleting(event.obj) else ()


NAMESPACES = Controller(
    name=ProcessName("namespace-controller"),
    watches=(Namespace.kind, CustomResourceDefinition.kind),
    reconcile=reconcile,
    keys=_keys,
    for_kinds=(Namespace.kind,),
)
