"""Validation of status updates from clients, beyond the rules in the kind table.

Models the ``Validate...StatusUpdate`` functions of pkg/apis/*/validation. The status is validated
as JSON data. That is too slow for writes by the model's own controllers, which invariants check
instead.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from wavetank.model.api.causes import DUPLICATE, FORBIDDEN, INVALID, REQUIRED, Cause
from wavetank.model.api.codec import encode
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.label_validation import among, key_is_good, named, needed, not_negative
from wavetank.model.api.name_formats import not_a_subdomain, not_an_address
from wavetank.model.api.struct_validation import struct_is_good

Causes = Iterator[Cause]
Status = Mapping[str, Any]


def status_refused(old: Any, new: Any, *, of_jobs: bool) -> Causes:
    """Validate a status update. ``of_jobs`` also enables the rules for a Job's progress."""
    rule = _counted if new.kind == "Job" and not of_jobs else _RULES.get(new.kind)
    if rule is not None:
        yield from rule(encode(old.status), encode(new.status), new)


def _counted(old: Status, new: Status, obj: Any) -> Causes:
    for key, value in new.items():
        if type(value) is int:
            yield from not_negative(value, f"status.{key}")
    yield from _grow(old, new, "collisionCount")


def _grow(old: Status, new: Status, *keys: str) -> Causes:
    for key in keys:
        if key in old and new.get(key, 0) < old[key]:
            yield Cause(f"status.{key}", INVALID, f"cannot be less than it was, {old[key]}")


def _at_most(status: Status, whole: str, *parts: str) -> Causes:
    for part in parts:
        if status.get(part, 0) > status.get(whole, 0):
            yield Cause(f"status.{part}", INVALID, f"cannot be greater than status.{whole}")


def _observed(old: Status, new: Status, obj: Any) -> Causes:
    yield from not_negative(new.get("observedGeneration"), "status.observedGeneration")
    yield from not_negative(new.get("terminatingReplicas"), "status.terminatingReplicas")


def _distinct_conditions(old: Status, new: Status, obj: Any) -> Causes:
    types = [each.get("type", "") for each in new.get("conditions", ())]
    for number, name in enumerate(types):
        yield from needed(name, at := f"status.conditions[{number}].type")
        if name in types[:number]:
            yield Cause(at, DUPLICATE, f"{name!r} is given twice")


def _standard_conditions(old: Status, new: Status, obj: Any) -> Causes:
    """Validate a list of ``metav1.Condition`` (``ValidateConditions``)."""
    yield from _distinct_conditions(old, new, obj)
    for number, each in enumerate(new.get("conditions", ())):
        at = f"status.conditions[{number}]"
        yield from key_is_good(each.get("type", ""), f"{at}.type")
        yield from among(each.get("status", ""), ("False", "True", "Unknown"), f"{at}.status")
        yield from not_negative(each.get("observedGeneration"), f"{at}.observedGeneration")
        yield from needed(each.get("lastTransitionTime", ""), f"{at}.lastTransitionTime")
        yield from needed(each.get("reason", ""), f"{at}.reason", _not_a_reason)


def _not_a_reason(text: str) -> str | None:
    is_valid = re.fullmatch(r"[A-Za-z]([\w,:]*\w)?", text, re.ASCII)
    return None if is_valid else "expected an identifier like InsufficientPods"


def _stateful_set(old: Status, new: Status, obj: Any) -> Causes:
    yield from _counted(old, new, obj)
    parts = (f"{each}Replicas" for each in ("ready", "current", "updated", "available"))
    yield from _at_most(new, "replicas", *parts)
    yield from _at_most(new, "readyReplicas", "availableReplicas")


def _job(old: Status, new: Status, obj: Any) -> Causes:
    yield from _counted(old, new, obj)
    is_elastic = obj.spec.is_indexed and obj.spec.completions == obj.spec.parallelism
    yield from _grow(old, new, "failed", *(() if is_elastic else ("succeeded",)))
    if "ready" in new:
        yield from _at_most(new, "active", "ready")
    may_restart = obj.spec.suspend or (_suspended(old), _suspended(new)) == ("True", "False")
    if old.get("startTime") not in (None, new.get("startTime")) and not may_restart:
        yield Cause("status.startTime", REQUIRED, "stays as it is unless the Job is suspended")


def _suspended(status: Status) -> str | None:
    conditions = status.get("conditions", ())
    return next((e.get("status") for e in conditions if e.get("type") == "Suspended"), None)


