"""Generic controller invariants: convergence, idempotence, level triggering and cleanup.

Sources: Kubernetes documentation (Controllers), API conventions, controller-runtime's FAQ. A
controller is level-triggered: its output depends on the current state, not on past events. A
converged state is therefore compared with trials that start from it. The controller restarts with
everything in place, after everything that it created has been removed, or with its status cleared.
A status may record facts that can no longer be observed, so only a few of its fields are compared.

A controller may do nothing while it is paused, or while an object that it references is gone.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any

from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.convergence import BASE_ROUNDS
from wavetank.invariants.kube.oracle.object_diff import (
    describe_differences,
    desired_state,
    mask_differences,
)
from wavetank.invariants.own.exemptions import (
    CURRENT_STATE_FIELDS,
    RETAINED_KINDS,
    RUN_ONCE_KINDS,
    is_paused,
    references_deleted_object,
)
from wavetank.invariants.own.sources import CONTROLLER_FAQ_SOURCE
from wavetank.invariants.own.tracking import (
    ActivityByController,
    CreatedObject,
    CreatedObjects,
    WriteStreak,
    belongings,
    changes_in_a_row,
    controller_for_process,
    finalizers,
    is_periodic,
    registered_controllers,
    stir,
)
from wavetank.invariants.own.trial_restart import TrialResult, run_trial_restart
from wavetank.model.api.custom_resources import CustomResource
from wavetank.model.api.kinds import store_key_of
from wavetank.model.api.meta import KubeObject, is_deleting, key_of
from wavetank.model.api.object_codec import encode_object
from wavetank.model.client.controller import Controller
from wavetank.model.client.observed import ReconcileRan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.identity_cache import memoize_last_call
from wavetank.model.interface import Action
from wavetank.model.semantic_types import ProcessName

MAX_CONSECUTIVE_WRITES = 8
"""Number of consecutive writes to one object, with no other change, that counts as a hot loop."""

QUIET_ROUNDS = 6
"""Rounds (one minute) for which a controller must make no changes."""

CLOCK_SHIFT_SECONDS = 40_000_001
"""Clock shift in seconds. A field that differs after it is time-dependent and is not compared."""

ADMISSION_POD_FIELDS = ("priority", "preemptionPolicy")


def _running_controllers(plane: ControlPlane) -> Iterator[Controller]:
    """Return the user-supplied controllers that run in this cluster."""
    return (each for name, each in registered_controllers().items() if name in plane.processes)


# -- convergence --------------------------------------------------------------------------------


@eventually(
    "kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, lasting=QUIET_ROUNDS, ghosts=(stir,)
)
def controller_eventually_stops_writing(
    plane: ControlPlane, stir: ActivityByController
) -> Iterator[str]:
    """Without external changes, a controller eventually stops writing and retrying."""
    for controller in _running_controllers(plane):
        name = controller.name
        busy = stir.get(name)
        if busy is None or busy.at != plane.clock:
            continue
        if busy.changes and not is_periodic(name):
            yield (
                f"{name} keeps writing, although nothing else changes: "
                f"{_format_with_counts(busy.changes)}"
            )
        elif busy.failed and plane.processes[name].queue:
            yield f"{name} keeps failing and retrying: {_format_with_counts(busy.failed)}"


def _format_with_counts(words: Iterable[str]) -> str:
    """Join the distinct messages, each with its number of occurrences."""
    times = Counter(words)
    return "; ".join(f"{message} ({n} times)" if n > 1 else message for message, n in times.items())


@transition("kube", source=CONTROLLER_FAQ_SOURCE, sees=(ApiEvent,), ghosts=(changes_in_a_row,))
def controller_does_not_loop_on_own_writes(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    rows: FrozenMap[ProcessName, WriteStreak],
) -> Iterator[str]:
    """A controller does not respond to its own writes with further writes in an endless loop."""
    for name, again in rows.items():
        if again.times >= MAX_CONSECUTIVE_WRITES and any(seen.by == name for seen in observed):
            yield (
                f"{name} is in a reconcile loop: it changed {again.obj} {again.times} times in a "
                "row, although nothing else that it watches changed; write only when the desired "
                "state differs from the current state, or set periodic=True if it is meant to "
                "write on a timer"
            )


# -- level triggering ---------------------------------------------------------------------------


@memoize_last_call
def _cached_trial_restart(controller: Controller, plane: ControlPlane) -> TrialResult:
    return run_trial_restart(controller, plane)


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS)
def controller_has_no_missed_work_when_idle(plane: ControlPlane) -> Iterator[str]:
    """An idle controller would find nothing to do if it were restarted."""
    for controller in _running_controllers(plane):
        trial = _cached_trial_restart(controller, plane)
        if trial.changes and not run_trial_restart(controller, trial.plane).changes:
            yield (
                f"{controller.name} is idle but has unfinished work; after a restart it would "
                f"make these changes: {_format_changes(trial.changes)}; no event triggers that "
                "reconcile, so return Reconciled(requeue_after=...) when a request fails or an "
                "object does not exist yet, and list the kinds to watch in owns= or depends_on="
            )


@transition("kube", source=CONTROLLER_FAQ_SOURCE, sees=(ReconcileRan,))
def controller_reconcile_is_idempotent(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ReconcileRan, ...]
) -> Iterator[str]:
    """Reconciliation is idempotent: reconciling the same state again makes no changes."""
    for seen in observed:
        controller = controller_for_process(seen.process)
        if controller is None or after.processes[seen.process].queue:
            continue
        trial = _cached_trial_restart(controller, after)
        second = run_trial_restart(controller, trial.plane, turns=1)
        again = second.changes
        if again and trial.changes and trial.plane.processes[controller.name].later:
            # It asked for a requeue, so the second reconcile may be the next phase of its work.
            again = run_trial_restart(controller, second.plane, turns=1).changes
        if again:
            yield (
                f"{controller.name} is not idempotent; every reconcile of the same state makes "
                f"changes: {_format_changes(again)}; "
                f"{_idempotence_advice(controller, after, again)}"
            )


def _idempotence_advice(
    controller: Controller, plane: ControlPlane, changes: Iterable[ApiEvent]
) -> str:
    kind, advice = (
        controller.reconciles,
        "read the current state first, and write only if it differs",
    )
    if (
        not kind
        or len(plane.stored_objects(kind)) < 2
        or all(each.kind == kind for each in changes)
    ):
        return advice
    return (
        f"{advice}; if two {kind} objects compete for the same object, derive its name from its "
        f"owner, or set singleton=True if only one {kind} ever exists"
    )


def _format_changes(changes: Iterable[ApiEvent]) -> str:
    return _format_with_counts(
        f"{each.kind} {each.key} {each.verb}{_first_changed_field(each)}" for each in changes
    )


def _first_changed_field(change: ApiEvent) -> str:
    """Format the first field outside the metadata that an update changed."""
    if change.verb != "updated":
        return ""
    was, now = ({**encode_object(each), "metadata": {}} for each in (change.before, change.obj))
    return next((f" ({clause})" for clause in describe_differences(was, now)), "")


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def controller_keeps_children_up_to_date(
    plane: ControlPlane, made: CreatedObjects
) -> Iterator[str]:
    """The objects that a controller has created match what it would create from the current
    state.
    """
    for controller in _running_controllers(plane):
        fresh = _trial_from_scratch(controller, plane, made).plane
        for each, now in _existing_objects(controller, plane, made):
            wanted = fresh.stored_object(each.kind, each.key)
            if each.is_changed or wanted is None or is_deleting(now) or each.kind in RETAINED_KINDS:
                continue
            if _comparable_content(wanted) == _comparable_content(now):
                continue
            # The object may depend on the current state of the others, such as pod addresses.
            wanted = _recreate_object(controller, plane, now) or wanted
            later = (
                _recreate_object(
                    controller, evolve(plane, clock=plane.clock + CLOCK_SHIFT_SECONDS), now
                )
                or wanted
            )
            for difference in describe_differences(
                mask_differences(_comparable_content(wanted), _comparable_content(later)),
                _comparable_content(now),
            ):
                yield (
                    f"{each.kind} {each.key} is out of date; it differs from what "
                    f"{controller.name} would create now: {difference}"
                )


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def controller_completes_interrupted_reconcile(
    plane: ControlPlane, made: CreatedObjects
) -> Iterator[str]:
    """No object stays missing because the controller was stopped between two writes."""
    ever = {(each.kind, each.key) for each in made.values()}
    for controller in _running_controllers(plane):
        if _cached_trial_restart(controller, plane).changes:
            continue  # still working, or has missed an event
        for seen in _trial_from_scratch(controller, plane, made).changes:
            if seen.verb != "created" or seen.obj.metadata.generate_name or seen.kind == "Job":
                continue
            if (seen.kind, seen.key) not in ever and plane.stored_object(
                seen.kind, seen.key
            ) is None:
                yield (
                    f"{seen.kind} {seen.key} is missing: {controller.name} creates it only when "
                    "none of its other objects exist yet; check for each object separately"
                )


def _comparable_content(obj: KubeObject) -> object:
    content = desired_state(encode_object(obj))
    if obj.kind == "Pod":
        content["spec"] = {
            k: v for k, v in content["spec"].items() if k not in ADMISSION_POD_FIELDS
        }
    return content


def _recreate_object(controller: Controller, plane: ControlPlane, obj: KubeObject) -> Any:
    """Return the object that the controller would create if this one were deleted, or None."""
    return run_trial_restart(controller, plane, (store_key_of(obj),)).plane.stored_object(
        obj.kind, key_of(obj)
    )


def _existing_objects(
    controller: Controller, plane: ControlPlane, made: CreatedObjects
) -> Iterator[tuple[CreatedObject, Any]]:
    """Yield (record, current object) for each of the controller's objects that still exists."""
    for uid, each in made.items():
        obj = plane.stored_object(each.kind, each.key) if each.by == controller.name else None
        if obj is not None and obj.metadata.uid == uid:
            yield each, obj


