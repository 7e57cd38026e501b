"""The stock checks: what must hold of any controller, whatever it is for.

Sources: Kubernetes documentation (Controllers), API conventions, controller-runtime's FAQ. A
controller is level-triggered: what it makes follows from what there is, and not from what has
happened. So a world at rest is held against two others that are tried from it: the controller
starts anew, and the controller starts anew where nothing is there that it has made.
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
from wavetank.invariants.own.on_hold import is_paused, references_deleted_object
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
from wavetank.model.api.kinds import store_key_of
from wavetank.model.api.meta import KubeObject, is_deleting, key_of
from wavetank.model.api.objects import encode_object
from wavetank.model.client.controller import Controller
from wavetank.model.client.observed import ReconcileRan
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.same import once
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action

MAX_CONSECUTIVE_WRITES = 8
"""Changes of one object, with nothing else changed in between, after which nobody believes that it
comes to an end."""

QUIET_ROUNDS = 6
"""Rounds, a minute, for which a controller must have been at rest."""

CLOCK_SHIFT_SECONDS = 40_000_001
"""Seconds. What a controller would write otherwise so much later is a time, and may be any."""

RETAINED_KINDS = ("Job", "PersistentVolumeClaim", "ReplicaSet", "ControllerRevision")
"""Kinds that are meant to stay as they were made: what has run, data, history."""

ADMISSION_POD_FIELDS = ("priority", "preemptionPolicy")


def _running_controllers(plane: ControlPlane) -> Iterator[Controller]:
    """The users' controllers that run in this world."""
    return (each for name, each in registered_controllers().items() if name in plane.processes)


# -- it converges -------------------------------------------------------------------------------


@eventually(
    "kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, lasting=QUIET_ROUNDS, ghosts=(stir,)
)
def a_controller_comes_to_rest(plane: ControlPlane, stir: ActivityByController) -> Iterator[str]:
    """Left alone, a controller stops changing things."""
    for controller in _running_controllers(plane):
        name = controller.name
        busy = stir.get(name)
        if busy is None or busy.at != plane.clock:
            continue
        if busy.changes and not is_periodic(name):
            yield f"{name} still changes things: {_format_with_counts(busy.changes)}"
        elif busy.failed and plane.processes[name].queue:
            yield f"{name} fails, and tries again for ever: {_format_with_counts(busy.failed)}"


def _format_with_counts(words: Iterable[str]) -> str:
    """What was done, each once, with how often."""
    times = Counter(words)
    return "; ".join(f"{said} ({n} times)" if n > 1 else said for said, n in times.items())


@transition("kube", source=CONTROLLER_FAQ_SOURCE, sees=(ApiEvent,), ghosts=(changes_in_a_row,))
def a_controller_does_not_wake_itself(
    before: ControlPlane,
    action: Action,
    after: ControlPlane,
    observed: tuple[ApiEvent, ...],
    rows: FrozenMap[ProcessName, WriteStreak],
) -> Iterator[str]:
    """A controller does not answer its own changes with further ones, for ever."""
    for name, again in rows.items():
        if again.times >= MAX_CONSECUTIVE_WRITES and any(seen.by == name for seen in observed):
            yield (
                f"{name} has changed {again.obj} {again.times} times in a row, and nothing "
                "else has changed that it looks at: write only what differs from what is there; "
                "if it is to write by the clock, say periodic=True"
            )


# -- it is level-triggered ----------------------------------------------------------------------


@once
def _cached_trial_restart(controller: Controller, plane: ControlPlane) -> TrialResult:
    return run_trial_restart(controller, plane)


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS)
def a_controller_misses_nothing(plane: ControlPlane) -> Iterator[str]:
    """A controller that is at rest would not find anything to do if it started again."""
    for controller in _running_controllers(plane):
        tried = _cached_trial_restart(controller, plane)
        if tried.changes and not run_trial_restart(controller, tried.plane).changes:
            yield (
                f"{controller.name} does nothing more, and would if it started again: "
                f"{_format_changes(tried.changes)}; nothing wakes it for that: return "
                "Reconciled(requeue_after=...) where something failed or is not there yet, and "
                "name the kinds that are to wake it in owns= or depends_on="
            )


@transition("kube", source=CONTROLLER_FAQ_SOURCE, sees=(ReconcileRan,))
def a_second_look_changes_nothing(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ReconcileRan, ...]
) -> Iterator[str]:
    """A reconcile is idempotent: looking at the same things again, it finds them done."""
    for seen in observed:
        controller = controller_for_process(seen.process)
        if controller is None or after.processes[seen.process].queue:
            continue
        tried = _cached_trial_restart(controller, after)
        again = run_trial_restart(controller, tried.plane, turns=1).changes
        if again:
            yield (
                f"each time that {controller.name} looks at the same things it changes something: "
                f"{_format_changes(again)}; {_idempotence_advice(controller, after, again)}"
            )


