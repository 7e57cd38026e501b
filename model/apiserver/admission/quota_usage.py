"""Quota evaluators: the quota usage of an object, and the quotas that apply to it.

Models ``pkg/quota/v1/evaluator/core`` and ``apiserver/pkg/quota/v1/generic``. Usage is keyed by
quota entry name (``requests.cpu``, ``count/deployments.apps``). Amounts are integers in base units,
and CPU is in millicores. Not modelled: device classes and the VolumeAttributesClass scope.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.model.api.defaults import qos_class
from wavetank.model.api.json_mapping import Rest
from wavetank.model.api.kind import Kind
from wavetank.model.api.pod import Pod
from wavetank.model.api.pod_requests import requests_of
from wavetank.model.api.quantity import NotAQuantity, canonical, format_amount, parse_amount
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.resize_resources import counted_spec
from wavetank.model.api.selectors import Requirement, satisfies
from wavetank.model.api.service import Service
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.api.untyped_fields import items_of, text_of, within
from wavetank.model.api.volume_binding import class_name
from wavetank.model.apiserver.admission.limit_ranger import limits_of
from wavetank.model.frozen_map import FrozenMap

Usage = Mapping[str, int]

COMPUTE = ("cpu", "memory", "ephemeral-storage")
_BY_CLASS = ".storageclass.storage.k8s.io/"
_ENTRIES = {
    "ConfigMap": "configmaps",
    "PersistentVolumeClaim": rf"(.+{_BY_CLASS})?(persistentvolumeclaims|requests\.storage)",
    "Pod": rf"pods|(requests\.|limits\.)?({'|'.join(COMPUTE)})|(requests\.)?hugepages-.+"
    r"|requests\..+/.+",
    "ReplicationController": "replicationcontrollers",
    "ResourceQuota": "resourcequotas",
    "Secret": "secrets",
    "Service": r"services(\.nodeports|\.loadbalancers)?",
}
"""For each kind, a pattern of the quota entries that apply to it, besides its ``count/`` entry."""


def resource_of(name: str) -> str:
    """Return the resource that determines a quota entry's units: ``cpu`` for ``requests.cpu``."""
    return name.rpartition("/")[2].removeprefix("requests.").removeprefix("limits.")


def amounts_in_quota(said: Rest) -> dict[str, int]:
    """Parse quota entries into integer amounts, skipping invalid quantities."""
    amounts = {}
    for name, text in said.items():
        try:
            amounts[name] = parse_amount(resource_of(name), str(text))
        except NotAQuantity:
            continue
    return amounts


def said_in_quota(amounts: Usage) -> Rest:
    """Format integer amounts as quota entries; the inverse of :func:`amounts_in_quota`."""
    return FrozenMap(
        {
            name: canonical(format_amount(resource_of(name), amount))
            for name, amount in amounts.items()
        }
    )


def count_name(row: Kind) -> str:
    """Return the object count entry of a kind, such as ``count/deployments.apps``."""
    return f"count/{row.plural}.{row.group}" if row.group else f"count/{row.plural}"


def usage_of(obj: Any, row: Kind) -> Usage:
    """Return the object's usage, by quota entry."""
    used = {count_name(row): 1}
    if isinstance(obj, Pod):
        if obj.status.phase not in ("Succeeded", "Failed"):
            used["pods"] = 1
            spec = counted_spec(obj)
            used.update(_compute(requests_of(spec), limits_of(spec)))
        return used
    if counts(row.plural, row):
        used[row.plural] = 1
    if isinstance(obj, Service):
        used.update(_ports(obj))
    if isinstance(obj, PersistentVolumeClaim):
        size = obj.spec.resources.requests.get("storage")
        prefixes = [""]
        if name := class_name(obj):
            prefixes.append(f"{name}{_BY_CLASS}")
            used[f"{prefixes[1]}persistentvolumeclaims"] = 1
        if size is not None:
            used.update((f"{prefix}requests.storage", size) for prefix in prefixes)
    return used


def _compute(requests: Usage, limits: Usage) -> Iterator[tuple[str, int]]:
    for name, amount in requests.items():
        yield f"requests.{name}", amount
        if name in COMPUTE or name.startswith("hugepages-"):
            yield name, amount
    for name, amount in limits.items():
        if name in COMPUTE:
            yield f"limits.{name}", amount


def _ports(service: Service) -> Usage:
    spec = service.spec
    if spec.type == "NodePort":
        return {"services.nodeports": len(spec.ports)}
    if spec.type != "LoadBalancer":
        return {}
    allocates = spec.rest.get("allocateLoadBalancerNodePorts", True)
    ports = [port for port in spec.ports if allocates or port.rest.get("nodePort")]
    return {"services.loadbalancers": 1, "services.nodeports": len(ports)}


def counts(name: str, row: Kind) -> bool:
    """Return whether a quota entry applies to objects of this kind."""
    return name == count_name(row) or bool(re.fullmatch(_ENTRIES.get(row.name, ""), name))


# -- scopes -------------------------------------------------------------------------------------


def is_about(quota: ResourceQuota, obj: Any) -> bool:
    """Return whether the object matches all of the quota's scopes; only pods match any scope."""
    spec = quota.spec.rest
    scopes = [(str(scope), None) for scope in spec.get("scopes") or ()]
    selector = within(spec, "scopeSelector")
    chosen = [
        (text_of(each, "scopeName"), each) for _, each in items_of(selector, "matchExpressions")
    ]
    return all(isinstance(obj, Pod) and _is_in(obj, *scope) for scope in (*scopes, *chosen))


def has_deadline(pod: Pod) -> bool:
    """Return whether the pod has ``activeDeadlineSeconds``, and so is in the Terminating scope."""
    return pod.spec.rest.get("activeDeadlineSeconds") is not None


def _is_in(pod: Pod, scope: str, chosen: Rest | None) -> bool:
    match scope:
        case "Terminating" | "NotTerminating":
            return has_deadline(pod) == (scope == "Terminating")
        case "BestEffort" | "NotBestEffort":
            return (qos_class(pod.spec) == "BestEffort") == (scope == "BestEffort")
        case "PriorityClass":
            named = pod.spec.rest.get("priorityClassName")
            wanted = _requirement(scope, chosen)
            return satisfies(wanted, {scope: named} if named else {})
        case "CrossNamespacePodAffinity":
            return _looks_elsewhere(pod)
        case _:
            return False


def _requirement(scope: str, chosen: Rest | None) -> Requirement:
    if chosen is None:
        return Requirement(scope, "Exists")
    values = tuple(map(str, chosen.get("values") or ()))
    return Requirement(scope, text_of(chosen, "operator"), values)


def _looks_elsewhere(pod: Pod) -> bool:
    """Return whether the pod has affinity or anti-affinity terms that span namespaces."""
    affinity = pod.spec.affinity
    if affinity is None:
        return False
    terms = (*affinity.pod, *affinity.pod_anti, *(term for _, term in affinity.preferred_pods))
    return any(term.namespaces or "namespaceSelector" in term.rest for term in terms)
