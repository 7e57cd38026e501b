"""The components that scenes test: each real program with its counterpart in the model."""

from __future__ import annotations

from attrs import frozen

from wavetank.model.client.controller import Controller
from wavetank.model.controllers.attach_detach import ATTACH_DETACH
from wavetank.model.controllers.autoscaling.controller import AUTOSCALER
from wavetank.model.controllers.persistent_volume import BINDER
from wavetank.model.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION
from wavetank.model.scheduler.scheduler import SCHEDULER_IN_FULL


@frozen
class Role:
    """The model's ``controller``, and the real ``program`` with its ``options``.

    ``late`` is the number of seconds by which the program's timers may fire late.
    """

    controller: Controller
    options: tuple[str, ...]
    program: str = "kube-controller-manager"
    late: float = 0.9


_SCHEDULER = Role(SCHEDULER_IN_FULL, ("--vmodule=schedule_one=10",), "kube-scheduler", 1.5)

QUEUES_ROLE = "queues"
"""The role of a scheduler whose queue lengths are compared too, using its metrics."""

ROLES = {
    "scheduler": _SCHEDULER,
    QUEUES_ROLE: _SCHEDULER,
    "autoscaler": Role(AUTOSCALER, ("--controllers=horizontalpodautoscaling",)),
    "binder": Role(
        BINDER, ("--controllers=persistentvolume-binder", "--pvclaimbinder-sync-period=2s")
    ),
    "attacher": Role(ATTACH_DETACH, ("--controllers=attachdetach",)),
    "claim protection": Role(CLAIM_PROTECTION, ("--controllers=pvc-protection",)),
    "volume protection": Role(VOLUME_PROTECTION, ("--controllers=pv-protection",)),
}
