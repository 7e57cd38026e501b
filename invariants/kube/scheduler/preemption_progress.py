"""The scheduler changes only its own fields of a pod's status.

Source: Kubernetes documentation (Pod Priority and Preemption).
"""

from __future__ import annotations

from collections.abc import Iterator

from wavetank.invariants.invariant import transition
from wavetank.invariants.kube.oracle.scheduling import (
    is_scheduler,
)
from wavetank.model.api.pod import Pod
from wavetank.model.apiserver.requests import Patch, UpdateStatus
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.world import Action


@transition(
    "kube",
    source="schedule_one.go: handleSchedulingFailure, updatePod",
    sees=(ApiEvent,),
    of=(Pod.kind,),
)
def scheduler_writes_only_own_status_fields(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """The scheduler keeps other conditions, and neither nominates nor rejects a bound pod."""
    for seen in observed:
        is_patch = isinstance(seen.request, Patch) and seen.request.subresource == "status"
        if not (is_patch or isinstance(seen.request, UpdateStatus)) or not is_scheduler(seen.by):
            continue
        was, now = seen.before.status, seen.obj.status
        written = {each.type: each for each in now.conditions}
        for old in was.conditions:
            new = written.get(old.type)
            if new is None or (new != old and old.type not in ("PodScheduled", "DisruptionTarget")):
                yield f"{seen.sentence()}: it overwrites the condition {old.type}"
            elif is_patch:  # upstream's has no precondition, so it may rest on an older version
                continue
            elif new.status == old.status and new.last_transition_time != old.last_transition_time:
                yield f"{seen.sentence()}: it resets the lastTransitionTime of {old.type}"
        if not seen.before.spec.node_name or is_patch:
            continue
        if now.nominated_node_name not in ("", was.nominated_node_name):
            yield f"{seen.sentence()}: the pod is bound, but gets a nominatedNodeName"
        if any(
            each.reason == "Unschedulable" for each in set(now.conditions) - set(was.conditions)
        ):
            yield f"{seen.sentence()}: the pod is bound, but is marked Unschedulable"
