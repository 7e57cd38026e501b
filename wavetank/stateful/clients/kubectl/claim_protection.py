"""Runs the protection controller when a test deletes a claim or a volume.

A real cluster always runs it. A simulated one does without it until it makes a difference, because
each controller adds steps to every run.
"""

from __future__ import annotations

from typing import Any

from wavetank.model.api.meta import is_deleting
from wavetank.model.api.pod import Pod
from wavetank.model.api.volume_attachment import pod_claim_keys
from wavetank.model.cluster.handler_choice import PROTECTION_CONTROLLERS
from wavetank.model.controllers.persistent_volume import PV_CONTROLLER
from wavetank.model.controllers.volume_protection import PVC_PROTECTION_CONTROLLER
from wavetank.model.semantic_types import ProcessName
from wavetank.stateful.execution.budgets import with_extra_controller
from wavetank.stateful.execution.execution import Execution


def protect_claim_in_use(execution: Execution[Any], key: str) -> None:
    """Give the claim its protection finalizer, if a scheduled pod uses it."""
    plane = execution.plane
    name = PVC_PROTECTION_CONTROLLER.name
    if name in plane.config.disabled_controllers or plane.config.real_components:
        return
    if not any(pod.spec.node_name and key in pod_claim_keys(pod) for pod in plane.objects(Pod)):
        return
    if name not in plane.processes:
        run = execution.run
        granted = execution.with_raised_limit(name, lambda: with_extra_controller(run, name))
        execution.continue_in(granted)
    execution.advance_if_enabled(execution.time.schedule.turn_of(name))


def release_if_unused(execution: Execution[Any], kind: str) -> None:
    """Let the controller remove its finalizer, which a real ``kubectl delete`` waits for."""
    if kind not in PROTECTION_CONTROLLERS:
        return
    _take_turn(execution, PROTECTION_CONTROLLERS[kind])
    if any(map(is_deleting, execution.plane.stored_objects("PersistentVolume"))):
        _take_turn(execution, PV_CONTROLLER.name)  # a volume stays protected while it is Bound
        _take_turn(execution, PROTECTION_CONTROLLERS["PersistentVolume"])


def _take_turn(execution: Execution[Any], name: ProcessName) -> None:
    if name in execution.plane.processes:
        turn = execution.time.schedule.turn_of(name)
        if execution.model.why_not(execution.state, turn) is None:
            execution.advance_within_call(turn)
