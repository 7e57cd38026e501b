"""The controllers that users have brought, and what each has done: the ghosts of their checks.

Rules of this file: nothing is known of a controller but its kinds and what it has written.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import attrs
from attrs import frozen

from wavetank.invariants.ghosts import ghost
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.client.controller import Controller
from wavetank.model.client.observed import ReconcileRan
from wavetank.model.client.process import Running
from wavetank.model.client.view import View
from wavetank.model.cluster.cast import component_of
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Moment, ObjectKey, ProcessName, Uid

_registered: dict[ProcessName, Controller] = {}


_periodic: set[ProcessName] = set()
_singletons: set[ProcessName] = set()

TIMER_INTERVAL_SECONDS = 60
"""Seconds; who changes a thing less often than that does so by a timer, and on purpose."""


def is_periodic(name: ProcessName) -> bool:
    """Whether it is meant to write whenever time has passed."""
    return name in _periodic


def is_singleton(kind: str) -> bool:
    """Whether a controller of this kind counts on there being one object of it at most."""
    return any(_registered[name].reconciles == kind for name in _singletons)


def track_controller(
    controller: Controller, *, periodic: bool = False, singleton: bool = False
) -> None:
    """From now on the stock checks are asked of this controller too."""
    (_periodic.add if periodic else _periodic.discard)(controller.name)
    (_singletons.add if singleton else _singletons.discard)(controller.name)
    _registered[controller.name] = controller


def registered_controllers() -> Mapping[ProcessName, Controller]:
    """The controllers that users have brought, by name."""
    return _registered


def controller_for_process(process: str) -> Controller | None:
    """The user's controller that runs as this process, None when it is none of theirs."""
    return _registered.get(component_of(ProcessName(process)))


@frozen
class CreatedObject:
    """An object that a user's controller has created.

    ``by``: the controller; ``kind``, ``key``: of the object. ``parent``: the key of the object of
    the controller's own kind that it was made for, "" when that is not known. ``is_changed``:
    somebody else has changed since what it asks for. ``made_for``: the spec of the parent as the
    controller saw it then, None where there is none. ``is_lost``: somebody else has deleted it.
    """

    by: ProcessName
    kind: str
    key: ObjectKey
    parent: str
    is_changed: bool = False
    made_for: Any = None
    is_lost: bool = False


CreatedObjects = FrozenMap[Uid, CreatedObject]


def _no_created_objects(plane: ControlPlane) -> CreatedObjects:
    return FrozenMap()


@ghost("kube", start=_no_created_objects, sees=(ApiEvent,))
def belongings(
    made: CreatedObjects, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> CreatedObjects:
    """What the users' controllers have ever created, by uid."""
    controller = controller_for_process(seen.by)
    if seen.verb == "created":
        if controller is None:
            return made
        running = find_requesting_program(before, seen)
        parent = "" if running is None else str(running.key)
        given = running.waiting.arguments if running and controller.reconciles else ()
        saw = (each.get(controller.reconciles, parent) for each in given if isinstance(each, View))
        spec = getattr(next(saw, None), "spec", None)
        return made.set(
            seen.uid, CreatedObject(controller.name, seen.kind, seen.key, parent, made_for=spec)
        )
    known = made.get(seen.uid)
    if known is None or known.is_changed or (controller and controller.name == known.by):
        return made
    if seen.by == KUBECTL and (seen.verb == "deleted" or is_deleting(seen.obj)):
        return made.set(seen.uid, evolve(known, is_lost=True))
    if seen.verb == "deleted" or desired_state_of(seen.before) == desired_state_of(seen.obj):
        return made
    return made.set(seen.uid, evolve(known, is_changed=True))


Finalizers = FrozenMap[str, ProcessName]


@ghost("kube", start=lambda plane: Finalizers(), sees=(ApiEvent,))
def finalizers(
    put_on: Finalizers, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> Finalizers:
    """Those that the users' controllers have put on objects, each with whose it is."""
    controller = controller_for_process(seen.by)
    if controller is None or seen.before is None:
        return put_on
    new = {*seen.obj.metadata.finalizers} - {*seen.before.metadata.finalizers}
    return put_on.update(dict.fromkeys(new, controller.name)) if new else put_on


def desired_state_of(obj: Any) -> tuple[Any, ...]:
    """What an object says beside its metadata and its status."""
    names = (field.name for field in attrs.fields(type(obj)))
    return tuple(getattr(obj, name) for name in names if name not in ("metadata", "status"))


def find_requesting_program(before: ControlPlane, seen: ApiEvent) -> Running | None:
    """The program that has asked for this write, None when it does not run any more."""
    process = before.processes.get(ProcessName(seen.by))
    asking = () if process is None else process.running.values()
    return next((each for each in asking if each.request == seen.request), None)


@frozen
class RecentActivity:
    """What a controller has done since the clocks moved last.

    ``at``: what they said. ``changes``: what it has changed, in words, in order. ``failed``: what
    it will try again at once, and why.
    """

    at: Moment
    changes: tuple[str, ...] = ()
    failed: tuple[str, ...] = ()


ActivityByController = FrozenMap[ProcessName, RecentActivity]


def _no_activity(plane: ControlPlane) -> ActivityByController:
    return FrozenMap()


@ghost("kube", start=_no_activity, sees=(ApiEvent, ReconcileRan))
def stir(
    stir: ActivityByController,
    before: ControlPlane,
    seen: ApiEvent | ReconcileRan,
    after: ControlPlane,
) -> ActivityByController:
    """What the users' controllers have done since the clocks moved last."""
    by = seen.by if isinstance(seen, ApiEvent) else seen.process
    controller = controller_for_process(by)
    if controller is None:
        return stir
    busy = stir.get(controller.name)
    if busy is None or busy.at != after.clock:
        busy = RecentActivity(after.clock)
    if isinstance(seen, ApiEvent):
        busy = evolve(
            busy,
            changes=(*busy.changes, f"{seen.kind} {seen.key} {seen.verb}")[-MAX_RECENT_ACTIONS:],
        )
    elif seen.requeue_after is not None and seen.requeue_after <= 0:
        why = f"{seen.key}: {seen.note}" if seen.note else str(seen.key)
        busy = evolve(busy, failed=(*busy.failed, why)[-MAX_RECENT_ACTIONS:])
    return stir.set(controller.name, busy)


MAX_RECENT_ACTIONS = 4
"""So many of the last deeds are told."""


@frozen
class WriteStreak:
    """One object that a controller has changed again and again.

    ``obj``: its kind and key. ``times``: in a row, while nothing else has changed that the
    controller looks at. ``at``: when for the last time.
    """

    obj: str
    times: int
    at: Moment


WriteStreaks = FrozenMap[ProcessName, WriteStreak]


def _no_write_streaks(plane: ControlPlane) -> WriteStreaks:
    return FrozenMap()


@ghost("kube", start=_no_write_streaks, sees=(ApiEvent,))
def changes_in_a_row(
    rows: WriteStreaks, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> WriteStreaks:
    """By controller of the users': what it has changed last, and how often in a row."""
    for name, controller in _registered.items():
        if component_of(ProcessName(seen.by)) == name:
            obj = f"{seen.kind} {key_of(seen.obj)}"
            last = rows.get(name)
            since = after.clock - (0 if is_periodic(name) else TIMER_INTERVAL_SECONDS)
            times = last.times if last is not None and last.obj == obj and last.at >= since else 0
            rows = rows.set(name, WriteStreak(obj, times + 1, after.clock))
        elif seen.kind in controller.kinds and name in rows:
            rows = rows.discard(name)
    return rows
