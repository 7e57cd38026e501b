"""Rules between the fields of other kinds than pods and DRA's. Models ``pkg/apis/*/validation``."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from wavetank.model.api.causes import FORBIDDEN, INVALID, REQUIRED, Cause
from wavetank.model.api.container_validation import resource_is_good
from wavetank.model.api.json_mapping import Rest
from wavetank.model.api.label_validation import among, named
from wavetank.model.api.name_formats import (
    not_a_label,
    not_a_network,
    not_a_qualified_name,
    not_a_subdomain,
)
from wavetank.model.api.quota_validation import SCOPES
from wavetank.model.api.struct_validation import MISSING, StructRule
from wavetank.model.api.untyped_fields import items_of, text_of, within

Causes = Iterator[Cause]


def _job(job: Rest, path: str) -> Causes:
    """Validate a Job's name, which its pods get as a label and, with an index, as a hostname."""
    name, spec = text_of(within(job, "metadata"), "name"), within(job, "spec")
    if len(name) > 63 and not spec.get("manualSelector"):
        what = f"has {len(name)} characters, but its pods' label job-name allows at most 63"
        yield Cause("metadata.name", INVALID, what)
    elif name and spec.get("completionMode") == "Indexed" and (spec.get("completions") or 0) > 0:
        hostname = f"{name}-{spec['completions'] - 1}"
        if (why := not_a_label(hostname)) is not None:
            yield Cause("metadata.name", INVALID, f"a pod's hostname would be {hostname!r}: {why}")


def _claim(spec: Rest, path: str) -> Causes:
    source, reference = spec.get("dataSource"), spec.get("dataSourceRef")
    if reference is None:
        return
    group = reference.get("apiGroup") or None
    yield from named(group, not_a_subdomain, f"{path}.dataSourceRef.apiGroup")
    if group is None and reference.get("kind") != "PersistentVolumeClaim":
        what = "must be PersistentVolumeClaim if there is no apiGroup"
        yield Cause(f"{path}.dataSourceRef.kind", INVALID, what)
    if source is not None and source != reference:
        yield Cause(f"{path}.dataSource", INVALID, "must match dataSourceRef")


def _volume(spec: Rest, path: str) -> Causes:
    if "volumeAttributesClassName" in spec and "csi" not in spec:
        yield Cause(f"{path}.csi", REQUIRED, "must be set with volumeAttributesClassName")


_COMPUTE = r"((limits|requests)\.)?(cpu|memory)"
_IN_QUOTAS = re.compile(
    rf"{_COMPUTE}|((limits|requests)\.)?ephemeral-storage|requests\.storage|(requests\.)?hugepages-.*"
    r"|pods|services(\.nodeports|\.loadbalancers)?|resourcequotas|replicationcontrollers|secrets"
    r"|configmaps|persistentvolumeclaims"
)
_IN_SCOPE = {
    "BestEffort": "pods",
    "VolumeAttributesClass": r"persistentvolumeclaims|requests\.storage",
}


def _resource_name(name: str) -> str | None:
    if "/" in name or name == "storage" or _IN_QUOTAS.fullmatch(name):
        return not_a_qualified_name(name)
    return "must be a standard resource, like requests.cpu or pods, or have a domain prefix"


def _quota(spec: Rest, path: str) -> Causes:
    hard, at = within(spec, "hard"), f"{path}.scopeSelector.matchExpressions"
    for name in hard:
        yield from named(name, _resource_name, f"{path}.hard[{name}]")
    if "storage" in hard:
        yield Cause(f"{path}.hard[storage]", INVALID, "expected requests.storage")
    terms = [each for _, each in items_of(within(spec, "scopeSelector"), "matchExpressions")]
    for number, term in enumerate(terms):
        scope, operator = text_of(term, "scopeName"), term.get("operator")
        yield from among(scope, SCOPES, f"{at}[{number}].scopeName")
        if operator != "Exists" and not scope.endswith("Class"):
            yield Cause(f"{at}[{number}].operator", INVALID, f"must be Exists for {scope}")
        if bool(term.get("values")) != (operator in ("In", "NotIn")):
            what = "must be set if, and only if, the operator is In or NotIn"
            yield Cause(f"{at}[{number}].values", INVALID, what)
    selected = [text_of(each, "scopeName") for each in terms]
    for where, scopes in ((f"{path}.scopes", spec.get("scopes") or ()), (at, selected)):
        for scope in filter(SCOPES.__contains__, scopes):
            if f"Not{scope}" in scopes:
                yield Cause(where, INVALID, f"{scope} and Not{scope} conflict")
            for name in filter(_IN_QUOTAS.fullmatch, hard):
                if not re.fullmatch(_IN_SCOPE.get(scope, f"pods|{_COMPUTE}"), name):
                    yield Cause(where, INVALID, f"the scope {scope} does not apply to {name}")


