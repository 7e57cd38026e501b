"""Whether an outage of the control plane explains a failed check, and how it leads to the claim.

A workload that merely waits for the control plane is not to blame. One with a problem of its own,
such as a container that exits, is. An outage that has ended counts only if it took up most of the
time since the disturbance. After a missed deadline, it must account for a part of that time.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence
from itertools import accumulate

from attrs import evolve

from wavetank.model.api.pod import is_active
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.controller_registry import KUBELET_PREFIX, component_name_of
from wavetank.model.cluster.users import Scale
from wavetank.model.services.proxy import KUBE_PROXY_PREFIX
from wavetank.report.explanation.causes import (
    Cause,
    CauseKind,
    control_plane_causes,
    display_name,
    object_named,
    workload_of,
)
from wavetank.report.explanation.control_plane import (
    WORKLOAD_COMPONENTS,
    by_importance,
    dated,
    explain_stall,
    is_stalled,
)
from wavetank.report.explanation.history import History
from wavetank.report.explanation.lost_writes import explain_lost_write, explain_restore
from wavetank.report.explanation.topics import Question, Topic
from wavetank.report.explanation.webhooks import explain_blocked_write
from wavetank.report.explanation.workloads import desired_pods, is_pod_ready, pods_of_workload

ALL_COMPONENTS = (*WORKLOAD_COMPONENTS, "")

NODE_DETECTION_SECONDS = 60
"""For this long after the loss of a node, a healthy control plane does nothing about it either."""

LONG_OUTAGE_SECONDS = 30
"""An outage that has lasted this long, and has not ended, is the cause whenever it began."""

_AWAITING_REPAIR = (
    CauseKind.NODE_DOWN,
    CauseKind.NODE_UNREACHABLE,
    CauseKind.EVICTED,
    CauseKind.DELETED,
    CauseKind.PREEMPTED,
    CauseKind.SPOT_RECLAIMED,
    CauseKind.STALE_ROUTE,
    CauseKind.LATE_ROUTE,
)
"""The causes that have happened to a pod, and that a working control plane makes up for."""

_AWAITING_RECONCILIATION = (
    *_AWAITING_REPAIR,
    CauseKind.SCALED,
    CauseKind.ROLLOUT,
    CauseKind.STARTING,
    CauseKind.RECREATE,
    CauseKind.MAX_UNAVAILABLE,
    CauseKind.ORDERED_READY,
    CauseKind.COMPONENT_DOWN,
    CauseKind.SINGLE_REPLICA,
    CauseKind.COLOCATED,
    CauseKind.SAME_ZONE,
    CauseKind.ALL_ON_SPOT,
    CauseKind.NO_OTHER_NODE,
    CauseKind.NO_BUDGET,
    CauseKind.WEAK_BUDGET,
)
"""None of these is a reason for a workload to stay incomplete."""

_NODE_AGENTS = (KUBELET_PREFIX, KUBE_PROXY_PREFIX)

_CONTROLLERS = tuple(each for each in WORKLOAD_COMPONENTS if each != "kubelet")

_SHARED_KINDS = ("Lease", "Node", "EndpointSlice")
"""Every workload depends on the writes of these kinds."""


def with_outage(history: History, causes: Sequence[Cause], question: Question) -> Sequence[Cause]:
    """Return the causes of a failure, preceded or replaced by those in the control plane.

    ``causes`` are those found in workloads, if any.
    """
    plane = history.plane
    workloads = {each.workload for each in causes}
    waits = all(awaits_control_plane(plane, each) for each in causes)
    names = {each.rpartition("/")[2] for each in workloads} | question.names
    if waits and (chain := explain_lost_write(history)):
        return chain
    chain = []
    if plane.infrastructure is not None or plane.etcd is not None or plane.stalled:
        if causes:
            chain = _explain_delay(history, causes) if waits else []
        else:
            chain = explain_stall(history, components_named_by(plane, question))
        if not chain and causes and (stall := explain_stall(history, WORKLOAD_COMPONENTS)):
            aside = evolve(stall[0], text=f"meanwhile, {stall[0].text}", advice="")
            return (*causes, aside)
    if waits and not chain:
        chain = explain_restore(history, names) or explain_blocked_write(
            history, lambda kind, key: _concerns(plane, kind, key, workloads)
        )
    return (*chain, *_explain_consequence(causes)) if chain else causes


def components_named_by(plane: ControlPlane, question: Question) -> Sequence[str]:
    """Return the prefixes of the components that a check may depend on.

    Those that it names come first. No leadership depends on a kubelet.
    """
    if not question.is_about(Topic.LEASES, Topic.ETCD_LEADER):
        return ALL_COMPONENTS
    names = (each for each in plane.names if not each.startswith(_NODE_AGENTS))
    components = by_importance([*map(component_name_of, names)])
    return sorted(components, key=lambda each: each not in question.names)


def awaits_control_plane(plane: ControlPlane, cause: Cause) -> bool:
    """Return whether a working control plane would remove a cause."""
    if cause.kind is CauseKind.REJECTED:
        return "etcdserver:" in cause.message or "rpc error:" in cause.message
    if cause.kind is not CauseKind.SCALED:
        return cause.kind in _AWAITING_RECONCILIATION
    pods = [each for each in pods_of_workload(plane, cause.workload) if is_active(each)]
    desired = desired_pods(object_named(plane, cause.workload))
    if isinstance(cause.trigger, Scale) and cause.trigger.replicas != desired:
        return True  # etcd may have lost the write
    is_complete = len(pods) == desired
    return not (is_complete and all(is_pod_ready(plane, each) for each in pods))


def _concerns(plane: ControlPlane, kind: str, key: str, workloads: set[str]) -> bool:
    obj = plane.stored_object(kind, key)
    return kind in _SHARED_KINDS or (obj is not None and workload_of(plane, obj) in workloads)


def _explain_delay(history: History, causes: Sequence[Cause]) -> list[Cause]:
    """Return the outage that has kept the control plane from reacting to these causes."""
    triggers = [each.trigger for each in causes if each.trigger is not None]
    onset = history.last_step(lambda step: step.is_disturbance and step.action in triggers)
    if onset is None:
        onset = history.last_step(lambda step: step.is_disturbance) or 0
    periods = list(history.periods(onset))
    total = sum(seconds for _, seconds in periods)
    is_loss = any(each.kind in _AWAITING_REPAIR for each in causes)
    is_node_loss = any(each.kind is CauseKind.NODE_DOWN for each in causes)
    if (is_loss and not total) or (is_node_loss and total < NODE_DETECTION_SECONDS):
        return []
    stalls = [each for each in periods if is_stalled(each[0].plane, WORKLOAD_COMPONENTS)]
    stalled = sum(seconds for _, seconds in stalls)
    is_most = 2 * stalled >= total
    if is_stalled(history.plane, WORKLOAD_COMPONENTS):
        is_long = is_most or stalled >= LONG_OUTAGE_SECONDS
        return explain_stall(history, WORKLOAD_COMPONENTS) if is_long else []
    if not stalls or not is_most:
        return []
    if all(each.kind is not CauseKind.NODE_UNREACHABLE for each in causes):
        # A kubelet that is slow to reconnect may have nothing to do with this workload.
        stalls = [each for each in stalls if is_stalled(each[0].plane, _CONTROLLERS)] or stalls
    then = _middle_of(stalls)
    return dated(explain_stall(then, WORKLOAD_COMPONENTS), then, history)


def _middle_of(periods: Sequence[tuple[History, int]]) -> History:
    """Return the history before the period that has the middle one of all their seconds."""
    ends = list(accumulate(seconds for _, seconds in periods))
    return periods[bisect_right(ends, ends[-1] // 2)][0]


def _explain_consequence(causes: Sequence[Cause]) -> list[Cause]:
    """Return what the outage holds up: the repair of a loss, or else a workload's changes."""
    for each in causes:
        if each.kind in _AWAITING_REPAIR:
            text = f"this holds up the recovery: {each.text}"
            return control_plane_causes(CauseKind.HELD_UP, text, "", each.trigger)
    for name in (each.workload for each in causes if each.workload):
        text = f"this holds up the reconciliation of {display_name(name)}"
        return control_plane_causes(CauseKind.HELD_UP, text, "")
    return []


def explain_latest_stall(
    history: History, since: int = 0, prefixes: Sequence[str] = ALL_COMPONENTS
) -> list[Cause]:
    """Return the latest outage of these components, unless it had ended before ``since``."""
    earlier = [then for then, _ in history.periods() if then.plane.clock >= since]
    for then in (history, *reversed(earlier)):
        if is_stalled(then.plane, prefixes):
            return dated(explain_stall(then, prefixes), then, history)
    return []