def _idempotence_advice(
    controller: Controller, plane: ControlPlane, changes: Iterable[ApiEvent]
) -> str:
    kind, said = controller.reconciles, "look first, and write only what differs"
    if not kind or len(plane.objects(kind)) < 2 or all(each.kind == kind for each in changes):
        return said
    return (
        f"{said}; if two {kind} objects fight over it, name it after its owner, or say "
        "singleton=True where there is only ever one"
    )


def _format_changes(changes: Iterable[ApiEvent]) -> str:
    return _format_with_counts(
        f"{each.kind} {each.key} {each.verb}{_first_changed_field(each)}" for each in changes
    )


def _first_changed_field(change: ApiEvent) -> str:
    """The first field that an update has changed, but for the metadata."""
    if change.verb != "updated":
        return ""
    was, now = ({**encode_object(each), "metadata": {}} for each in (change.before, change.obj))
    return next((f" ({clause})" for clause in describe_differences(was, now)), "")


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def what_a_controller_made_is_up_to_date(
    plane: ControlPlane, made: CreatedObjects
) -> Iterator[str]:
    """What a controller has made is as it would make it today."""
    for controller in _running_controllers(plane):
        today = _trial_from_scratch(controller, plane, made).plane
        for each, now in _existing_objects(controller, plane, made):
            wanted = today.object(each.kind, each.key)
            if each.is_changed or wanted is None or is_deleting(now) or each.kind in RETAINED_KINDS:
                continue
            if _comparable_content(wanted) == _comparable_content(now):
                continue
            # It may tell of what has come of the others meanwhile: the addresses of pods, say.
            wanted = _recreate_object(controller, plane, now) or wanted
            later = (
                _recreate_object(
                    controller, evolve(plane, clock=plane.clock + CLOCK_SHIFT_SECONDS), now
                )
                or wanted
            )
            for said in describe_differences(
                mask_differences(_comparable_content(wanted), _comparable_content(later)),
                _comparable_content(now),
            ):
                yield (
                    f"{each.kind} {each.key} is as {controller.name} made it once, and not as it "
                    f"would make it today: {said}"
                )


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def a_controller_finishes_what_it_began(plane: ControlPlane, made: CreatedObjects) -> Iterator[str]:
    """Nothing is left out for good because a controller was stopped between two writes."""
    ever = {(each.kind, each.key) for each in made.values()}
    for controller in _running_controllers(plane):
        if _cached_trial_restart(controller, plane).changes:
            continue  # it is still at work, or has missed something
        for seen in _trial_from_scratch(controller, plane, made).changes:
            if seen.verb != "created" or seen.obj.metadata.generate_name or seen.kind == "Job":
                continue
            if (seen.kind, seen.key) not in ever and plane.object(seen.kind, seen.key) is None:
                yield (
                    f"{seen.kind} {seen.key} is missing: {controller.name} makes it only where "
                    "nothing is there yet; look for each object by itself"
                )


def _comparable_content(obj: KubeObject) -> object:
    said = desired_state(encode_object(obj))
    if obj.kind == "Pod":
        said["spec"] = {k: v for k, v in said["spec"].items() if k not in ADMISSION_POD_FIELDS}
    return said


def _recreate_object(controller: Controller, plane: ControlPlane, obj: KubeObject) -> Any:
    """What it would make in its place if this one were lost, None for nothing."""
    return run_trial_restart(controller, plane, (store_key_of(obj),)).plane.object(
        obj.kind, key_of(obj)
    )


def _existing_objects(
    controller: Controller, plane: ControlPlane, made: CreatedObjects
) -> Iterator[tuple[CreatedObject, Any]]:
    """What the controller has made that is still there, each with the object as it is now."""
    for uid, each in made.items():
        obj = plane.object(each.kind, each.key) if each.by == controller.name else None
        if obj is not None and obj.metadata.uid == uid:
            yield each, obj


@once
def _trial_from_scratch(
    controller: Controller, plane: ControlPlane, made: CreatedObjects
) -> TrialResult:
    """What there would be if the controller began today: nothing is there that it has made."""
    mine = [obj for _, obj in _existing_objects(controller, plane, made)]
    gone, keys = {obj.metadata.uid for obj in mine}, {*map(store_key_of, mine)}
    objects = [kv.value for kv in plane.store.keys.values()]
    found = True
    while found:  # what they own goes with them
        found = False
        for obj in objects:
            uid = obj.metadata.uid
            if uid not in gone and any(o.uid in gone for o in obj.metadata.owner_references):
                gone.add(uid)
                keys.add(store_key_of(obj))
                found = True
    return run_trial_restart(controller, plane, tuple(sorted(keys)))


