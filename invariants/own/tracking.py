"""Registry of user-supplied controllers, and ghost variables that track their writes.

Nothing is assumed about a controller except the kinds it declares and the writes it has made.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

import attrs
from attrs import frozen

from wavetank.invariants.ghosts import empty_map, ghost
from wavetank.invariants.invariant import Invariant, Kind
from wavetank.model.api.coordination import Lease
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.apiserver.requests import Request, request_target
from wavetank.model.client.controller import Controller
from wavetank.model.client.election_state import LEADER_LEASE_NAMESPACE
from wavetank.model.client.observed import Asked, ReconcileRan
from wavetank.model.client.process import RunningProgram
from wavetank.model.client.view import View
from wavetank.model.cluster.cluster import KUBECTL, ControlPlane
from wavetank.model.cluster.controller_registry import component_name_of
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.semantic_types import Moment, ObjectKey, ProcessName, Uid

_registered: dict[ProcessName, Controller] = {}


_periodic: set[ProcessName] = set()
_singletons: set[ProcessName] = set()

TIMER_INTERVAL_SECONDS = 60
"""Writes more than this many seconds apart are assumed to be intentional and timer-driven."""


def is_periodic(name: ProcessName) -> bool:
    """Return whether the controller is declared to write periodically."""
    return name in _periodic


def is_singleton(kind: str) -> bool:
    """Return whether a controller of this kind assumes that at most one such object exists."""
    return any(_registered[name].reconciles == kind for name in _singletons)


def track_controller(
    controller: Controller, *, periodic: bool = False, singleton: bool = False
) -> None:
    """Register a controller, so that the generic controller invariants are checked for it."""
    (_periodic.add if periodic else _periodic.discard)(controller.name)
    (_singletons.add if singleton else _singletons.discard)(controller.name)
    _registered[controller.name] = controller


def registered_controllers() -> Mapping[ProcessName, Controller]:
    """Return the user-supplied controllers by name."""
    return _registered


def controller_for_process(process: str) -> Controller | None:
    """Return the user-supplied controller that runs as this process, or None."""
    return _registered.get(component_name_of(ProcessName(process)))


def request_listener(listen: Callable[[str], None]) -> Invariant:
    """Return an invariant that always holds, and reports the kind of each controller's request."""

    def report(before: Any, action: Any, after: Any, observed: tuple[Asked, ...]) -> Iterator[str]:
        for call in observed:
            if controller_for_process(call.process) and isinstance(call.request, Request):
                listen(request_target(call.request)[0])
        yield from ()

    return Invariant("request_listener", "kube", Kind.TRANSITION, "", report, "", sees=(Asked,))


def controller_that_wrote(write: ApiEvent) -> Controller | None:
    """Return the user-supplied controller whose reconcile made a write, or None.

    Its leader election writes a Lease from the same process, which does not count.
    """
    controller = controller_for_process(write.writer)
    if controller is None or write.kind != Lease.kind:
        return controller
    return None if write.key == f"{LEADER_LEASE_NAMESPACE}/{controller.name}" else controller


@frozen
class CreatedObject:
    """An object that a user-supplied controller has created.

    - ``by``: the controller.
    - ``kind``, ``key``: the object's kind and key.
    - ``parent``: the key of the reconciled object that it was created for, or "" if unknown.
    - ``is_changed``: another writer has since changed its desired state.
    - ``made_for``: the parent's spec as the controller saw it at creation, or None.
    - ``is_lost``: a user has deleted it.
    - ``is_orphaned``: the garbage collector or a user has removed its last owner reference.
    """

    by: ProcessName
    kind: str
    key: ObjectKey
    parent: str
    is_changed: bool = False
    made_for: Any = None
    is_lost: bool = False
    is_orphaned: bool = False


CreatedObjects = FrozenMap[Uid, CreatedObject]
"""The value of the ghost variable ``belongings``: each created object, by UID."""


