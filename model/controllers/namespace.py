"""Namespace controller: deletes a terminating namespace's contents, then finalizes it.

Models ``pkg/controller/namespace/deletion/namespaced_resources_deleter.go``. It lists every served
kind from the API server, never from a cache, and removes its finalizer only when all lists are
empty. Pods are deleted first, so that objects that protect them, such as policies, remain until the
last pod is gone (``OrderedNamespaceDeletion``, since Kubernetes 1.33). Content that takes longer,
because of a grace period or a finalizer, is reported in the namespace's conditions and checked
again later. A pod that outlasts the grace periods without a finalizer, as on an unreachable node,
is an error, so the controller backs off.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.model.api.custom_resources import CustomResourceDefinition
from wavetank.model.api.devices import CLAIM_KINDS
from wavetank.model.api.kind_table import KIND_TABLE
from wavetank.model.api.kinds import kinds_from_crd
from wavetank.model.api.meta import Condition, is_deleting, key_of
from wavetank.model.api.namespace import Namespace
from wavetank.model.api.pod import Pod, is_terminal
from wavetank.model.api.stored_kinds import NAMESPACED_STORED_KINDS
from wavetank.model.apiserver.requests import Delete, Finalize, Get, List, Response, UpdateStatus
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.effects import (
    Effect,
    Reconciled,
    Reconciling,
    is_error_except_not_found,
    requeue_after_error,
    try_again,
)
from wavetank.model.client.view import View
from wavetank.model.controllers.writes import send_writes
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program
from wavetank.model.semantic_types import ProcessName

KUBERNETES_FINALIZER = "kubernetes"
"""This controller's entry in a namespace's ``spec.finalizers``."""

FINALIZER_ESTIMATE_SECONDS = 15
"""Estimated seconds until an object that waits for a finalizer is gone."""

OVERDUE_PODS_MESSAGE = (
    "Failed to delete all resource types, 1 remaining: "
    "unexpected items still remain in namespace: {} for gvr: /v1, Resource=pods"
)

OK_CONDITION_REASONS = {
    "NamespaceDeletionDiscoveryFailure": "ResourcesDiscovered",
    "NamespaceDeletionGroupVersionParsingFailure": "ParsedGroupVersions",
    "NamespaceDeletionContentFailure": "ContentDeleted",
    "NamespaceContentRemaining": "ContentRemoved",
    "NamespaceFinalizersRemaining": "ContentHasNoFinalizers",
}
"""Condition types of a terminating namespace, each with its reason when False."""

OPTIONAL_NAMESPACED_KINDS = (*CLAIM_KINDS, *NAMESPACED_STORED_KINDS)
"""Namespaced kinds that are listed only in clusters that can have such objects."""


def namespaced_kinds(view: View) -> Iterator[str]:
    """Yield all namespaced kinds, including custom ones. Rare kinds count only if watched."""
    absent = set(OPTIONAL_NAMESPACED_KINDS).difference(view.kinds)
    yield from (
        kind_info.name
        for kind_info in KIND_TABLE
        if kind_info.namespaced and kind_info.name not in absent
    )
    for definition in view.list(CustomResourceDefinition):
        yield from (
            kind_info.name for _, kind_info in kinds_from_crd(definition) if kind_info.namespaced
        )


def delete_all_of_kind(
    kind: str, namespace: str
) -> Program[Effect, Any, tuple[Any, ...] | Response]:
    """Delete all objects of a kind in the namespace. Return those left, or a failed response."""
    listed: Response = yield List(kind, f"{namespace}/")
    if not listed.ok:
        return listed
    if not listed.obj:
        return ()
    objects = (item.value for item in listed.obj)
    deletions = (
        Delete(kind, key_of(obj), uid=obj.metadata.uid) for obj in objects if not is_deleting(obj)
    )
    if failure := (yield from send_writes(deletions)):
        return failure
    remaining: Response = yield List(kind, f"{namespace}/")
    return tuple(item.value for item in remaining.obj) if remaining.ok else remaining


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Delete the contents of a terminating namespace, then remove the finalizer."""
    cached = view.get(Namespace, key)
    if cached is None or not is_deleting(cached):
        return None
    live: Response = yield Get(Namespace.kind, key)  # it may have been recreated
    if not live.ok:
        return (
            requeue_after_error(live)
            if is_error_except_not_found(live)
            else Reconciled(note="the Namespace no longer exists")
        )
    namespace: Namespace = live.obj
    if not is_deleting(namespace) or not namespace.spec.finalizers:
        return None
    remaining: dict[str, tuple[Any, ...]] = {}
    for kind in dict.fromkeys((Pod.kind, *namespaced_kinds(view))):
        found = yield from delete_all_of_kind(kind, key)
        if isinstance(found, Response):
            return requeue_after_error(found)
        if found:
            remaining[kind] = found
        if Pod.kind in remaining:
            break
    waited = view.now - (namespace.metadata.deletion_timestamp or 0)
    estimate = estimate_deletion_seconds(remaining, waited)
    failure = OVERDUE_PODS_MESSAGE.format(key) if remaining and not estimate else ""
    # While waiting for pods the controller has counted nothing, so the conditions report no
    # remaining content.
    conditions = namespace_deletion_conditions(
        {} if Pod.kind in remaining else remaining, namespace.status.conditions, view.now, failure
    )
    if conditions != namespace.status.conditions:
        status = evolve(namespace.status, conditions=conditions)
        yield UpdateStatus(evolve(namespace, status=status), live.resource_version)
    if failure:
        return try_again("pods have outlasted their grace periods")
    if remaining:
        return Reconciled(estimate // 2 + 1, f"objects remain: {', '.join(remaining)}")
    finalizers = tuple(name for name in namespace.spec.finalizers if name != KUBERNETES_FINALIZER)
    response: Response = yield Finalize(
        key, finalizers, namespace.metadata.uid, namespace.spec.finalizers
    )
    if is_error_except_not_found(response):
        return requeue_after_error(response)
    return Reconciled(note="the Namespace is empty")


def estimate_deletion_seconds(left: Mapping[str, tuple[Any, ...]], waited: int = 0) -> int:
    """Estimate the seconds until the remaining objects are gone, or return 0 if pods are overdue.

    Models ``estimateGracefulTermination``. The grace periods are those of the pods' specs, and
    count from the deletion of the namespace, which was ``waited`` seconds ago.
    """
    pods = left.get(Pod.kind, ())
    graces = (each.spec.termination_grace_period_seconds for each in pods if not is_terminal(each))
    grace: int = max(graces, default=0)
    if max(waited, 0) < grace:
        return grace
    is_overdue = pods and not any(each.metadata.finalizers for each in pods)
    return 0 if is_overdue else FINALIZER_ESTIMATE_SECONDS


def namespace_deletion_conditions(
    left: Mapping[str, tuple[Any, ...]], had: tuple[Condition, ...], now: int, failure: str = ""
) -> tuple[Condition, ...]:
    """Return the namespace's conditions for the objects ``left``; ``had`` are the previous ones."""
    counts = ", ".join(f"{kind} has {len(objects)}" for kind, objects in left.items())
    finalizers = Counter(
        name for each in left.values() for obj in each for name in obj.metadata.finalizers
    )
    names = ", ".join(f"{name} in {count}" for name, count in finalizers.items())
    by_type = {
        type: Condition(type, "False", now, reason) for type, reason in OK_CONDITION_REASONS.items()
    }
    for type, reason, details in (
        ("NamespaceContentRemaining", "SomeResourcesRemain", counts),
        ("NamespaceFinalizersRemaining", "SomeFinalizersRemain", names),
    ):
        if details:
            by_type[type] = Condition(type, "True", now, reason, f"left: {details}")
    if failure:
        type = "NamespaceDeletionContentFailure"
        by_type[type] = Condition(type, "True", now, "ContentDeletionFailed", failure)
    by_type = {each.type: each for each in had} | by_type  # others' conditions keep their places
    since = {(each.type, each.status): each.last_transition_time for each in had}
    return tuple(
        evolve(each, last_transition_time=since.get((each.type, each.status), now))
        for each in by_type.values()
    )


def _keys_for_event(view: View, event: WatchEvent) -> tuple[str, ...]:
    return (event.key,) if event.kind == Namespace.kind and is_deleting(event.obj) else ()


NAMESPACE_CONTROLLER = Controller(
    name=ProcessName("namespace-controller"),
    watches=(Namespace.kind, CustomResourceDefinition.kind),
    reconcile=reconcile,
    keys=_keys_for_event,
    for_kinds=(Namespace.kind,),
    may_watch=OPTIONAL_NAMESPACED_KINDS,
)
