"""The scheduler changes only its own fields of a pod's status.

Source: Kubernetes documentation (Pod Priority and Preemption).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.scheduling import (
    is_scheduler,
)
from wavetank.invariants.kube.oracle.state import is_status_write
from wavetank.model.api.pod import Pod
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.interface import Action


@transition(
    "kube",
    source="schedule_one.go: handleSchedulingFailure, updatePod",
    sees=(ApiEvent,),
    of=(Pod.kind,),
)
def scheduler_writes_only_own_status_fields(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """The scheduler keeps the conditions of a pod that other components have set."""
    for seen in observed:
        if is_scheduler(seen.by) and is_status_write(seen):
            for old in seen.before.status.conditions:
                is_own = old.type in ("PodScheduled", "DisruptionTarget")
                if not is_own and old not in seen.obj.status.conditions:
                    yield f"{seen.sentence()}: it overwrites the condition {old.type}"