@ghost("kube", start=empty_map, sees=(ApiEvent,))
def belongings(
    made: CreatedObjects, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> CreatedObjects:
    """All objects that user-supplied controllers have ever created, by UID."""
    controller = controller_that_wrote(seen)
    if seen.verb == "created":
        if controller is None:
            return made
        program = find_requesting_program(before, seen)
        parent = "" if program is None else str(program.key)
        arguments = program.waiting.arguments if program and controller.reconciles else ()
        cached_parents = (
            each.get(controller.reconciles, parent) for each in arguments if isinstance(each, View)
        )
        spec = getattr(next(cached_parents, None), "spec", None)
        return made.set(
            seen.uid, CreatedObject(controller.name, seen.kind, seen.key, parent, made_for=spec)
        )
    record = made.get(seen.uid)
    if record is not None and seen.verb == "updated" and _changes_ownership(seen):
        is_orphaned = controller is None and not seen.obj.metadata.owner_references
        record = evolve(record, is_orphaned=is_orphaned)
        made = made.set(seen.uid, record)
    if record is None or record.is_changed or (controller and controller.name == record.by):
        return made
    if seen.writer == KUBECTL and (seen.verb == "deleted" or is_deleting(seen.obj)):
        return made.set(seen.uid, evolve(record, is_lost=True))
    if seen.verb == "deleted" or desired_state_of(seen.before) == desired_state_of(seen.obj):
        return made
    return made.set(seen.uid, evolve(record, is_changed=True))


def _changes_ownership(write: ApiEvent) -> bool:
    return bool(write.before.metadata.owner_references != write.obj.metadata.owner_references)


FinalizerOwners = FrozenMap[str, ProcessName]
"""The controller that added each finalizer, by the finalizer's name."""


@ghost("kube", start=lambda plane: FinalizerOwners(), sees=(ApiEvent,))
def finalizers(
    put_on: FinalizerOwners, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> FinalizerOwners:
    """The finalizers that user-supplied controllers have added, each with its controller."""
    controller = controller_that_wrote(seen)
    if controller is None or seen.before is None:
        return put_on
    added = {*seen.obj.metadata.finalizers} - {*seen.before.metadata.finalizers}
    return put_on.update(dict.fromkeys(added, controller.name)) if added else put_on


def desired_state_of(obj: Any) -> tuple[Any, ...]:
    """Return all fields of an object except its metadata and status."""
    names = (field.name for field in attrs.fields(type(obj)))
    return tuple(getattr(obj, name) for name in names if name not in ("metadata", "status"))


def find_requesting_program(before: ControlPlane, seen: ApiEvent) -> RunningProgram | None:
    """Return the program that requested this write, or None if it is no longer running."""
    process = before.processes.get(seen.writer)
    programs = () if process is None else process.running.values()
    return next((each for each in programs if each.request == seen.request), None)


@frozen
class RecentActivity:
    """A controller's activity since the clock last advanced.

    - ``at``: the clock's value.
    - ``changes``: descriptions of its latest writes, in order.
    - ``failed``: the keys that it will retry immediately, with the reasons.
    """

    at: Moment
    changes: tuple[str, ...] = ()
    failed: tuple[str, ...] = ()


ActivityByController = FrozenMap[ProcessName, RecentActivity]


@ghost("kube", start=empty_map, sees=(ApiEvent, ReconcileRan))
def stir(
    stir: ActivityByController,
    before: ControlPlane,
    seen: ApiEvent | ReconcileRan,
    after: ControlPlane,
) -> ActivityByController:
    """Each user-supplied controller's activity since the clock last advanced."""
    if isinstance(seen, ApiEvent):
        controller = controller_that_wrote(seen)
    else:
        controller = controller_for_process(seen.process)
    if controller is None:
        return stir
    activity = stir.get(controller.name)
    if activity is None or activity.at != after.clock:
        activity = RecentActivity(after.clock)
    if isinstance(seen, ApiEvent):
        activity = evolve(
            activity,
            changes=(*activity.changes, f"{seen.kind} {seen.key} {seen.verb}")[
                -MAX_RECENT_ACTIONS:
            ],
        )
    elif seen.requeue_after is not None and seen.requeue_after <= 0:
        failure = f"{seen.key}: {seen.note}" if seen.note else str(seen.key)
        activity = evolve(activity, failed=(*activity.failed, failure)[-MAX_RECENT_ACTIONS:])
    return stir.set(controller.name, activity)


MAX_RECENT_ACTIONS = 4
"""Number of recent writes and failures kept for reports."""


@frozen
class WriteStreak:
    """A run of consecutive writes by one controller to one object.

    - ``obj``: the object's kind and key.
    - ``times``: the number of writes, with no other change to the kinds that the controller
      watches.
    - ``at``: the time of the last write.
    """

    obj: str
    times: int
    at: Moment


WriteStreaks = FrozenMap[ProcessName, WriteStreak]


@ghost("kube", start=empty_map, sees=(ApiEvent,))
def changes_in_a_row(
    rows: WriteStreaks, before: ControlPlane, seen: ApiEvent, after: ControlPlane
) -> WriteStreaks:
    """For each user-supplied controller, the last object it wrote and how many times in a row."""
    for name, controller in _registered.items():
        if controller_that_wrote(seen) is controller:
            obj = f"{seen.kind} {key_of(seen.obj)}"
            streak = rows.get(name)
            # An earlier write than this is taken for a timer's, and starts a new streak.
            since = after.clock - (0 if is_periodic(name) else TIMER_INTERVAL_SECONDS)
            count = (
                streak.times
                if streak is not None and streak.obj == obj and streak.at >= since
                else 0
            )
            rows = rows.set(name, WriteStreak(obj, count + 1, after.clock))
        elif seen.kind in controller.kinds and name in rows:
            rows = rows.discard(name)
    return rows