def _balanced(old: Status, new: Status, obj: Any) -> Causes:
    at, points = "status.loadBalancer.ingress", new.get("loadBalancer", {}).get("ingress", ())
    if points and obj.kind == "Service" and obj.spec.type != "LoadBalancer":
        yield Cause(at, FORBIDDEN, "may only be set for a Service of type LoadBalancer")
        return
    for number, point in enumerate(points):
        yield from named(point.get("ip"), not_an_address, f"{at}[{number}].ip")
        yield from named(point.get("hostname"), not_a_subdomain, f"{at}[{number}].hostname")
        yield from among(point.get("ipMode"), ("Proxy", "VIP"), f"{at}[{number}].ipMode")


def _pod(old: Status, new: Status, obj: Any) -> Causes:
    for number, condition in enumerate(new.get("conditions", ())):
        yield from key_is_good(condition.get("type", ""), f"status.conditions[{number}].Type")
    yield from _observed(old, new, obj)
    yield from named(new.get("nominatedNodeName"), not_a_subdomain, "status.nominatedNodeName")
    addresses = [each.get("ip", "") for each in new.get("podIPs", ())] or [new.get("podIP")]
    for number, address in enumerate(addresses):
        yield from named(address, not_an_address, f"status.podIPs[{number}]")


def _node(old: Status, new: Status, obj: Any) -> Causes:
    yield from _amounts(new, "status.{}.{}", "capacity", "allocatable")
    addresses = new.get("addresses", [])
    for number, address in enumerate(addresses):
        if address in addresses[:number]:
            yield Cause(f"status.addresses[{number}]", DUPLICATE, "is given twice")


def _sized(old: Status, new: Status, obj: Any) -> Causes:
    return _amounts(new, "status.{}[{}]", "capacity", "hard", "used")


def _amounts(status: Status, path: str, *keys: str) -> Causes:
    for key in keys:
        for name, amount in status.get(key, {}).items():
            if str(amount).startswith("-"):
                yield Cause(path.format(key, name), INVALID, f"expected at least 0: {amount}")


def _namespace(old: Status, new: Status, obj: Any) -> Causes:
    expected = "Active" if obj.metadata.deletion_timestamp is None else "Terminating"
    if new.get("phase") != expected:
        yield Cause("status.Phase", INVALID, f"expected {expected}, as deletionTimestamp says")


def _resource_claim(old: Status, new: Status, obj: Any) -> Causes:
    consumers, path = new.get("reservedFor") or (), "status.reservedFor"
    uids = [each.get("uid") for each in consumers]
    for at, uid in enumerate(uids):
        if uid in uids[:at]:
            yield Cause(f"{path}[{at}]", DUPLICATE, f"the claim is already reserved for {uid}")
    is_growing = any(each not in (old.get("reservedFor") or ()) for each in consumers)
    was, now = old.get("allocation"), new.get("allocation")
    if consumers and now is None:
        yield Cause(path, FORBIDDEN, "a claim that is not allocated cannot be reserved")
    elif is_growing and obj.metadata.deletion_timestamp is not None:
        yield Cause(path, FORBIDDEN, "a claim that is being deleted gets no new consumers")
    if was is None and now and (selector := now.get("nodeSelector")):
        path = "status.allocation.nodeSelector"
        yield from struct_is_good(freeze(selector), "core/v1/NodeSelector", path)
    if None not in (was, now) and was != now:
        yield Cause("status.allocation", INVALID, "field is immutable")


_RULES: Mapping[str, Callable[[Status, Status, Any], Causes]] = {
    "DaemonSet": _counted,
    "Deployment": _observed,
    "FlowSchema": _distinct_conditions,
    "HorizontalPodAutoscaler": _counted,
    "Ingress": _balanced,
    "Job": _job,
    "Namespace": _namespace,
    "Node": _node,
    "PersistentVolumeClaim": _sized,
    "Pod": _pod,
    "PodDisruptionBudget": _standard_conditions,
    "PriorityLevelConfiguration": _distinct_conditions,
    "ReplicaSet": _observed,
    "ReplicationController": _observed,
    "ResourceClaim": _resource_claim,
    "ResourceQuota": _sized,
    "Service": _balanced,
    "StatefulSet": _stateful_set,
    "ValidatingAdmissionPolicy": _standard_conditions,
}
