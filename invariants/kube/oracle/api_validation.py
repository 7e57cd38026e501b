"""Validation rules for built-in objects and their updates. The API server has many more.

Source: the Kubernetes API reference. Objects are defaulted JSON.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from wavetank.invariants.kube.oracle.api_defaults import containers_in
from wavetank.invariants.kube.oracle.api_objects import (
    amount,
    at,
    by_struct,
    differences,
    structs_in,
)
from wavetank.model.api.schema.openapi import Field, struct

_SIGNED = re.compile(
    r"(JSONSchemaProps|PriorityClass|Event|DeviceCapacity|CapacityRequirements)\.\w+"
    r"|\w+\.(priority|tolerationSeconds|maximumVolumeSize|exitCode)|EndpointPort\.port"
    r"|PodSpec\.terminationGracePeriodSeconds|StatefulSetSpec\.revisionHistoryLimit"
)
"""The numbers that may be negative, as ``Struct.field``."""

_IDENTIFIERS = re.compile(
    r"\w+\.(\w+ClassName|\w+Policy|\w+Mode|\w*[pP]rotocol|\w*[aA]ction(?<!Event\.action)|operator|effect|host|hostname|ip|cidr"
    r"|(node|service|serviceAccount|external|signer|driver|scope|resource|resourceClaim\w*)Name"
    r"|apiGroup|clusterIP|podCIDR|timeZone|handler|provisioner|controller|fieldPath|url)"
    r"|(Container|\w+Port|Volume|VolumeMount|VolumeDevice|\w+Webhook|Sysctl|PodSchedulingGate|PodOS"
    r"|\w*ResourceClaim|Device\w*|\w+EnvSource|\w+KeySelector|HTTPHeader|For\w+|\w+Backend)\.name"
    r"|\w*(Taint|Toleration|Requirement)\.(key|value)|PodAffinityTerm\.topologyKey"
    r"|(?!Secret|Event|\w*Condition\.)\w+\.type|(?!Flex)\w+\.driver|CustomResourceDefinitionNames\.\w+"
)
"""Strings whose format has no spaces."""

_MAY_REPEAT = ("env", "ports", "hostAliases", "imagePullSecrets", "secrets", "variables")
_LABEL_VALUE = re.compile(r"(\w([-\w.]{0,61}\w)?)?")
_ZERO = (0, "0%")


def _is_label_value(text: str) -> object:
    return _LABEL_VALUE.fullmatch(text)


def _is_unique(keys: list[Any]) -> bool:
    return len(set(map(str, keys))) == len(keys)


def _is_ascending(part: Any, *keys: str) -> bool:
    values = [part.get(key, 0) for key in keys]
    return values == sorted(values)


_BY_GROUP: Mapping[str, Mapping[str, Callable[[Any], object]]] = {
    "ObjectMeta": {
        "labels are well-formed": lambda it: all(
            map(_is_label_value, at(it, "labels", {}).values())
        )
    },
    "PodSpec": {
        "containers have different names": lambda it: _is_unique(
            [e["name"] for e in containers_in(it)]
        ),
        "nodeName excludes schedulingGates": lambda it: (
            not (it.get("nodeName") and it.get("schedulingGates"))
        ),
        "initContainers have probes only as sidecars": lambda it: all(
            "restartPolicy" in each or "startupProbe" not in each
            for each in it.get("initContainers", ())
        ),
        "hostNetwork needs equal host and container ports": lambda it: all(
            port.get("hostPort") in (None, port["containerPort"])
            for each in it["containers"]
            if it.get("hostNetwork")
            for port in each.get("ports", ())
        ),
    },
    "Pod": {
        "spec.volumes has every mounted volume": lambda it: {
            e["name"] for e in at(it, "spec.volumes", ())
        }.issuperset(
            mount["name"] for e in containers_in(it["spec"]) for mount in e.get("volumeMounts", ())
        )
    },
    "ResourceRequirements": {
        "requests do not exceed limits": lambda it: all(
            amount(at(it, "requests", {}).get(name, 0)) <= amount(limit)
            for name, limit in at(it, "limits", {}).items()
        )
    },
    "DeploymentSpec ReplicaSetSpec StatefulSetSpec DaemonSetSpec": {
        "selector is set": lambda it: it.get("selector"),
        "template has no deadline": lambda it: not at(it, "template.spec.activeDeadlineSeconds"),
    },
    "DeploymentStrategy": {
        "rollingUpdate needs that type": lambda it: it["type"] != "Recreate" or len(it) == 1
    },
    "RollingUpdateDeployment RollingUpdateDaemonSet": {
        "maxSurge or maxUnavailable is positive": lambda it: set(it.values()) - set(_ZERO)
    },
    "RollingUpdateDaemonSet": {
        "maxSurge or maxUnavailable is zero": lambda it: set(it.values()) & set(_ZERO)
    },
    "DeploymentStatus ReplicaSetStatus StatefulSetStatus": {
        "readyReplicas is between availableReplicas and replicas": lambda it: _is_ascending(
            it, "availableReplicas", "readyReplicas", "replicas"
        )
    },
    "JobStatus": {"ready does not exceed active": lambda it: _is_ascending(it, "ready", "active")},
    "JobSpec": {
        "template does not restart always": lambda it: (
            at(it, "template.spec.restartPolicy") != "Always"
        ),
        "completions is set if Indexed": lambda it: (
            it.get("completionMode") != "Indexed" or "completions" in it
        ),
        "backoffLimitPerIndex needs Indexed": lambda it: (
            it.get("completionMode") == "Indexed" or "backoffLimitPerIndex" not in it
        ),
    },
    "CronJob": {
        "metadata.name has at most 52 characters": lambda it: len(at(it, "metadata.name")) <= 52,
        "spec.schedule names no time zone": lambda it: "TZ" not in at(it, "spec.schedule"),
        "spec.timeZone is not Local": lambda it: at(it, "spec.timeZone") != "Local",
    },
    "HorizontalPodAutoscalerSpec": {
        "minReplicas does not exceed maxReplicas": lambda it: _is_ascending(
            it, "minReplicas", "maxReplicas"
        )
    },
    "PodDisruptionBudgetSpec": {
        "minAvailable excludes maxUnavailable": lambda it: (
            {"minAvailable", "maxUnavailable"} - set(it)
        )
    },
    "PersistentVolumeClaimSpec": {
        "accessModes has ReadWriteOncePod only alone": lambda it: (
            "ReadWriteOncePod" not in it["accessModes"] or len(it["accessModes"]) == 1
        )
    },
    "Service": {
        "status.loadBalancer needs that type": lambda it: (
            it["spec"]["type"] == "LoadBalancer" or not at(it, "status.loadBalancer")
        )
    },
    "ServiceSpec": {
        "ports is set": lambda it: it.get("ports") or it.get("clusterIP") in (None, "None"),
        "ipFamilyPolicy needs a cluster IP": lambda it: (
            "clusterIP" in it or "ipFamilyPolicy" not in it
        ),
        "selector is well-formed": lambda it: all(
            map(_is_label_value, at(it, "selector", {}).values())
        ),
        "clusterIP None needs the type ClusterIP": lambda it: (
            it["type"] == "ClusterIP" or it.get("clusterIP") != "None"
        ),
        "externalTrafficPolicy needs external access": lambda it: (
            it["type"] in ("NodePort", "LoadBalancer")
            or "externalIPs" in it
            or "externalTrafficPolicy" not in it
        ),
        "externalIPs are not loopback": lambda it: all(
            e[:4] != "127." for e in it.get("externalIPs", ())
        ),
        "ports of a ClusterIP Service have no nodePort": lambda it: (
            it["type"] != "ClusterIP" or all("nodePort" not in e for e in it.get("ports", ()))
        ),
        "ports have different names": lambda it: _is_unique(
            [e.get("name") for e in it.get("ports", ())]
        ),
    },
}
_RULES = by_struct(_BY_GROUP)


def _field_error(name: str, field: Field, value: Any) -> str:
    if field.type == "string":
        is_wrong = (
            value not in field.values
            if field.values
            else " " in value and _IDENTIFIERS.fullmatch(name)
        )
        return "is malformed" if is_wrong else ""
    if field.type in ("int32", "int64", "intstr", "quantity", "{}quantity"):
        is_negative = any(
            str(e)[0] == "-" for e in (value.values() if field.type[0] == "{" else [value])
        )
        return "is negative" if is_negative and not _SIGNED.fullmatch(name) else ""
    if field.type == "meta/v1/LabelSelector" and name not in _UNCHECKED_SELECTORS:
        values = (v for each in value.get("matchExpressions", ()) for v in each.get("values", ()))
        return "" if all(map(_is_label_value, values)) else "has a malformed label value"
    if field.list_keys and name.partition(".")[2] not in _MAY_REPEAT:
        return (
            "" if _is_unique([[*map(e.get, field.list_keys)] for e in value]) else "repeats a key"
        )
    return ""


_UNCHECKED_SELECTORS = ("MetricIdentifier.selector", "JobSpec.selector")


def object_errors(obj: Any) -> Iterator[str]:
    """Describe each rule that an object breaks."""
    for type, path, part in structs_in(obj):
        name, fields = type.rpartition("/")[2], struct(type)
        for key, value in part.items():
            if (
                value
                and key in fields
                and (why := _field_error(f"{name}.{key}", fields[key], value))
            ):
                yield f"{path}{key} {why}"
        for rule, holds in _RULES.get(name, {}).items():
            if not holds(part):
                yield f"it must hold that {path}{rule}"


_IMMUTABLE = {
    "Deployment": "spec.selector",
    "Job": "spec.selector spec.managedBy spec.completionMode",
    "StatefulSet": "spec.selector spec.serviceName spec.podManagementPolicy",
    "Pod": "status.qosClass",
    "PriorityClass": "value",
    "Secret": "type",
    "StorageClass": "provisioner",
}
_SET_ONCE = ("spec.providerID", "spec.storageClassName")


def update_errors(old: Any, new: Any, subresource: str) -> Iterator[str]:
    """Describe each rule that the change from ``old`` to ``new`` breaks."""
    fixed = [*_IMMUTABLE.get(new["kind"], "").split(), *(e for e in _SET_ONCE if at(old, e))]
    for path in fixed + ["data", "immutable"] * old.get("immutable", False):
        if (at(old, path) or None) != (at(new, path) or None):
            yield f"{path} is immutable"
    was, now = (set(at(each, "metadata.finalizers", ())) for each in (old, new))
    if now - was and at(old, "metadata.deletionTimestamp"):
        yield "a terminating object gets no new finalizer"
    if new["kind"] == "Pod":
        yield from _pod_update(old["spec"], new["spec"], subresource)
        is_mirror = "kubernetes.io/config.mirror" in at(old, "metadata.annotations", ())
        if is_mirror and subresource == "ephemeralcontainers":
            yield "a static pod gets no ephemeral containers"
    elif new["kind"] == "Job":
        yield from _job_update(old, new)
    elif new["kind"] == "PersistentVolumeClaim":
        size, wanted = (amount(at(each, "spec.resources.requests.storage")) for each in (old, new))
        if size != wanted and old["status"]["phase"] != "Bound":
            yield "only a bound claim can be resized"
        elif size > wanted <= amount(at(old, "status.capacity.storage", 0)):
            yield "a claim cannot shrink to its capacity or below"


def _changed_fields(old: Any, new: Any) -> set[str]:
    """Return the paths, without indexes, at which two pod specs differ."""
    return {
        re.sub(r"\[\d+]| is .*", "", each)
        for each in differences(old, new, Field("core/v1/PodSpec"))
    }


def _pod_update(old: Any, new: Any, subresource: str) -> Iterator[str]:
    def keeps(key: str, part: Any, whole: Any) -> bool:
        return all(each in whole.get(key, ()) for each in part.get(key, ()))

    was, now = (each.get("activeDeadlineSeconds", 2**63) for each in (old, new))
    is_narrowed = at(old, "nodeSelector", {}).items() <= at(new, "nodeSelector", {}).items()
    allowed = {
        "containers.image": True,
        "activeDeadlineSeconds": now < was,
        "tolerations": keeps("tolerations", old, new),
        "schedulingGates": keeps("schedulingGates", new, old),
        "nodeSelector": is_narrowed and "schedulingGates" in old,
        "ephemeralContainers": subresource and keeps("ephemeralContainers", old, new),
    }
    for path in sorted(_changed_fields(old, new)):
        if not allowed.get(path, allowed.get(path.partition(".")[0])):
            yield f"spec.{path} may not change like that"


def _job_update(old: Any, new: Any) -> Iterator[str]:
    spec, started = new["spec"], at(old, "status.startTime")
    is_elastic = (
        spec["completionMode"] == "Indexed" and spec.get("completions") == spec["parallelism"]
    )
    if spec.get("completions") != at(old, "spec.completions") and not is_elastic:
        yield "spec.completions changes only together with parallelism"
    suspended = [
        next((c["status"] for c in at(e, "status.conditions", ()) if c["type"] == "Suspended"), "")
        for e in (old, new)
    ]
    is_idle = at(old, "spec.suspend") and not started
    directives = (
        ("nodeSelector", "tolerations", "schedulingGates", "affinity.nodeAffinity")
        if is_idle
        else ()
    )
    for path in sorted(_changed_fields(at(old, "spec.template.spec"), spec["template"]["spec"])):
        if not path.startswith(directives):
            yield f"spec.template.spec.{path} is immutable"
    if at(new, "status.failed", 0) < at(old, "status.failed", 0):
        yield "status.failed never decreases"
    may_restart = spec.get("suspend") or suspended == ["True", "False"]
    if started not in (None, at(new, "status.startTime")) and not may_restart:
        yield "status.startTime changes only if the Job is suspended or resumes"
