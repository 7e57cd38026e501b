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
from wavetank.model.api.carried import text_of, within
from wavetank.model.api.meta import Condition
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import NotAQuantity, format_cpu, parse_quantity
from wavetank.model.api.rows import KINDS
from wavetank.model.api.selectors import LabelSelector
from wavetank.model.api.wire import Rest
from wavetank.model.apiserver.requests import Get, Response, Update
from wavetank.model.client.asks import Ask, Recall, Reconciled, Reconciling, Remember, try_again
from wavetank.model.client.controller import Controller, WatchEvent
from wavetank.model.client.view import View
from wavetank.model.controllers.autoscaling.behavior import History, limited, remembered, stabilized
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

SOURCES = ("Resource", "ContainerResource", "Pods", "Object", "External")
ABLE, ACTIVE, LIMITED = "AbleToScale", "ScalingActive", "ScalingLimited"

Said = dict[str, tuple[str, str, str]]
"""Conditions: status, reason and message by type."""

Memory = FrozenMap[Uid, History]
"""What is remembered of each autoscaler, by uid."""


@frozen
class Asked:
    """What a metric asks for: a ``proposal``, or ``error``, why there is no telling.

    ``status``: what was read, as the JSON of a MetricStatus, empty with an error. ``reason``: of
    the condition that tells the error.
    """

    proposal: Proposal | None = None
    status: Any = FrozenMap({"type": ""})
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
    known: Memory = yield Recall()  # it may be deleted, and forgotten, during the read
    found = Response(404, "NotFound", f"no kind {reference.kind}")
    if reference.kind in KINDS:
        found = yield Get(reference.kind, f"{namespace}/{reference.name}")
    current, now = getattr(getattr(found.obj, "spec", None), "replicas", None), view.now
    if current is None:
        why = f"the HPA controller was unable to get the target's current scale: {found.message}"
        return (yield from _say(view, hpa, hpa.status, {ABLE: ("False", "FailedGetScale", why)}))
    target = found.obj
    history = known.get(hpa.metadata.uid, History(((current, now),)))
    wanted, said, metrics, history = _decided(view, hpa, target, history, as_of_1_20)
    status = evolve(hpa.status, current_replicas=current, current_metrics=metrics)
    if wanted == current:
        status = evolve(status, desired_replicas=wanted)
    elif wanted is not None:
        spec = evolve(target.spec, replicas=wanted)
        scaled: Response = yield Update(evolve(target, spec=spec), found.resource_version)
        if scaled.code == 409:
            return try_again(scaled.message)
        why = f"the HPA controller was unable to update the target scale: {scaled.message}"
        said[ABLE] = "False", "FailedUpdateScale", why
        if scaled.ok:
            why = f"the HPA controller was able to update the target scale to {wanted}"
            said[ABLE] = "True", "SucceededRescale", why
            history = evolve(history, changes=(*history.changes, (wanted - current, now)))
            status = evolve(status, desired_replicas=wanted, last_scale_time=now)
    memory: Memory = yield Recall()
    yield Remember(memory.set(hpa.metadata.uid, history))
    return (yield from _say(view, hpa, status, said))


def _say(
    view: View, hpa: HorizontalPodAutoscaler, status: HorizontalPodAutoscalerStatus, said: Said
) -> Program[Ask, Any, Reconciled]:
    """Write the status with these conditions where it has changed. If that fails, next time."""
    told = {each.type: each for each in status.conditions}
    for type, (value, reason, message) in said.items():
        stays = type in told and told[type].status == value
        since = told[type].last_transition_time if stays else view.now
        told[type] = Condition(type, value, since, reason, message)
    status = evolve(status, conditions=tuple(told.values()))
    if status != hpa.status:
        yield view.update_status(evolve(hpa, status=status))
    return Reconciled(EVERY_SECONDS, f"{status.desired_replicas} replicas wanted")


