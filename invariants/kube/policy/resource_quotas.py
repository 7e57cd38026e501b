"""ResourceQuotas: admission never exceeds a quota, and its status converges to actual usage.

Source: Kubernetes documentation (Resource Quotas).
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.invariants.invariant import eventually, transition
from wavetank.invariants.kube.oracle.convergence import rounds_to_converge
from wavetank.invariants.kube.oracle.pods import is_terminal
from wavetank.model.api.meta import key_of
from wavetank.model.api.pod import Pod
from wavetank.model.api.quantity import parse_quantity
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.service import Service
from wavetank.model.apiserver.requests import Create
from wavetank.model.cluster.cluster import ControlPlane
from wavetank.model.cluster.observed import ApiEvent
from wavetank.model.sorts import ProcessName
from wavetank.model.world import Action


@transition(
    "kube",
    source="Kubernetes documentation: Resource Quotas",
    sees=(ApiEvent,),
    of=("ResourceQuota",),
)
def no_quota_is_overdrawn(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """Admitting a pod adds exactly one to a quota's pod count, and never exceeds the limit."""
    for seen in observed:
        is_pod = isinstance(seen.request, Create) and seen.request.obj.kind == "Pod"
        if seen.kind == "ResourceQuota" and is_pod:
            old, new, hard = (
                str((each.status.rest.get(part) or {}).get("pods"))
                for each, part in ((seen.before, "used"), (seen.obj, "used"), (seen.obj, "hard"))
            )
            if (old + new + hard).isdecimal() and not int(old) + 1 == int(new) <= int(hard):
                yield (
                    f"{seen.sentence()}: admitting one pod changed used.pods from {old} to {new}; "
                    f"it must rise by exactly 1 and stay within hard.pods={hard}"
                )


@transition(
    "kube",
    source="Resource Quotas documentation",
    sees=(ApiEvent,),
    of=(ResourceQuota.kind,),
)
def no_quota_is_charged_beyond_its_limit(
    before: ControlPlane, action: Action, after: ControlPlane, observed: tuple[ApiEvent, ...]
) -> Iterator[str]:
    """Admission never raises a quota's usage above its hard limit.

    Direct writes to the ResourceQuota may report higher usage.
    """
    for seen in observed:
        written, path = getattr(seen.request, "obj", None), getattr(seen.request, "path", "")
        is_direct = isinstance(written, ResourceQuota) or "/resourcequotas/" in path
        if (seen.kind, seen.verb) != (ResourceQuota.kind, "updated") or is_direct:
            continue
        hard, used = (seen.obj.status.rest.get(name) or {} for name in ("hard", "used"))
        used_before = seen.before.status.rest.get("used") or {}
        for name in (each for each in used if each in hard and used[each] != used_before.get(each)):
            if parse_quantity(str(used[name]), 1000) > parse_quantity(str(hard[name]), 1000):
                yield (
                    f"{seen.sentence()}: usage of {name} is now {used[name]}, above the hard "
                    f"limit of {hard[name]}"
                )


QUOTA_CONTROLLER = ProcessName("resourcequota-controller")


def _parse_milli(quantity: Any) -> int:
    """Parse a quantity such as ``500m`` or ``2`` into thousandths."""
    return parse_quantity(str(quantity), 1000)


CHECKED_SCOPES = frozenset({"Terminating", "NotTerminating"})
"""The quota scopes for which usage is checked."""


def _pod_scopes(pod: Pod) -> set[str]:
    return {"Terminating" if pod.spec.rest.get("activeDeadlineSeconds") else "NotTerminating"}


@eventually("kube", source="Resource Quotas documentation", within=rounds_to_converge)
def a_quota_tells_what_is_used(plane: ControlPlane) -> Iterator[str]:
    """A ResourceQuota's status eventually shows its hard limits and the actual usage."""
    if QUOTA_CONTROLLER not in plane.processes:
        return
    for quota in plane.objects(ResourceQuota.kind):
        namespace, scopes = quota.metadata.namespace, set(quota.spec.rest.get("scopes") or ())
        pods = [
            pod
            for pod in plane.objects(Pod.kind)
            if pod.metadata.namespace == namespace
            and not is_terminal(pod)
            and scopes <= _pod_scopes(pod)
        ]
        services = [s for s in plane.objects(Service.kind) if s.metadata.namespace == namespace]
        cpu = sum(each.requests.get("cpu", 0) for pod in pods for each in pod.spec.containers)
        actual = {"pods": 1000 * len(pods), "services": 1000 * len(services), "requests.cpu": cpu}
        if any(pod.spec.init_containers or pod.spec.overhead or pod.spec.resources for pod in pods):
            del actual["requests.cpu"]  # the request is not a simple sum over the containers
        if not scopes <= CHECKED_SCOPES or quota.spec.rest.get("scopeSelector"):
            actual = {}
        hard, used = (quota.status.rest.get(name) or {} for name in ("hard", "used"))
        if hard != (quota.spec.rest.get("hard") or {}):
            yield f"status.hard of ResourceQuota {key_of(quota)} does not match its spec.hard"
        for name in hard:
            if name in actual and (name not in used or _parse_milli(used[name]) != actual[name]):
                expected = actual[name] / 1000
                yield (
                    f"ResourceQuota {key_of(quota)} reports {name}={used.get(name)} as used, but "
                    f"the actual usage is {expected:g}"
                )
