"""Generic invariants for a controller's deletions: only objects that it owns and has read."""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.own.sources import CONTROLLER_FAQ_SOURCE, PRECONDITIONS_SOURCE
from wavetank.invariants.own.tracking import (
    CreatedObjects,
    belongings,
    controller_for_process,
    find_requesting_program,
)
from wavetank.invariants.own.trial_restart import run_trial_restart
from wavetank.model.api.kinds import owner_reference_kind, store_key_of
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.apiserver.requests import Delete, Response
from wavetank.model.client.process import RunningProgram
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.evolve import evolve
from wavetank.model.interface import Action

FOREIGN_FINALIZER = "example.org/of-somebody-else"


@transition("kube", source=CONTROLLER_FAQ_SOURCE, sees=(ApiEvent,), ghosts=(belongings,))
def controller_deletes_only_owned_objects(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    made: CreatedObjects,
) -> Iterator[str]:
    """A controller deletes only objects that it has created or owns."""
    for seen in observed:
        controller = controller_for_process(seen.by)
        if controller is None or not _is_first_deletion(seen):
            continue
        kind, known = controller.reconciles, made.get(seen.uid)
        owners = seen.before.metadata.owner_references
        is_owned = any(owner_reference_kind(each) == kind for each in owners) or seen.kind == kind
        if not is_owned and (known is None or known.by != controller.name):
            yield (
                f"{controller.name} deletes {seen.kind} {seen.key}, which it did not create and "
                "does not own; check an object's ownerReferences before deleting it"
            )


@transition("kube", source=PRECONDITIONS_SOURCE, sees=(ApiEvent,))
def controller_never_deletes_recreated_object(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A controller deletes the object that it read, not a newer object with the same name."""
    for seen in observed:
        if controller_for_process(seen.by) is None or not _is_first_deletion(seen):
            continue
        running = find_requesting_program(before, seen)
        if running is None or not isinstance(seen.request, Delete) or seen.request.uid is not None:
            continue
        known = _observed_uids(running, seen.kind, seen.key)
        if known and seen.uid not in known:
            yield (
                f"{seen.by} deletes {seen.kind} {seen.key} by name: it read the object with UID "
                f"{known[0]}, but deleted the recreated one with UID {seen.uid}; use "
                "view.delete(obj), which sets a UID precondition"
            )


@transition("kube", source=CONTROLLER_FAQ_SOURCE, sees=(ApiEvent,))
def controller_preserves_foreign_finalizers(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """A controller that removes its finalizer preserves the finalizers of other controllers."""
    for seen in observed:
        controller, was = controller_for_process(seen.by), seen.before
        if controller is None or was is None or not (held := was.metadata.finalizers):
            continue
        if seen.verb == "deleted" or seen.obj.metadata.finalizers != held:
            shared = evolve(
                was, metadata=evolve(was.metadata, finalizers=(FOREIGN_FINALIZER, *held))
            )
            plane = evolve(before, store=before.store.put(store_key_of(was), shared))
            left = run_trial_restart(controller, plane).plane.stored_object(seen.kind, seen.key)
            if left is None or FOREIGN_FINALIZER not in left.metadata.finalizers:
                yield (
                    f"{seen.by} would also remove another controller's finalizer (tested with "
                    f"{FOREIGN_FINALIZER}) from {seen.kind} {seen.key}; remove only your own "
                    "finalizer"
                )


def _observed_uids(running: RunningProgram, kind: str, key: str) -> tuple[str, ...]:
    """Return the UIDs that a program has seen for this key, in its cache or in API responses."""
    views = [each for each in running.waiting.arguments if isinstance(each, View)]
    cached = [view.get(kind, key) for view in views if kind in view.kinds]
    responses = [each.obj for each in running.waiting.answers if isinstance(each, Response)]
    return tuple(
        obj.metadata.uid
        for obj in (*cached, *responses)
        if obj is not None and obj.kind == kind and key_of(obj) == key
    )


def _is_first_deletion(seen: ApiEvent) -> bool:
    """Return whether the event is the first request to delete the object."""
    if seen.before is None or is_deleting(seen.before):
        return False
    return seen.verb == "deleted" or is_deleting(seen.obj)
