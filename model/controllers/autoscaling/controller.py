"""The HorizontalPodAutoscaler's controller: looks every 15 seconds, and scales what it is told to.

Models ``reconcileAutoscaler`` (pkg/controller/podautoscaler/horizontal.go). Rules of this file: it
reads how far its target is scaled from the API, not from a cache, and writes that number alone. Of
several metrics the one that asks for most pods decides; where one cannot be read, it does not scale
down.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from attrs import frozen

from wavetank.model.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerStatus,
)
from wavetank.model.api.meta import Condition, condition
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import NotAQuantity, format_cpu, parse_quantity
from wavetank.model.api.rows import KINDS
from wavetank.model.api.selectors import LabelSelector, matches
from wavetank.model.apiserver.requests import Get, Response, Update
from wavetank.model.client.asks import Ask, Recall, Reconciled, Reconciling, Remember, try_again
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.controllers.autoscaling.behavior import History, changed, limited, remembered
from wavetank.model.controllers.autoscaling.metrics import (
    LOAD,
    declared,
    requests_of,
    usage_of,
)
from wavetank.model.controllers.autoscaling.replicas import (
    Measured,
    Proposal,
    for_average,
    for_object,
    for_object_per_pod,
    for_resource,
)
from wavetank.model.evolve import evolve
from wavetank.model.frozen_map import FrozenMap
from wavetank.model.program import Program, program
from wavetank.model.sorts import ProcessName, Uid

EVERY_SECONDS = 15
"""How often it looks."""

Memory = FrozenMap[Uid, History]
"""What is remembered of each autoscaler, by uid."""


@frozen
class Asked:
    """What a metric asks for: a ``proposal``, or ``error``, why there is no telling.

    ``status``: what was read, as the JSON of a MetricStatus, None with an error. ``reason``: of the
    condition that tells the error.
    """

    proposal: Proposal | None = None
    status: Any = None
    error: str = ""
    reason: str = ""


@program
def reconcile(view: View, key: str) -> Reconciling:
    """Look at the metrics of one autoscaler, and scale."""
    return (yield from _sync(view, key, as_of_1_20=False))


@program
def reconcile_1_20(view: View, key: str) -> Reconciling:
    """The same as of Kubernetes 1.20."""
    return (yield from _sync(view, key, as_of_1_20=True))


def _sync(view: View, key: str, *, as_of_1_20: bool) -> Program[Ask, Any, Reconciled]:
    hpa = view.get(HorizontalPodAutoscaler, key)
    if hpa is None:
        return Reconciled(note="it is gone")
    reference, namespace = hpa.spec.scale_target_ref, hpa.metadata.namespace
    found = Response(404, "NotFound", f"no kind {reference.kind}")
    if reference.kind in KINDS:
        found = yield Get(reference.kind, f"{namespace}/{reference.name}")
    replicas = getattr(getattr(found.obj, "spec", None), "replicas", None)
    if not found.ok or replicas is None:
        why = f"the HPA controller was unable to get the target's current scale: {found.message}"
        told = _told(hpa.status, view.now, AbleToScale=("False", "FailedGetScale", why))
        return (yield from _say(view, hpa, told))
    target = found.obj
    history = (yield from _history(hpa)) or History(((replicas, view.now),))
    now, current = view.now, replicas
    wanted, status, history = _decided(view, hpa, target, history, as_of_1_20)
    if wanted != current:
        spec = evolve(target.spec, replicas=wanted)
        scaled: Response = yield Update(evolve(target, spec=spec), found.resource_version)
        if not scaled.ok:
            why = f"the HPA controller was unable to update the target scale: {scaled.message}"
            status = _told(status, now, AbleToScale=("False", "FailedUpdateScale", why))
            yield from _say(view, hpa, evolve(status, desired_replicas=current))
            return try_again(why)
        history = changed(history, current, wanted, now)
        why = f"the HPA controller was able to update the target scale to {wanted}"
        status = _told(status, now, AbleToScale=("True", "SucceededRescale", why))
        status = evolve(status, last_scale_time=now)
    memory: Memory = yield Recall()
    yield Remember(memory.set(hpa.metadata.uid, history))
    return (yield from _say(view, hpa, status))


def _history(hpa: HorizontalPodAutoscaler) -> Program[Ask, Any, History | None]:
    memory: Memory = yield Recall()
    return memory.get(hpa.metadata.uid)


def _say(
    view: View, hpa: HorizontalPodAutoscaler, status: HorizontalPodAutoscalerStatus
) -> Program[Ask, Any, Reconciled]:
    """Write the status where it has changed."""
    if status != hpa.status:
        answer: Response = yield view.update_status(evolve(hpa, status=status))
        if not answer.ok and answer.code != 404:
            return try_again(f"{answer.reason}: {answer.message}")
    return Reconciled(EVERY_SECONDS, f"{status.desired_replicas} replicas wanted")


def _decided(
    view: View,
    hpa: HorizontalPodAutoscaler,
    target: Any,
    history: History,
    as_of_1_20: bool,
) -> tuple[int, HorizontalPodAutoscalerStatus, History]:
    """(how many pods there are to be, the status that says so, what is remembered)."""
    spec, now, current = hpa.spec, view.now, target.spec.replicas
    status = evolve(hpa.status, current_replicas=current, desired_replicas=current)
    able = ("True", "SucceededGetScale", "the HPA controller was able to get the target's scale")
    status = _told(status, now, AbleToScale=able)
    least, most = spec.min_replicas, spec.max_replicas
    if current == 0 and least != 0:
        why = "scaling is disabled since the replica count of the target is zero"
        off = ("False", "ScalingDisabled", why)
        return 0, _told(status, now, ScalingActive=off), history
    if current > most or current < least:
        wanted = max(least, min(most, current))
        return wanted, evolve(status, desired_replicas=wanted), history
    if not as_of_1_20 and _is_shared(view, hpa):
        why = "its pods are controlled by multiple HPAs"
        return (
            current,
            _told(status, now, ScalingActive=("False", "AmbiguousSelector", why)),
            history,
        )
    asked = [_ask(view, hpa, target, metric, as_of_1_20) for metric in spec.metrics]
    proposals = [each.proposal.replicas for each in asked if each.proposal is not None]
    failed = [each for each in asked if each.proposal is None]
    if not proposals or (failed and max(proposals) < current):
        first = failed[0] if failed else Asked(error="it has no metrics", reason="InvalidMetric")
        why = f"the HPA was unable to compute the replica count: {first.error}"
        return current, _told(status, now, ScalingActive=("False", first.reason, why)), history
    asks = max(proposals)
    wanted = limited(current, asks, least, most, history, spec.behavior, now)
    history = remembered(history, spec.behavior, now, asks)
    fine = "the HPA was able to successfully calculate a replica count"
    status = _told(status, now, ScalingActive=("True", "ValidMetricFound", fine))
    metrics = tuple(each.status for each in asked if each.status is not None)
    return wanted, evolve(status, desired_replicas=wanted, current_metrics=metrics), history


def _is_shared(view: View, hpa: HorizontalPodAutoscaler) -> bool:
    """Whether another one has the same target: since 1.26 neither goes by its metrics then."""
    there = view.list(HorizontalPodAutoscaler, hpa.metadata.namespace)
    its, targets = hpa.spec.scale_target_ref, (each.spec.scale_target_ref for each in there)
    return sum((each.kind, each.name) == (its.kind, its.name) for each in targets) > 1


def _told(
    status: HorizontalPodAutoscalerStatus, now: int, **conditions: tuple[str, str, str]
) -> HorizontalPodAutoscalerStatus:
    """The status with these conditions: (status, reason, message) by type."""
    told = status.conditions
    for type, (value, reason, message) in conditions.items():
        before = condition(told, type)
        same = before is not None and before.status == value
        since = before.last_transition_time if before is not None and same else now
        new = Condition(type, value, since, reason, message)
        if before is None:
            told = (*told, new)
        elif before != new:
            told = tuple(new if each is before else each for each in told)
    return evolve(status, conditions=told)


def _ask(
    view: View,
    hpa: HorizontalPodAutoscaler,
    target: Any,
    metric: Any,
    as_of_1_20: bool,
) -> Asked:
    """What one metric asks for."""
    type = metric.get("type", "") if isinstance(metric, Mapping) else ""
    source = metric.get(f"{type[:1].lower()}{type[1:]}") if type else None
    if not isinstance(source, Mapping):
        return Asked(error=f"unknown metric source type {type!r}", reason="InvalidMetricSourceType")
    reason = f"FailedGet{type}Metric"
    name = source.get("name") or (source.get("metric") or {}).get("name", "")
    selector: LabelSelector | None = getattr(target.spec, "selector", None)
    pods = [
        pod
        for pod in view.list(Pod, hpa.metadata.namespace)
        if matches(selector, pod.metadata.labels)
    ]
    goal = source.get("target") or {}
    current, usage = target.spec.replicas, usage_of(target, pods, name)
    resource = name if type.endswith("Resource") else ""
    measured = Measured(pods, current, usage, resource, view.now, as_of_1_20)
    proposal: Proposal | str
    if type in ("Object", "External"):
        of = hpa if type == "External" else _described(view, target, source)
        amount = None if of is None else declared(of, LOAD, name)
        proposal = _of_object(pods, current, amount, goal, name)
    elif goal.get("averageUtilization") is not None:
        requests = requests_of(pods, name)
        proposal = f"missing request for {name}"
        if requests is not None:
            proposal = for_resource(measured, requests, goal["averageUtilization"])
    else:
        average = _amount(goal.get("averageValue"))
        proposal = "neither an average utilization target nor an average value target was set"
        if average:
            proposal = for_average(measured, average)
    if isinstance(proposal, str):
        return Asked(error=f"failed to get {name}: {proposal}", reason=reason)
    return Asked(proposal, _status(type, source, proposal, goal))


def _described(view: View, target: Any, source: Mapping[str, Any]) -> Any:
    """The object that a metric is of, where it is the target itself; others are not looked at."""
    named = source.get("describedObject") or {}
    is_target = (named.get("kind"), named.get("name")) == (target.kind, target.metadata.name)
    return target if is_target else None


def _of_object(
    pods: list[Pod], current: int, amount: int | None, goal: Mapping[str, Any], name: str
) -> Proposal | str:
    if amount is None:
        return f"unable to get metric {name}: no metrics returned"
    whole, average = _amount(goal.get("value")), _amount(goal.get("averageValue"))
    if average:
        return for_object_per_pod(current, amount, average)
    if not whole:
        return "neither a value target nor an average value target was set"
    ready = sum(pod.status.phase == "Running" and pod.status.ready for pod in pods)
    return for_object(current, ready, amount, whole)


def _amount(quantity: Any) -> int | None:
    """A quantity in thousandths, None for none."""
    try:
        return None if quantity is None else parse_quantity(str(quantity), 1000)
    except NotAQuantity:
        return None


def _status(
    type: str, source: Mapping[str, Any], read: Proposal, goal: Mapping[str, Any]
) -> FrozenMap[str, Any]:
    """The JSON of a MetricStatus: what was read."""
    key = "value" if goal.get("value") is not None else "averageValue"
    current: dict[str, Any] = {key: format_cpu(read.usage)}
    if read.percent is not None:
        current["averageUtilization"] = read.percent
    kept = {name: said for name, said in source.items() if name != "target"}
    of = FrozenMap({**kept, "current": FrozenMap(current)})
    return FrozenMap({"type": type, f"{type[:1].lower()}{type[1:]}": of})


def _observe(memory: Memory, event: WatchEvent) -> Memory:
    """An autoscaler that is gone is forgotten."""
    if event.kind != HorizontalPodAutoscaler.kind:
        return memory
    gone = event.obj if event.type == "DELETED" else event.old
    if gone is None or (event.type != "DELETED" and gone.metadata.uid == event.obj.metadata.uid):
        return memory
    return memory.discard(gone.metadata.uid)


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    """Pods change all the time; it looks at them when it is time."""
    return (event.key,) if event.kind == HorizontalPodAutoscaler.kind else ()


AUTOSCALER = Controller(
    name=ProcessName("horizontal-pod-autoscaler"),
    watches=(HorizontalPodAutoscaler.kind, Pod.kind),
    reconcile=reconcile,
    keys=_keys,
    start=FrozenMap(),
    observe=_observe,
    for_kinds=(HorizontalPodAutoscaler.kind,),
)

AUTOSCALER_1_20 = evolve(AUTOSCALER, reconcile=reconcile_1_20)
"""As of Kubernetes 1.20."""