@memoize_last_call
def _trial_from_scratch(
    controller: Controller, plane: ControlPlane, made: CreatedObjects
) -> TrialResult:
    """Run a trial restart after removing everything that the controller has created."""
    mine = [obj for _, obj in _existing_objects(controller, plane, made)]
    gone, keys = {obj.metadata.uid for obj in mine}, {*map(store_key_of, mine)}
    objects = [kv.value for kv in plane.store.keys.values()]
    found = True
    while found:  # remove their dependents too
        found = False
        for obj in objects:
            uid = obj.metadata.uid
            if uid not in gone and any(o.uid in gone for o in obj.metadata.owner_references):
                gone.add(uid)
                keys.add(store_key_of(obj))
                found = True
    return run_trial_restart(controller, plane, tuple(sorted(keys)))


# -- ownership and cleanup ----------------------------------------------------------------------


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def controller_children_are_deleted_with_parent(
    plane: ControlPlane, made: CreatedObjects
) -> Iterator[str]:
    """The objects that a controller has created are deleted after their parent object is
    deleted.
    """
    for controller in _running_controllers(plane):
        kind = controller.reconciles
        for each, obj in _existing_objects(controller, plane, made):
            if not (kind and each.parent) or plane.stored_object(kind, each.parent) is not None:
                continue
            if is_deleting(obj) or obj.metadata.owner_references:
                continue  # the garbage collector deletes objects with owners
            if (
                _trial_from_scratch(controller, plane, made).plane.stored_object(
                    each.kind, each.key
                )
                is None
            ):
                yield (
                    f"{each.kind} {each.key} has leaked: {controller.name} created it for {kind} "
                    f"{each.parent}, which has been deleted; give it "
                    "owner_references=(owner_of(...),), or use a finalizer to delete it before "
                    "its owner is removed"
                )


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def controller_deletes_obsolete_children(
    plane: ControlPlane, made: CreatedObjects
) -> Iterator[str]:
    """A controller deletes objects that only an earlier version of the spec required."""
    for controller in _running_controllers(plane):
        for each, obj in _existing_objects(controller, plane, made):
            parent = (
                plane.stored_object(controller.reconciles, each.parent) if each.made_for else None
            )
            if parent is None or parent.spec == each.made_for or each.kind in RETAINED_KINDS:
                continue
            if is_paused(parent) or references_deleted_object(plane, parent.spec):
                continue
            if is_deleting(obj) or _recreate_object(controller, plane, obj) is not None:
                continue
            store = plane.store.put(store_key_of(parent), evolve(parent, spec=each.made_for))
            if _recreate_object(controller, evolve(plane, store=store), obj) is not None:
                yield (
                    f"{each.kind} {each.key} was created for an earlier spec of {parent.kind} "
                    f"{each.parent} and is no longer needed, but {controller.name} does not "
                    "delete it"
                )


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(finalizers,))
def controller_eventually_removes_its_finalizer(
    plane: ControlPlane, put_on: FrozenMap[str, ProcessName]
) -> Iterator[str]:
    """A controller eventually removes its finalizer from a deleted object of its kind."""
    for controller in _running_controllers(plane):
        objects = (
            plane.stored_objects(controller.reconciles) if put_on and controller.reconciles else ()
        )
        for obj in filter(is_deleting, objects):
            for name in obj.metadata.finalizers:
                if put_on.get(name) == controller.name and not is_paused(obj):
                    yield (
                        f"{obj.kind} {key_of(obj)} is stuck terminating: {controller.name} does "
                        f"not remove its finalizer {name}"
                    )


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def controller_generate_name_creates_no_duplicates(
    plane: ControlPlane, made: CreatedObjects
) -> Iterator[str]:
    """A controller creates no duplicate objects with ``generate_name``.

    The expected number is what it would create from the current state.
    """
    for controller in _running_controllers(plane):
        found = _group_generated_names(
            controller, plane, (each.key for each, _ in _existing_objects(controller, plane, made))
        )
        if all(len(keys) < 2 for keys in found.values()):
            continue
        fresh = _trial_from_scratch(controller, plane, made).plane
        existing_uids = {kv.value.metadata.uid for kv in plane.store.keys.values()}
        new = (
            key_of(kv.value)
            for kv in fresh.store.keys.values()
            if kv.value.metadata.uid not in existing_uids
        )
        wanted = _group_generated_names(controller, fresh, new)
        for group, keys in found.items():
            needed = len(wanted.get(group, ()))
            if 0 < needed < len(keys):
                yield (
                    f"{controller.name} created {len(keys)} {group[0]} objects "
                    f"({', '.join(keys)}) where it needs {needed}, because its cache did not yet "
                    "show the object that it had just created; derive the name from the owner's "
                    "name instead of using generate_name"
                )


