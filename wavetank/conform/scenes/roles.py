"""Who can play a scene: a real program, and what stands for it in the model."""

from __future__ import annotations

from attrs import frozen

from wavetank.model.client.controller import Controller
from wavetank.model.controllers.attach_detach import ATTACH_DETACH
from wavetank.model.controllers.autoscaling.controller import AUTOSCALER
from wavetank.model.controllers.binding import BINDER
from wavetank.model.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION
from wavetank.model.scheduler.scheduler import SCHEDULER_IN_FULL


@frozen
class Role:
    """The model's ``controller``; the real ``program`` with its ``options``.

    ``late``: seconds by which its timers may end later than they are set.
    """

    controller: Controller
    options: tuple[str, ...]
    program: str = "kube-controller-manager"
    late: float = 0.9


_SCHEDULER = Role(SCHEDULER_IN_FULL, ("--vmodule=schedule_one=10",), "kube-scheduler", 1.5)

COUNTED = "queues"
"""A scheduler of which it is also compared how many pods each queue has, by its metrics."""

ROLES = {
    "scheduler": _SCHEDULER,
    COUNTED: _SCHEDULER,
    "autoscaler": Role(AUTOSCALER, ("--controllers=horizontalpodautoscaling",)),
    "binder": Role(
        BINDER, ("--controllers=persistentvolume-binder", "--pvclaimbinder-sync-period=2s")
    ),
    "attacher": Role(ATTACH_DETACH, ("--controllers=attachdetach",)),
    "claim protection": Role(CLAIM_PROTECTION, ("--controllers=pvc-protection",)),
    "volume protection": Role(VOLUME_PROTECTION, ("--controllers=pv-protection",)),
}