# -- what it owns, and what not -----------------------------------------------------------------


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def a_controller_leaves_nothing_behind(plane: ControlPlane, made: CreatedObjects) -> Iterator[str]:
    """What a controller has made goes with what it was made for."""
    for controller in _running_controllers(plane):
        kind = controller.reconciles
        for each, obj in _existing_objects(controller, plane, made):
            if not (kind and each.parent) or plane.object(kind, each.parent) is not None:
                continue
            if is_deleting(obj) or obj.metadata.owner_references:
                continue  # the garbage collector sees to what has owners
            if (
                _trial_from_scratch(controller, plane, made).plane.object(each.kind, each.key)
                is None
            ):
                yield (
                    f"{each.kind} {each.key} was made by {controller.name} for {kind} "
                    f"{each.parent}, which is gone, and nobody deletes it; give it "
                    "owner_references=(owner_of(...),), or delete it before you let the owner go "
                    "(a finalizer)"
                )


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def a_controller_removes_what_is_not_wanted(
    plane: ControlPlane, made: CreatedObjects
) -> Iterator[str]:
    """What only an earlier spec has asked for goes."""
    for controller in _running_controllers(plane):
        for each, obj in _existing_objects(controller, plane, made):
            parent = plane.object(controller.reconciles, each.parent) if each.made_for else None
            if parent is None or parent.spec == each.made_for or each.kind in RETAINED_KINDS:
                continue
            if is_paused(parent) or references_deleted_object(plane, parent.spec):
                continue
            if is_deleting(obj) or _recreate_object(controller, plane, obj) is not None:
                continue
            store = plane.store.put(store_key_of(parent), evolve(parent, spec=each.made_for))
            if _recreate_object(controller, evolve(plane, store=store), obj) is not None:
                yield (
                    f"{each.kind} {each.key} was made for an earlier spec of {parent.kind} "
                    f"{each.parent}; {controller.name} would not make it today, and leaves it there"
                )


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(finalizers,))
def a_controller_lets_go(plane: ControlPlane, put_on: FrozenMap[str, ProcessName]) -> Iterator[str]:
    """A controller takes its finalizer off an object of its kind that was deleted."""
    for controller in _running_controllers(plane):
        there = plane.objects(controller.reconciles) if put_on and controller.reconciles else ()
        for obj in filter(is_deleting, there):
            for name in obj.metadata.finalizers:
                if put_on.get(name) == controller.name and not is_paused(obj):
                    yield (
                        f"{obj.kind} {key_of(obj)} was deleted, and stays: {controller.name} does "
                        f"not take its finalizer {name} off"
                    )


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def a_controller_makes_nothing_twice(plane: ControlPlane, made: CreatedObjects) -> Iterator[str]:
    """Of what a controller names by ``generate_name`` there is no more than it would make today."""
    for controller in _running_controllers(plane):
        found = _group_generated_names(
            controller, plane, (each.key for each, _ in _existing_objects(controller, plane, made))
        )
        if all(len(keys) < 2 for keys in found.values()):
            continue
        today = _trial_from_scratch(controller, plane, made).plane
        there = {kv.value.metadata.uid for kv in plane.store.keys.values()}
        new = (
            key_of(kv.value)
            for kv in today.store.keys.values()
            if kv.value.metadata.uid not in there
        )
        wanted = _group_generated_names(controller, today, new)
        for what, keys in found.items():
            right = len(wanted.get(what, ()))
            if 0 < right < len(keys):
                yield (
                    f"there are {len(keys)} {what[0]} objects {', '.join(keys)} for one and the "
                    f"same, and {controller.name} would make {right}: its cache did not show yet "
                    "what it had just made; give it a name that follows from its owner's"
                )


GeneratedNameKey = tuple[str, str, str, str]
"""Kind, namespace, how the generated name begins, and the uid of the first owner."""


def _group_generated_names(
    controller: Controller, plane: ControlPlane, keys: Iterable[str]
) -> dict[GeneratedNameKey, list[str]]:
    """Those of these objects that have generated names, by what they have in common."""
    wanted, found = set(keys), dict[GeneratedNameKey, list[str]]()
    for kv in plane.store.keys.values():
        obj, meta = kv.value, kv.value.metadata
        if obj.kind in controller.kinds and meta.generate_name and key_of(obj) in wanted:
            owner = meta.owner_references[0].uid if meta.owner_references else ""
            what = (obj.kind, meta.namespace, meta.generate_name, owner)
            found.setdefault(what, []).append(key_of(obj))
    return found