GeneratedNameKey = tuple[str, str, str, str]
"""Kind, namespace, ``generate_name`` prefix, and the UID of the first owner."""


def _group_generated_names(
    controller: Controller, plane: ControlPlane, keys: Iterable[str]
) -> dict[GeneratedNameKey, list[str]]:
    """Group the given keys of objects with generated names by :data:`GeneratedNameKey`."""
    wanted, found = set(keys), dict[GeneratedNameKey, list[str]]()
    for kv in plane.store.keys.values():
        obj, meta = kv.value, kv.value.metadata
        if obj.kind in controller.kinds and meta.generate_name and key_of(obj) in wanted:
            owner = meta.owner_references[0].uid if meta.owner_references else ""
            group = (obj.kind, meta.namespace, meta.generate_name, owner)
            found.setdefault(group, []).append(key_of(obj))
    return found


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def controller_recreates_deleted_children(
    plane: ControlPlane, made: CreatedObjects
) -> Iterator[str]:
    """A controller keeps the status current, and recreates deleted objects whatever the status
    says.
    """
    for name, controller in registered_controllers().items():
        runs = controller.reconciles and name in plane.processes
        for obj in plane.stored_objects(controller.reconciles) if runs else ():
            if not isinstance(obj, CustomResource) or not obj.status or is_deleting(obj):
                continue
            key, store = key_of(obj), plane.store.put(store_key_of(obj), obj.with_status({}))
            trial = run_trial_restart(controller, evolve(plane, store=store))
            last = {(each.kind, each.key): each for each in made.values() if each.parent == key}
            for at, each in last.items():
                is_missing = (
                    each.is_lost
                    and each.kind not in RUN_ONCE_KINDS
                    and not plane.stored_object(*at)
                )
                if is_missing and trial.plane.stored_object(*at):
                    yield (
                        f"{each.kind} {each.key} was deleted, but {name} does not recreate it, "
                        f"because the status of {obj.kind} {key} says that the work is done"
                    )
            fresh = trial.plane.stored_object(obj.kind, key)
            if fresh is None or any(each.kind != obj.kind for each in trial.changes):
                continue
            for field in filter(CURRENT_STATE_FIELDS.fullmatch, obj.status):
                if fresh.status.get(field) not in (None, obj.status[field]):
                    yield (
                        f"status.{field} of {obj.kind} {key} is stale: it is "
                        f"{obj.status[field]!r}, but {name} would now write "
                        f"{fresh.status[field]!r}"
                    )
