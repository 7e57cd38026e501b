"""What an object uses of its namespace's quotas, and which quotas are about it.

Models ``pkg/quota/v1/evaluator/core`` and ``apiserver/pkg/quota/v1/generic``. Rules of this file:
amounts by name of the quota (``requests.cpu``, ``count/deployments.apps``), in whole units, cpu in
millicores. Left out: device classes, and the scope VolumeAttributesClass.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.model.api.carried import items_of, text_of, within
from wavetank.model.api.claims import class_name
from wavetank.model.api.defaults import qos_class
from wavetank.model.api.kind import Kind
from wavetank.model.api.pod import Pod
from wavetank.model.api.pod_requests import requests_of
from wavetank.model.api.quantity import NotAQuantity, canonical, format_amount, parse_amount
from wavetank.model.api.quota import ResourceQuota
from wavetank.model.api.selectors import Requirement, satisfies
from wavetank.model.api.service import Service
from wavetank.model.api.storage import PersistentVolumeClaim
from wavetank.model.api.wire import Rest
from wavetank.model.apiserver.admission.limits import limits_of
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
"""By kind: a pattern of the entries that are about it, beside the one with ``count/``."""


def resource_of(name: str) -> str:
    """The resource whose units an entry of a quota has: ``cpu`` for ``requests.cpu``."""
    return name.rpartition("/")[2].removeprefix("requests.").removeprefix("limits.")


def amounts_in_quota(said: Rest) -> dict[str, int]:
    """The entries of a quota, as amounts; one that is no quantity is left out."""
    found = {}
    for name, text in said.items():
        try:
            found[name] = parse_amount(resource_of(name), str(text))
        except NotAQuantity:
            continue
    return found


def said_in_quota(amounts: Usage) -> Rest:
    """The same the other way round."""
    return FrozenMap(
        {
            name: canonical(format_amount(resource_of(name), amount))
            for name, amount in amounts.items()
        }
    )


def count_name(row: Kind) -> str:
    """How the number of a kind's objects is called: ``count/deployments.apps``."""
    return f"count/{row.plural}.{row.group}" if row.group else f"count/{row.plural}"


def usage_of(obj: Any, row: Kind) -> Usage:
    """What the object uses."""
    used = {count_name(row): 1}
    if isinstance(obj, Pod):
        if obj.status.phase not in ("Succeeded", "Failed"):
            used["pods"] = 1
            used.update(_compute(requests_of(obj.spec), limits_of(obj.spec)))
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
    given = spec.rest.get("allocateLoadBalancerNodePorts", True)
    ports = [port for port in spec.ports if given or port.rest.get("nodePort")]
    return {"services.loadbalancers": 1, "services.nodeports": len(ports)}


def counts(name: str, row: Kind) -> bool:
    """Whether an entry of a quota is about objects of this kind."""
    return name == count_name(row) or bool(re.fullmatch(_ENTRIES.get(row.name, ""), name))


# -- scopes -------------------------------------------------------------------------------------


def is_about(quota: ResourceQuota, obj: Any) -> bool:
    """Whether the object is within the quota's scopes; only pods are ever in any."""
    spec = quota.spec.rest
    scopes = [(str(scope), None) for scope in spec.get("scopes") or ()]
    selector = within(spec, "scopeSelector")
    chosen = [
        (text_of(each, "scopeName"), each) for _, each in items_of(selector, "matchExpressions")
    ]
    return all(isinstance(obj, Pod) and _is_in(obj, *scope) for scope in (*scopes, *chosen))


def has_deadline(pod: Pod) -> bool:
    """Whether the pod is in the scope Terminating."""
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
    """Whether the pod wants to be near pods of other namespaces, or away from them."""
    affinity = pod.spec.affinity
    if affinity is None:
        return False
    terms = (*affinity.pod, *affinity.pod_anti, *(term for _, term in affinity.preferred_pods))
    return any(term.namespaces or "namespaceSelector" in term.rest for term in terms)
