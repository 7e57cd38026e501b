"""Generic invariant for controllers that trust their own status over the actual state.

A converged state is compared with a trial restart in which the status is cleared. A status may
record facts that can no longer be observed, so only a few fields are compared.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from wavetank.invariants.invariant import eventually
from wavetank.invariants.kube.oracle.convergence import BASE_ROUNDS
from wavetank.invariants.own.sources import CONTROLLER_FAQ_SOURCE
from wavetank.invariants.own.tracking import CreatedObjects, belongings, registered_controllers
from wavetank.invariants.own.trial_restart import run_trial_restart
from wavetank.model.api.custom import CustomResource
from wavetank.model.api.kinds import store_key_of
from wavetank.model.api.meta import is_deleting, key_of
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.evolve import evolve

CURRENT_STATE_FIELDS = re.compile(
    "observedGeneration|replicas|(ready|available|updated)(Replicas)?"
)
"""Status fields that, by the API conventions, describe the current state."""

RUN_ONCE_KINDS = ("Job", "Pod")
"""Kinds that need not be recreated after deletion."""


@eventually("kube", source=CONTROLLER_FAQ_SOURCE, within=BASE_ROUNDS, ghosts=(belongings,))
def a_status_does_not_stand_for_a_look(plane: ControlPlane, made: CreatedObjects) -> Iterator[str]:
    """A controller keeps the status current, and recreates deleted objects whatever the status
    says.
    """
    for name, controller in registered_controllers().items():
        runs = controller.reconciles and name in plane.processes
        for obj in plane.objects(controller.reconciles) if runs else ():
            if not isinstance(obj, CustomResource) or not obj.status or is_deleting(obj):
                continue
            key, store = key_of(obj), plane.store.put(store_key_of(obj), obj.with_status({}))
            trial = run_trial_restart(controller, evolve(plane, store=store))
            last = {(each.kind, each.key): each for each in made.values() if each.parent == key}
            for at, each in last.items():
                is_missing = (
                    each.is_lost and each.kind not in RUN_ONCE_KINDS and not plane.object(*at)
                )
                if is_missing and trial.plane.object(*at):
                    yield (
                        f"{each.kind} {each.key} was deleted, and {name} does not make it again, "
                        f"for the status of {obj.kind} {key} says that all is done"
                    )
            fresh = trial.plane.object(obj.kind, key)
            if fresh is None or any(each.kind != obj.kind for each in trial.changes):
                continue
            for field in filter(CURRENT_STATE_FIELDS.fullmatch, obj.status):
                if fresh.status.get(field) not in (None, obj.status[field]):
                    yield (
                        f"status.{field} of {obj.kind} {key} is {obj.status[field]!r}, and {name} "
                        f"would write {fresh.status[field]!r} today"
                    )
