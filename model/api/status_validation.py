"""What has to hold of a status that a client writes, beyond what the kinds' rows say.

Models the ``Validate...StatusUpdate`` of pkg/apis/*/validation. Rules of this file: a status is
looked at as JSON data, which is too slow for the writes of the model's own controllers; theirs are
guarded by invariants.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from wavetank.model.api.causes import DUPLICATE, FORBIDDEN, INVALID, REQUIRED, Cause
from wavetank.model.api.codec import encode
from wavetank.model.api.label_validation import key_is_good, named, not_negative
from wavetank.model.api.names import not_a_subdomain, not_an_address

Causes = Iterator[Cause]
Status = Mapping[str, Any]


def status_refused(old: Any, new: Any, *, of_jobs: bool) -> Causes:
    """What is wrong with the new object's status; ``of_jobs``: also with the course of a Job."""
    rule = _counted if new.kind == "Job" and not of_jobs else _RULES.get(new.kind)
    if rule is not None:
        yield from rule(encode(old.status), encode(new.status), new)


def _counted(was: Status, now: Status, obj: Any) -> Causes:
    for key, value in now.items():
        if type(value) is int:
            yield from not_negative(value, f"status.{key}")
    yield from _grow(was, now, "collisionCount")


def _grow(was: Status, now: Status, *keys: str) -> Causes:
    for key in keys:
        if key in was and now.get(key, 0) < was[key]:
            yield Cause(f"status.{key}", INVALID, f"cannot be less than it was, {was[key]}")


def _at_most(now: Status, whole: str, *parts: str) -> Causes:
    for part in parts:
        if now.get(part, 0) > now.get(whole, 0):
            yield Cause(f"status.{part}", INVALID, f"cannot be greater than status.{whole}")


def _observed(was: Status, now: Status, obj: Any) -> Causes:
    yield from not_negative(now.get("observedGeneration"), "status.observedGeneration")


def _stateful_set(was: Status, now: Status, obj: Any) -> Causes:
    yield from _counted(was, now, obj)
    parts = (f"{each}Replicas" for each in ("ready", "current", "updated", "available"))
    yield from _at_most(now, "replicas", *parts)
    yield from _at_most(now, "readyReplicas", "availableReplicas")


def _job(was: Status, now: Status, obj: Any) -> Causes:
    yield from _counted(was, now, obj)
    is_elastic = obj.spec.is_indexed and obj.spec.completions == obj.spec.parallelism
    yield from _grow(was, now, "failed", *(() if is_elastic else ("succeeded",)))
    if "ready" in now:
        yield from _at_most(now, "active", "ready")
    if was.get("startTime") not in (None, now.get("startTime")) and not obj.spec.suspend:
        yield Cause("status.startTime", REQUIRED, "stays as it is unless the Job is suspended")


def _balanced(was: Status, now: Status, obj: Any) -> Causes:
    at, points = "status.loadBalancer.ingress", now.get("loadBalancer", {}).get("ingress", ())
    if points and obj.kind == "Service" and obj.spec.type != "LoadBalancer":
        yield Cause(at, FORBIDDEN, "only a Service of type LoadBalancer has one")
        return
    for number, point in enumerate(points):
        yield from named(point.get("ip"), not_an_address, f"{at}[{number}].ip")
        yield from named(point.get("hostname"), not_a_subdomain, f"{at}[{number}].hostname")


def _pod(was: Status, now: Status, obj: Any) -> Causes:
    for number, condition in enumerate(now.get("conditions", ())):
        yield from key_is_good(condition.get("type", ""), f"status.conditions[{number}].Type")
    addresses = [each.get("ip", "") for each in now.get("podIPs", ())] or [now.get("podIP")]
    for number, address in enumerate(addresses):
        yield from named(address, not_an_address, f"status.podIPs[{number}]")


def _node(was: Status, now: Status, obj: Any) -> Causes:
    yield from _amounts(now, "status.{}.{}", "capacity", "allocatable")
    addresses = now.get("addresses", [])
    for number, address in enumerate(addresses):
        if address in addresses[:number]:
            yield Cause(f"status.addresses[{number}]", DUPLICATE, "is given twice")


def _sized(was: Status, now: Status, obj: Any) -> Causes:
    return _amounts(now, "status.{}[{}]", "capacity", "hard", "used")


def _amounts(now: Status, path: str, *keys: str) -> Causes:
    for key in keys:
        for name, amount in now.get(key, {}).items():
            if str(amount).startswith("-"):
                yield Cause(path.format(key, name), INVALID, f"expected at least 0: {amount}")


def _namespace(was: Status, now: Status, obj: Any) -> Causes:
    right = "Active" if obj.metadata.deletion_timestamp is None else "Terminating"
    if now.get("phase") != right:
        yield Cause("status.Phase", INVALID, f"expected {right}, as deletionTimestamp says")


_RULES: Mapping[str, Callable[[Status, Status, Any], Causes]] = {
    "DaemonSet": _counted,
    "Deployment": _observed,
    "HorizontalPodAutoscaler": _counted,
    "Ingress": _balanced,
    "Job": _job,
    "Namespace": _namespace,
    "Node": _node,
    "PersistentVolumeClaim": _sized,
    "Pod": _pod,
    "ReplicaSet": _observed,
    "ReplicationController": _observed,
    "ResourceQuota": _sized,
    "Service": _balanced,
    "StatefulSet": _stateful_set,
}
