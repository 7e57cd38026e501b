"""A pod that fits nowhere is told so: the condition ``PodScheduled=False``, for clients to read.

Models ``updatePod`` of ``handleSchedulingFailure`` (pkg/scheduler/schedule_one.go). Rules of this
file: it is written beside the cycles, only when it says something new, and wakes no scheduler.
Nobody inside a world reads it, so only served clusters have it.
"""

from __future__ import annotations

from wavetank.model.api.meta import Condition, condition
from wavetank.model.api.pod import Pod, PodStatus
from wavetank.model.client.asks import Recall, Reconciled, Reconciling, Spawn
from wavetank.model.client.controller import WatchEvent
from wavetank.model.client.view import View
from wavetank.model.evolve import evolve
from wavetank.model.program import program
from wavetank.model.scheduler import queue
from wavetank.model.scheduler.preempting import with_status
from wavetank.model.scheduler.scheduler import SCHEDULER, schedule
from wavetank.model.sorts import Uid

SCHEDULED = "PodScheduled"


@program
def schedule_and_tell(view: View, key: str) -> Reconciling:
    """A scheduling cycle, and what it has found if it has failed."""
    before = (yield Recall()).failed.get(key)
    done = yield from schedule(view, key)
    failed = (yield Recall()).failed.get(key)
    if done is not None and failed is not None and failed != before:
        yield Spawn(tell_why, (view, key, failed.uid, done.note))
    return done


@program
def tell_why(view: View, key: str, uid: Uid, message: str) -> Reconciling:
    """Write the condition, unless the pod has a node by now."""

    def told(pod: Pod) -> PodStatus:
        if pod.metadata.uid != uid or pod.spec.node_name:
            return pod.status
        was = condition(pod.status.conditions, SCHEDULED)
        since = (was and was.last_transition_time) or view.now
        others = (each for each in pod.status.conditions if each is not was)
        said = Condition(SCHEDULED, "False", since, "Unschedulable", message)
        return evolve(pod.status, conditions=(*others, said))

    yield from with_status(key, told)
    return Reconciled()


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    keys, was, now = queue.own_key(view, event), event.old, event.obj
    if keys and event.type == "MODIFIED":
        otherwise = evolve(now, status=evolve(now.status, conditions=was.status.conditions))
        return () if otherwise == was else keys
    return keys


SCHEDULER_IN_FULL = evolve(SCHEDULER, reconcile=schedule_and_tell, keys=_keys)
