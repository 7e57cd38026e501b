"""A pod whose attempt has failed is told where room is made for it, and why it has no node.

Models ``updatePod`` of ``handleSchedulingFailure`` (pkg/scheduler/schedule_one.go). Rules of this
file: it is one write beside the cycles (``SchedulerAsyncAPICalls``), made only when it says
something new. Nobody inside a world reads ``PodScheduled=False``, so only served clusters have it.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from wavetank.model.api.meta import Condition, condition, key_of
from wavetank.model.api.pod import Pod, PodStatus
from wavetank.model.apiserver.requests import Get, Response, UpdateStatus
from wavetank.model.client.asks import Ask, Recall, Reconciled, Reconciling, Spawn
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import Program, program
from wavetank.model.scheduler.memory import Memory
from wavetank.model.sorts import Uid

UNSCHEDULABLE, ERROR = "Unschedulable", "SchedulerError"

TRIES = 8
"""How often a change of a pod's status is tried when others are faster."""


def report(view: View, pod: Pod, reason: str, message: str) -> Program[Ask, Any, None]:
    """Have the pod's status say what is remembered of it now."""
    memory: Memory = yield Recall()
    key = key_of(pod)
    node = memory.nominated[key].node_name if key in memory.nominated else ""
    why = Condition("PodScheduled", "False", view.now, reason, message) if memory.tells else None
    if why or node != pod.status.nominated_node_name:
        yield Spawn(tell, (view, key, pod.metadata.uid, node, why))


@program
def tell(view: View, key: str, uid: Uid, node: str, why: Condition | None) -> Reconciling:
    """Write it, unless the pod has a node by now; an error goes to whoever bears the name."""

    def told(pod: Pod) -> PodStatus:
        status = pod.status if why is None else saying(pod.status, why)
        if (pod.metadata.uid, pod.spec.node_name) == (uid, ""):
            return evolve(status, nominated_node_name=node)
        return status if why and why.reason == ERROR else pod.status

    answer: Response = yield from with_status(key, told)
    return Reconciled(note=f"its status is told: {answer.reason or 'done'}")


def saying(status: PodStatus, said: Condition) -> PodStatus:
    """The status with this condition in the place of that of its type, whose time stays."""
    was = condition(status.conditions, said.type)
    if was is None:
        return evolve(status, conditions=(*status.conditions, said))
    said = evolve(said, last_transition_time=was.last_transition_time)
    return evolve(status, conditions=tuple(said if e is was else e for e in status.conditions))


def with_status(key: str, change: Callable[[Pod], PodStatus]) -> Program[Ask, Any, Response]:
    """A patch of a pod's status: what others write at the same time stays."""
    for _ in range(TRIES):
        answer: Response = yield Get(Pod.kind, key)
        if answer.ok and change(answer.obj) != answer.obj.status:
            wanted = evolve(answer.obj, status=change(answer.obj))
            answer = yield UpdateStatus(wanted, answer.resource_version)
        if answer.code != 409:
            break
    return answer
