"""The components that scenes test: each real program with its counterpart in the model."""

from __future__ import annotations

from attrs import frozen

from wavetank.model.client.controller import Controller
from wavetank.model.client.flags import BINDER_PERIOD_FLAG
from wavetank.model.controllers.attach_detach import ATTACH_DETACH_CONTROLLER
from wavetank.model.controllers.autoscaling.controller import HPA_CONTROLLER
from wavetank.model.controllers.persistent_volume import PV_CONTROLLER
from wavetank.model.controllers.volume_protection import (
    PV_PROTECTION_CONTROLLER,
    PVC_PROTECTION_CONTROLLER,
)
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.scheduler.scheduler import FULL_STATUS_SCHEDULER


@frozen
class TestedComponent:
    """The model's ``controller``, and the real ``program`` with its ``options``.

    ``late`` is the number of seconds by which the program's timers may fire late.
    """

    controller: Controller
    options: tuple[str, ...]
    program: str = "kube-controller-manager"
    late: float = 0.9


_SCHEDULER_COMPONENT = TestedComponent(
    FULL_STATUS_SCHEDULER, ("--vmodule=schedule_one=10",), "kube-scheduler", 1.5
)

SCHEDULER_QUEUES_COMPONENT = "queues"
"""The role of a scheduler whose queue lengths are compared too, using its metrics."""

SCENE_FLAGS = FrozenMap({BINDER_PERIOD_FLAG: 2})
"""The flags with which both the real program and the model run."""

TESTED_COMPONENTS = {
    "scheduler": _SCHEDULER_COMPONENT,
    SCHEDULER_QUEUES_COMPONENT: _SCHEDULER_COMPONENT,
    "autoscaler": TestedComponent(HPA_CONTROLLER, ("--controllers=horizontalpodautoscaling",)),
    "binder": TestedComponent(
        PV_CONTROLLER,
        (
            "--controllers=persistentvolume-binder",
            f"--{BINDER_PERIOD_FLAG}={SCENE_FLAGS[BINDER_PERIOD_FLAG]}s",
        ),
    ),
    "attacher": TestedComponent(ATTACH_DETACH_CONTROLLER, ("--controllers=attachdetach",)),
    "claim protection": TestedComponent(
        PVC_PROTECTION_CONTROLLER, ("--controllers=pvc-protection",)
    ),
    "volume protection": TestedComponent(
        PV_PROTECTION_CONTROLLER, ("--controllers=pv-protection",)
    ),
}