def _decided(
    view: View, hpa: HorizontalPodAutoscaler, target: Any, history: History, as_of_1_20: bool
) -> tuple[int | None, Said, tuple[Any, ...], History]:
    """How many pods there are to be, None where there is no telling; conditions; what was read of
    each metric; what is remembered."""
    spec, now, current = hpa.spec, view.now, target.spec.replicas
    why = "the HPA controller was able to get the target's scale"
    said: Said = {ABLE: ("True", "SucceededGetScale", why)}
    least, most = spec.min_replicas, spec.max_replicas
    if current == 0 and least != 0:
        why = "scaling is disabled since the replica count of the target is zero"
        return 0, said | {ACTIVE: ("False", "ScalingDisabled", why)}, (), history
    if not least <= current <= most:
        return max(least, min(most, current)), said, (), history
    selector: LabelSelector | None = getattr(target.spec, "selector", None)
    pods = view.cache(Pod).selected(hpa.metadata.namespace, selector)
    if pods and not as_of_1_20 and _is_shared(view, hpa):
        why = "its pods are controlled by multiple HPAs"
        return None, said | {ACTIVE: ("False", "AmbiguousSelector", why)}, (), history
    measured = Measured(pods, current, {}, "", now, as_of_1_20)
    asked = [_ask(hpa, target, metric, measured) for metric in spec.metrics or (None,)]
    metrics = tuple(each.status for each in asked)
    proposals = [each.proposal.replicas for each in asked if each.proposal is not None]
    for each in asked:
        if each.proposal is None and all(count < current for count in proposals):
            why = f"the HPA was unable to compute the replica count: {each.error}"
            return None, said | {ACTIVE: ("False", each.reason, why)}, metrics, history
    asks = max(proposals)
    steady = stabilized(current, asks, history, spec.behavior, now)
    wanted, limit = limited(current, steady, least, most, history, spec.behavior, now)
    is_up = spec.behavior is not None and asks > current
    held = "ScaleUpStabilized" if is_up else "ScaleDownStabilized"
    why = f"{asks} replicas are recommended, {steady} with the recent recommendations"
    said = {
        ABLE: ("True", "ReadyForNewScale" if steady == asks else held, why),
        ACTIVE: ("True", "ValidMetricFound", "the HPA was able to calculate a replica count"),
        LIMITED: (str(wanted != steady), limit, f"its bounds and policies allow {wanted} replicas"),
    }
    return wanted, said, metrics, remembered(history, spec.behavior, now, asks)


def _is_shared(view: View, hpa: HorizontalPodAutoscaler) -> bool:
    """Whether another one has the same target: since 1.26 neither goes by its metrics then."""
    there = view.list(HorizontalPodAutoscaler, hpa.metadata.namespace)
    its = hpa.spec.scale_target_ref
    targets = [(e.spec.scale_target_ref.kind, e.spec.scale_target_ref.name) for e in there]
    return targets.count((its.kind, its.name)) > 1


def _ask(hpa: HorizontalPodAutoscaler, target: Any, metric: Any, measured: Measured) -> Asked:
    """What one metric asks for."""
    type = metric.get("type", "") if isinstance(metric, Mapping) else ""
    source = metric.get(f"{type[:1].lower()}{type[1:]}") if type in SOURCES else None
    if not isinstance(source, FrozenMap):
        return Asked(error=f"unknown metric source type {type!r}", reason="InvalidMetricSourceType")
    reason = f"FailedGet{type}Metric"
    resource, goal = text_of(source, "name"), within(source, "target")
    name, pods = resource or text_of(within(source, "metric"), "name"), measured.pods
    measured = evolve(measured, usage=usage_of(target, pods, name), resource=resource)
    proposal: Proposal | str
    if type in ("Object", "External"):
        of = hpa if type == "External" else _described(target, source)
        amount = None if of is None else declared(of, LOAD, name)
        proposal = _of_object(measured, target, amount, goal)
    elif goal.get("averageUtilization") is not None:
        requests = requests_of(pods, name, text_of(source, "container"))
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


def _described(target: Any, source: Rest) -> Any:
    """The object that a metric is of, where it is the target itself; others are not looked at."""
    named = within(source, "describedObject")
    is_target = (named.get("kind"), named.get("name")) == (target.kind, target.metadata.name)
    return target if is_target else None


def _of_object(of: Measured, target: Any, amount: int | None, goal: Rest) -> Proposal | str:
    if amount is None:
        return "no metrics returned"
    whole, average = _amount(goal.get("value")), _amount(goal.get("averageValue"))
    if average:
        return for_object_per_pod(of, target.status.replicas or of.current, amount, average)
    if not whole:
        return "neither a value target nor an average value target was set"
    return for_object(of, amount, whole)


def _amount(quantity: Any) -> int | None:
    """A quantity in thousandths, None for none."""
    try:
        return parse_quantity(str(quantity), 1000)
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
    return memory.discard(event.obj.metadata.uid) if event.type == "DELETED" else memory


def _keys(view: View, event: WatchEvent) -> tuple[str, ...]:
    """A new one is looked at at once; whatever changes then, when it is time."""
    return (
        (event.key,) if (event.kind, event.type) == (HorizontalPodAutoscaler.kind, "ADDED") else ()
    )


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
