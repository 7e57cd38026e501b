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
from wavetank.model.api.json_mapping import UntypedFields
from wavetank.model.api.kind import Kind
from wavetank.model.api.pod import STANDARD_CONTAINER_RESOURCES, Pod
from wavetank.model.api.pod_requests import effective_requests
from wavetank.model.api.quantity import (
    canonical_quantity,
    format_resource_quantity,
)
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.resize_resources import effective_resource_spec
from wavetank.model.api.selectors import Requirement, matches_requirement
from wavetank.model.api.service import Service
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.api.untyped_fields import (
    enumerate_list_field,
    nested_object,
    parse_resource_list,
    string_field,
)
from wavetank.model.api.volume_binding import storage_class_name_of
from wavetank.model.apiserver.admission.limit_ranger import effective_limits
from wavetank.model.frozen_map import FrozenMap

QuotaUsage = Mapping[str, int]

_STORAGE_CLASS_INFIX = ".storageclass.storage.k8s.io/"
_QUOTA_ENTRY_PATTERNS = {
    "ConfigMap": "configmaps",
    "PersistentVolumeClaim": (
        rf"(.+{_STORAGE_CLASS_INFIX})?(persistentvolumeclaims|requests\.storage)"
    ),
    "Pod": rf"pods|(requests\.|limits\.)?({'|'.join(STANDARD_CONTAINER_RESOURCES)})"
    r"|(requests\.)?hugepages-.+|requests\..+/.+",
    "ReplicationController": "replicationcontrollers",
    "ResourceQuota": "resourcequotas",
    "Secret": "secrets",
    "Service": r"services(\.nodeports|\.loadbalancers)?",
}
"""For each kind, a pattern of the quota entries that apply to it, besides its ``count/`` entry."""


def base_resource_name(name: str) -> str:
    """Return the resource that determines a quota entry's units: ``cpu`` for ``requests.cpu``."""
    return name.rpartition("/")[2].removeprefix("requests.").removeprefix("limits.")


def parse_quota_entries(said: UntypedFields) -> dict[str, int]:
    """Parse quota entries into integer amounts, skipping invalid quantities."""
    return parse_resource_list(said, base_resource_name)


def format_quota_entries(amounts: QuotaUsage) -> UntypedFields:
    """Format integer amounts as quota entries; the inverse of :func:`parse_quota_entries`."""
    return FrozenMap(
        {
            name: canonical_quantity(format_resource_quantity(base_resource_name(name), amount))
            for name, amount in amounts.items()
        }
    )


def object_count_entry(row: Kind) -> str:
    """Return the object count entry of a kind, such as ``count/deployments.apps``."""
    return f"count/{row.plural}.{row.group}" if row.group else f"count/{row.plural}"


def quota_usage_of(obj: Any, row: Kind) -> QuotaUsage:
    """Return the object's usage, by quota entry."""
    used = {object_count_entry(row): 1}
    if isinstance(obj, Pod):
        if obj.status.phase not in ("Succeeded", "Failed"):
            used["pods"] = 1
            spec = effective_resource_spec(obj)
            used.update(_compute_resource_usage(effective_requests(spec), effective_limits(spec)))
        return used
    if entry_applies_to_kind(row.plural, row):
        used[row.plural] = 1
    if isinstance(obj, Service):
        used.update(_node_port_usage(obj))
    if isinstance(obj, PersistentVolumeClaim):
        size = obj.spec.resources.requests.get("storage")
        prefixes = [""]
        if name := storage_class_name_of(obj):
            prefixes.append(f"{name}{_STORAGE_CLASS_INFIX}")
            used[f"{prefixes[1]}persistentvolumeclaims"] = 1
        if size is not None:
            used.update((f"{prefix}requests.storage", size) for prefix in prefixes)
    return used


def _compute_resource_usage(requests: QuotaUsage, limits: QuotaUsage) -> Iterator[tuple[str, int]]:
    for name, amount in requests.items():
        yield f"requests.{name}", amount
        if name in STANDARD_CONTAINER_RESOURCES or name.startswith("hugepages-"):
            yield name, amount
    for name, amount in limits.items():
        if name in STANDARD_CONTAINER_RESOURCES:
            yield f"limits.{name}", amount


def _node_port_usage(service: Service) -> QuotaUsage:
    spec = service.spec
    if spec.type == "NodePort":
        return {"services.nodeports": len(spec.ports)}
    if spec.type != "LoadBalancer":
        return {}
    allocates = spec.rest.get("allocateLoadBalancerNodePorts", True)
    ports = [port for port in spec.ports if allocates or port.rest.get("nodePort")]
    return {"services.loadbalancers": 1, "services.nodeports": len(ports)}


def entry_applies_to_kind(name: str, row: Kind) -> bool:
    """Return whether a quota entry applies to objects of this kind."""
    return name == object_count_entry(row) or bool(
        re.fullmatch(_QUOTA_ENTRY_PATTERNS.get(row.name, ""), name)
    )


# -- scopes -------------------------------------------------------------------------------------


def matches_quota_scopes(quota: ResourceQuota, obj: Any) -> bool:
    """Return whether the object matches all of the quota's scopes; only pods match any scope."""
    spec = quota.spec.rest
    scopes = [(str(scope), None) for scope in spec.get("scopes") or ()]
    selector = nested_object(spec, "scopeSelector")
    selector_scopes = [
        (string_field(each, "scopeName"), each)
        for _, each in enumerate_list_field(selector, "matchExpressions")
    ]
    return all(
        isinstance(obj, Pod) and _pod_matches_scope(obj, *scope)
        for scope in (*scopes, *selector_scopes)
    )


def has_active_deadline(pod: Pod) -> bool:
    """Return whether the pod has ``activeDeadlineSeconds``, and so is in the Terminating scope."""
    return pod.spec.rest.get("activeDeadlineSeconds") is not None


def _pod_matches_scope(pod: Pod, scope: str, expression: UntypedFields | None) -> bool:
    """Return whether the pod is in a quota scope.

    ``expression`` is the scope's entry in the ``scopeSelector``, or None if ``scopes`` lists it.
    """
    match scope:
        case "Terminating" | "NotTerminating":
            return has_active_deadline(pod) == (scope == "Terminating")
        case "BestEffort" | "NotBestEffort":
            return (qos_class(pod.spec) == "BestEffort") == (scope == "BestEffort")
        case "PriorityClass":
            class_name = pod.spec.rest.get("priorityClassName")
            requirement = _scope_requirement(scope, expression)
            return matches_requirement(requirement, {scope: class_name} if class_name else {})
        case "CrossNamespacePodAffinity":
            return _uses_cross_namespace_affinity(pod)
        case _:
            return False


def _scope_requirement(scope: str, expression: UntypedFields | None) -> Requirement:
    if expression is None:
        return Requirement(scope, "Exists")
    values = tuple(map(str, expression.get("values") or ()))
    return Requirement(scope, string_field(expression, "operator"), values)


def _uses_cross_namespace_affinity(pod: Pod) -> bool:
    """Return whether the pod has affinity or anti-affinity terms that span namespaces."""
    affinity = pod.spec.affinity
    if affinity is None:
        return False
    terms = (*affinity.pod, *affinity.pod_anti, *(term for _, term in affinity.preferred_pods))
    return any(term.namespaces or "namespaceSelector" in term.rest for term in terms)
