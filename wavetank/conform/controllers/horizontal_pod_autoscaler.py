"""How many replicas an autoscaler of Kubernetes 1.20 asks for: by metrics, and by its rules.

The recorder called the functions of the controller one by one. Here a whole autoscaler decides, in
a world that leaves all other rules out of play: for ``pods`` and ``resource`` it may go anywhere at
once, for ``limits`` the load would have it go very far up, or down to nothing.
"""

from __future__ import annotations

from typing import Any

from wavetank.conform.controllers.recording import Recording
from wavetank.conform.controllers.world import NOW, work
from wavetank.model.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerSpec,
    ScaleTarget,
)
from wavetank.model.api.meta import KubeObject, ObjectMeta, condition, key_of
from wavetank.model.api.pod import (
    Container,
    Pod,
    PodSpec,
    PodStatus,
    ResourceRequirements,
    with_ready,
)
from wavetank.model.api.quantity import parse_quantity
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.wire import freeze
from wavetank.model.api.workloads import ReplicaSet, ReplicaSetSpec
from wavetank.model.apiserver.requests import Update, UpdateStatus
from wavetank.model.controllers.autoscaling.behavior import History
from wavetank.model.controllers.autoscaling.controller import AUTOSCALER_1_20
from wavetank.model.controllers.autoscaling.metrics import LOAD, USAGE
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.sorts import Uid

_LABELS = FrozenMap({"app": "web"})
_MOST = 1_000_000
_AT_ONCE = {
    "stabilizationWindowSeconds": 0,
    "policies": [{"type": "Pods", "value": _MOST, "periodSeconds": 1}],
}
_FREELY = {"scaleUp": _AT_ONCE, "scaleDown": _AT_ONCE}


def by_metric(given: Any) -> dict[str, Any]:
    """Replicas, and what was measured; or why there is no telling."""
    if given["function"] == "pods":
        name, kind, unit = "some", "pods", "m"
        goal = {"averageValue": f"{given['targetAverageValue']}m"}
        source: dict[str, Any] = {"metric": {"name": name}, "target": goal}
    else:
        name, kind, unit = "memory", "resource", ""
        goal = {"averageUtilization": given["targetUtilizationPercent"]}
        source = {"name": name, "target": goal}
    metric = {"type": kind.capitalize(), kind: source}
    pods = [_pod(each, f"{USAGE}{name}", unit) for each in given["pods"]]
    replicas, status = _scaled(given["currentReplicas"], metric, _FREELY, pods=pods)
    active = condition(status.conditions, "ScalingActive")
    if active is not None and active.status == "False":
        return {"error": active.message.rpartition(": ")[2]}
    read = status.current_metrics[0][kind]["current"]
    percent = read.get("averageUtilization")
    used = parse_quantity(read["averageValue"], 1000) if percent is None else percent
    return {"replicas": replicas, "utilization": used}


def _pod(each: Any, usage: str, unit: str) -> Pod:
    value = each["value"]
    notes = {} if value is None else {usage: f"{value}{unit}"}
    container = Container(
        resources=ResourceRequirements(FrozenMap({"memory": each["requestMilli"]}))
    )
    metadata = ObjectMeta(
        each["name"],
        uid=Uid(each["name"]),
        labels=_LABELS,
        annotations=FrozenMap(notes),
        deletion_timestamp=NOW if each["terminating"] else None,
    )
    status = with_ready(PodStatus(each["phase"], start_time=1), each["ready"], 1)
    return Pod(metadata, PodSpec((container,)), status)


def limits(given: Any) -> dict[str, Any]:
    """How far it goes when it would go as far up, and as far down, as it may."""
    current = given["currentReplicas"]
    events = tuple((each["change"], NOW - each["secondsAgo"]) for each in given["events"] or ())
    rules = {key: {**given[key], "stabilizationWindowSeconds": 0} for key in _FREELY}
    source = {"metric": {"name": "queue"}, "target": {"averageValue": "1"}}
    metric = {"type": "External", "external": source}
    up, _ = _scaled(current, metric, rules, load=_MOST, history=History(changes=events))
    removed = tuple((-count, at) for count, at in events)
    down, _ = _scaled(current, metric, rules, load=0, history=History(changes=removed))
    return {"scaleUpLimit": up, "scaleDownLimit": down}


def limits_in_use(given: Any, recorded: Any) -> dict[str, Any]:
    """A limit behind where one stands is no limit, and there are never fewer pods than none."""
    current = given["currentReplicas"]
    down = max(0, min(recorded["scaleDownLimit"], current))
    return {"scaleUpLimit": max(recorded["scaleUpLimit"], current), "scaleDownLimit": down}


def _scaled(
    current: int,
    metric: Any,
    behavior: Any,
    *,
    pods: list[Pod] | None = None,
    load: int | None = None,
    history: History | None = None,
) -> tuple[int, Any]:
    """(replicas that it asks for, the status that it writes)."""
    target = ReplicaSet(
        ObjectMeta("web", uid=Uid("target")), ReplicaSetSpec(current, LabelSelector(_LABELS))
    )
    spec = HorizontalPodAutoscalerSpec(
        ScaleTarget(target.kind, "web"), 0, 2 * _MOST, freeze([metric]), freeze(behavior)
    )
    notes = FrozenMap({} if load is None else {f"{LOAD}queue": str(load)})
    metadata = ObjectMeta("web", uid=Uid("scaler"), annotations=notes)
    scaler = HorizontalPodAutoscaler(metadata, spec)
    memory = FrozenMap({metadata.uid: history or History()})
    there: tuple[KubeObject, ...] = (scaler, target, *(pods or ()))
    asked = work(AUTOSCALER_1_20, there, key_of(scaler), memory=memory).asked
    sizes = [each.obj.spec.replicas for each in asked if isinstance(each, Update)]
    told = [each.obj.status for each in asked if isinstance(each, UpdateStatus)]
    return (sizes or [current])[-1], told[-1]


_ABOUT = frozenset({"function", "currentReplicas"})

AUTOSCALER_FUNCTIONS = (
    Recording("horizontal_pod_autoscaler", _ABOUT | {"pods"}, by_metric),
    Recording(
        "horizontal_pod_autoscaler limits", _ABOUT | {"scaleUp"}, limits, bounded=limits_in_use
    ),
)
