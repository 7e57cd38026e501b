"""Pod status updates after a failed scheduling attempt: nominated node and PodScheduled.

Models ``updatePod`` of ``handleSchedulingFailure`` (pkg/scheduler/schedule_one.go). The update is
one asynchronous write (``SchedulerAsyncAPICalls``), made only if it changes something. No simulated
component reads ``PodScheduled=False``, so it is written only in served clusters, and with
``reports_failures``.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from wavetank.model.api.meta import Condition, condition, key_of
from wavetank.model.api.pod import Pod, PodStatus
from wavetank.model.apiserver.requests import Get, Response, UpdateStatus
from wavetank.model.client.effects import Ask, Recall, Reconciled, Reconciling, Spawn
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program
from wavetank.model.scheduler.memory import Memory
from wavetank.model.semantic_types import Uid

UNSCHEDULABLE, ERROR = "Unschedulable", "SchedulerError"

TRIES = 8
"""Maximum attempts at a pod status update that keeps conflicting."""


def report(view: View, pod: Pod, reason: str, message: str) -> Program[Ask, Any, None]:
    """Start an asynchronous write of the pod's current nomination and scheduling failure."""
    memory: Memory = yield Recall()
    key = key_of(pod)
    node = memory.nominated[key].node_name if key in memory.nominated else ""
    not_scheduled = (
        Condition("PodScheduled", "False", view.now, reason, message) if memory.tells else None
    )
    if not_scheduled or node != pod.status.nominated_node_name:
        yield Spawn(tell, (view, key, pod.metadata.uid, node, not_scheduled))


@program
def tell(view: View, key: str, uid: Uid, node: str, why: Condition | None) -> Reconciling:
    """Write the nomination and the condition, unless the pod has been bound or replaced.

    A SchedulerError condition is written regardless, to whichever pod has the name.
    """

    def told(pod: Pod) -> PodStatus:
        status = pod.status if why is None else saying(pod.status, why)
        if (pod.metadata.uid, pod.spec.node_name) == (uid, ""):
            return evolve(status, nominated_node_name=node)
        return status if why and why.reason == ERROR else pod.status

    response: Response = yield from with_status(key, told)
    return Reconciled(note=f"pod status update: {response.reason or 'OK'}")


def saying(status: PodStatus, said: Condition) -> PodStatus:
    """Return the status with the condition added or replaced, keeping its old transition time."""
    existing = condition(status.conditions, said.type)
    if existing is None:
        return evolve(status, conditions=(*status.conditions, said))
    said = evolve(said, last_transition_time=existing.last_transition_time)
    return evolve(status, conditions=tuple(said if e is existing else e for e in status.conditions))


def with_status(key: str, change: Callable[[Pod], PodStatus]) -> Program[Ask, Any, Response]:
    """Patch a pod's status by read-modify-write with retries, preserving concurrent changes."""
    for _ in range(TRIES):
        response: Response = yield Get(Pod.kind, key)
        if response.ok and change(response.obj) != response.obj.status:
            wanted = evolve(response.obj, status=change(response.obj))
            response = yield UpdateStatus(wanted, response.resource_version)
        if response.code != 409:
            break
    return response