def _limits(item: Rest, path: str) -> Causes:
    for key in ("max", "min", "default", "defaultRequest", "maxLimitRequestRatio"):
        if item.get("type") == "Pod" and key.startswith("default") and item.get(key):
            yield Cause(f"{path}.{key}", FORBIDDEN, "may not be set for the type Pod")
        for name in within(item, key):
            if item.get("type") in ("Pod", "Container"):
                yield from resource_is_good(name, 0, f"{path}.{key}[{name}]")
            else:
                yield from named(name, _resource_name, f"{path}.{key}[{name}]")


def _service(service: Rest, path: str) -> Causes:
    key, spec = "service.beta.kubernetes.io/load-balancer-source-ranges", within(service, "spec")
    ranges, at = within(service, "metadata", "annotations").get(key), f"metadata.annotations[{key}]"
    if ranges is not None and not spec.get("loadBalancerSourceRanges"):
        if spec.get("type") != "LoadBalancer":
            yield Cause(at, FORBIDDEN, "may only be used when `type` is 'LoadBalancer'")
        for each in ranges.split(",") if ranges.strip() else ():
            yield from named(each.strip(), not_a_network, at)


def _class_parameters(reference: Rest, path: str) -> Causes:
    if reference.get("scope") == "Cluster" and "namespace" in reference:
        yield Cause(f"{path}.namespace", FORBIDDEN, "requires scope: Namespace")


def _version(version: Rest, path: str) -> Causes:
    if "deprecationWarning" in version and not version.get("deprecated"):
        yield Cause(f"{path}.deprecationWarning", INVALID, "requires deprecated: true")


def _subject(subject: Rest, path: str) -> Causes:
    kind = text_of(subject, "kind")
    if kind and (key := kind[0].lower() + kind[1:]) not in subject:
        yield Cause(f"{path}.{key}", REQUIRED, MISSING)


def _flow_rule(rule: Rest, path: str) -> Causes:
    if not rule.get("namespaces") and not rule.get("clusterScope"):
        yield Cause(f"{path}.namespaces", REQUIRED, "must be set unless clusterScope is true")


def _flow_schema(schema: Rest, path: str) -> Causes:
    is_exempt = text_of(within(schema, "metadata"), "name") == "exempt"
    if within(schema, "spec").get("matchingPrecedence") == 1 and not is_exempt:
        what = "1 is reserved for the FlowSchema 'exempt'; use 2 to 10000"
        yield Cause("spec.matchingPrecedence", INVALID, what)


def _priority_level(spec: Rest, path: str) -> Causes:
    if spec.get("type") == "Limited" and "limited" not in spec:
        yield Cause(f"{path}.limited", REQUIRED, "must be set for the type Limited")


def _queuing(queuing: Rest, path: str) -> Causes:
    if queuing.get("handSize", 8) > queuing.get("queues", 64):
        yield Cause(f"{path}.handSize", INVALID, "must not be greater than queues")


RULES: Mapping[str, StructRule] = {
    "apiextensions/v1/CustomResourceDefinitionVersion": _version,
    "batch/v1/Job": _job,
    "core/v1/LimitRangeItem": _limits,
    "core/v1/PersistentVolumeClaimSpec": _claim,
    "core/v1/PersistentVolumeSpec": _volume,
    "core/v1/ResourceQuotaSpec": _quota,
    "core/v1/Service": _service,
    "flowcontrol/v1/FlowSchema": _flow_schema,
    "flowcontrol/v1/PriorityLevelConfigurationSpec": _priority_level,
    "flowcontrol/v1/QueuingConfiguration": _queuing,
    "flowcontrol/v1/ResourcePolicyRule": _flow_rule,
    "flowcontrol/v1/Subject": _subject,
    "networking/v1/IngressClassParametersReference": _class_parameters,
}
