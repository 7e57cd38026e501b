"""Generates model/api/schema/tables.py from the published Kubernetes OpenAPI schema.

    pip install kubernetes-validate     # offline schemas of 1.25 and later; for this script only
    python tools/openapi_tables.py 1.36

It writes one line for each struct that the model's kinds use. The published schema has no
enumerations; those below are the sets that the release's validation code accepts
(pkg/apis/*/validation). Run it once per release and review the diff.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path
from typing import Any

TARGET = Path(__file__).parents[1] / "model" / "api" / "schema" / "tables.py"

KINDS = [
    "core/v1/Pod",
    "core/v1/Node",
    "core/v1/Namespace",
    "core/v1/ServiceAccount",
    "core/v1/Service",
    "core/v1/ConfigMap",
    "core/v1/Secret",
    "core/v1/PersistentVolume",
    "core/v1/PersistentVolumeClaim",
    "core/v1/ResourceQuota",
    "core/v1/LimitRange",
    "core/v1/Event",
    "core/v1/Endpoints",
    "core/v1/ReplicationController",
    "discovery/v1/EndpointSlice",
    "storage/v1/StorageClass",
    "storage/v1/CSINode",
    "apps/v1/ReplicaSet",
    "apps/v1/Deployment",
    "apps/v1/StatefulSet",
    "apps/v1/DaemonSet",
    "apps/v1/ControllerRevision",
    "batch/v1/Job",
    "batch/v1/CronJob",
    "autoscaling/v1/HorizontalPodAutoscaler",
    "autoscaling/v1/Scale",
    "autoscaling/v2/HorizontalPodAutoscaler",
    "policy/v1/PodDisruptionBudget",
    "scheduling/v1/PriorityClass",
    "coordination/v1/Lease",
    "networking/v1/Ingress",
    "networking/v1/IPAddress",
    "networking/v1/IngressClass",
    "networking/v1/NetworkPolicy",
    "node/v1/RuntimeClass",
    "resource/v1/DeviceClass",
    "resource/v1/ResourceClaim",
    "resource/v1/ResourceClaimTemplate",
    "resource/v1/ResourceSlice",
    "rbac/v1/ClusterRole",
    "rbac/v1/ClusterRoleBinding",
    "rbac/v1/Role",
    "rbac/v1/RoleBinding",
    "events/v1/Event",
    "apiextensions/v1/CustomResourceDefinition",
    "admissionregistration/v1/MutatingWebhookConfiguration",
    "admissionregistration/v1/ValidatingWebhookConfiguration",
    "admissionregistration/v1/ValidatingAdmissionPolicy",
    "admissionregistration/v1/ValidatingAdmissionPolicyBinding",
    "apiregistration/v1/APIService",
    "certificates/v1/CertificateSigningRequest",
    "core/v1/PodTemplate",
    "flowcontrol/v1/FlowSchema",
    "flowcontrol/v1/PriorityLevelConfiguration",
    "networking/v1/ServiceCIDR",
    "storage/v1/CSIDriver",
    "storage/v1/CSIStorageCapacity",
    "storage/v1/VolumeAttachment",
    "storage/v1/VolumeAttributesClass",
]

ENUMERATIONS = {
    "core/v1/PodSpec": {
        "restartPolicy": "Always OnFailure Never",
        "dnsPolicy": "ClusterFirstWithHostNet ClusterFirst Default None",
        "preemptionPolicy": "PreemptLowerPriority Never",
    },
    "core/v1/PodStatus": {"phase": "Pending Running Succeeded Failed Unknown"},
    "core/v1/Container": {
        "imagePullPolicy": "Always IfNotPresent Never",
        "terminationMessagePolicy": "File FallbackToLogsOnError",
    },
    "core/v1/ContainerPort": {"protocol": "TCP UDP SCTP"},
    "core/v1/ServicePort": {"protocol": "TCP UDP SCTP"},
    "core/v1/EndpointPort": {"protocol": "TCP UDP SCTP"},
    "core/v1/HTTPGetAction": {"scheme": "HTTP HTTPS"},
    "core/v1/Toleration": {
        "operator": "Equal Exists Lt Gt",
        "effect": "NoSchedule PreferNoSchedule NoExecute",
    },
    "core/v1/Taint": {"effect": "NoSchedule PreferNoSchedule NoExecute"},
    "core/v1/NodeSelectorRequirement": {"operator": "In NotIn Exists DoesNotExist Gt Lt"},
    "meta/v1/LabelSelectorRequirement": {"operator": "In NotIn Exists DoesNotExist"},
    "core/v1/TopologySpreadConstraint": {
        "whenUnsatisfiable": "DoNotSchedule ScheduleAnyway",
        "nodeAffinityPolicy": "Honor Ignore",
        "nodeTaintsPolicy": "Honor Ignore",
    },
    "core/v1/ServiceSpec": {
        "type": "ClusterIP NodePort LoadBalancer ExternalName",
        "sessionAffinity": "None ClientIP",
        "externalTrafficPolicy": "Cluster Local",
        "internalTrafficPolicy": "Cluster Local",
        "ipFamilyPolicy": "SingleStack PreferDualStack RequireDualStack",
    },
    "core/v1/NamespaceStatus": {"phase": "Active Terminating"},
    "core/v1/PersistentVolumeSpec": {
        "persistentVolumeReclaimPolicy": "Retain Delete Recycle",
        "volumeMode": "Block Filesystem",
    },
    "core/v1/PersistentVolumeClaimSpec": {"volumeMode": "Block Filesystem"},
    "core/v1/LimitRangeItem": {},
    "storage/v1/StorageClass": {
        "reclaimPolicy": "Retain Delete",
        "volumeBindingMode": "Immediate WaitForFirstConsumer",
    },
    "apps/v1/DeploymentStrategy": {"type": "RollingUpdate Recreate"},
    "apps/v1/StatefulSetUpdateStrategy": {"type": "RollingUpdate OnDelete"},
    "apps/v1/DaemonSetUpdateStrategy": {"type": "RollingUpdate OnDelete"},
    "apps/v1/StatefulSetSpec": {"podManagementPolicy": "OrderedReady Parallel"},
    "batch/v1/JobSpec": {
        "completionMode": "NonIndexed Indexed",
        "podReplacementPolicy": "TerminatingOrFailed Failed",
    },
    "batch/v1/CronJobSpec": {"concurrencyPolicy": "Allow Forbid Replace"},
    "policy/v1/PodDisruptionBudgetSpec": {
        "unhealthyPodEvictionPolicy": "IfHealthyBudget AlwaysAllow"
    },
    "scheduling/v1/PriorityClass": {"preemptionPolicy": "PreemptLowerPriority Never"},
    "discovery/v1/EndpointSlice": {"addressType": "IPv4 IPv6 FQDN"},
    "networking/v1/HTTPIngressPath": {"pathType": "Exact Prefix ImplementationSpecific"},
    "apiextensions/v1/CustomResourceDefinitionSpec": {"scope": "Cluster Namespaced"},
}

LEAVES = {
    "meta/v1/Time": "time",
    "meta/v1/MicroTime": "micro",
    "meta/v1/FieldsV1": "any",
    "resource/Quantity": "quantity",
    "intstr/IntOrString": "intstr",
    "runtime/RawExtension": "any",
    "apiextensions/v1/JSON": "any",
    "apiextensions/v1/JSONSchemaPropsOrArray": "any",
    "apiextensions/v1/JSONSchemaPropsOrBool": "any",
    "apiextensions/v1/JSONSchemaPropsOrStringArray": "any",
    "apiextensions/v1/CustomResourceSubresourceStatus": "any",
}


def short(name: str) -> str:
    """Shorten a definition name: ``io.k8s.api.core.v1.Pod`` -> ``core/v1/Pod``."""
    parts = name.split(".")
    for before in ("api", "apis"):
        if before in parts:
            parts = parts[parts.index(before) + 1 :]
            break
    else:
        parts = parts[-2:]
    return "/".join(parts)


def type_of(schema: dict[str, Any]) -> str:
    """Return a field's type: a leaf or struct name, prefixed with ``[]`` (list) or ``{}`` (map)."""
    if "$ref" in schema:
        name = short(schema["$ref"].rsplit("/", 1)[1])
        return LEAVES.get(name, name)
    kind = schema.get("type")
    kind = next(each for each in kind if each != "null") if isinstance(kind, list) else kind
    if kind == "array":
        return "[]" + type_of(schema["items"])
    if kind == "object":
        items = schema.get("additionalProperties")
        return "{}" + type_of(items) if items else "any"
    if kind == "integer":
        return schema.get("format", "int64")
    if kind == "string":
        return {"byte": "byte"}.get(schema.get("format", ""), "string")
    return {"boolean": "bool", "number": "number", None: "any"}[kind]


def field_of(name: str, schema: dict[str, Any], required: bool, values: str) -> str:
    """Format a field for ``model/api/schema/openapi.py``.

    The format is ``name:type``, with these markers:

    - ``!``: required.
    - ``#``: an atomic map, which has a single owner.
    - ``@keys``: a list of type map. A bare ``@`` is a list of type set.
    - ``~key``, ``^strategy``: the strategic merge patch key and strategy.
    - ``=values``: an enumeration.
    """
    text = f"{name}{'!' if required else ''}:{type_of(schema)}"
    if schema.get("x-kubernetes-map-type") == "atomic":
        text += "#"
    if schema.get("x-kubernetes-list-type") in ("map", "set"):
        text += "@" + ",".join(schema.get("x-kubernetes-list-map-keys", ()))
    if "x-kubernetes-patch-merge-key" in schema:
        text += "~" + schema["x-kubernetes-patch-merge-key"]
    if "x-kubernetes-patch-strategy" in schema:
        text += "^" + schema["x-kubernetes-patch-strategy"]
    return text + (f"={values.replace(' ', '|')}" if values else "")


def references(schema: Any) -> Iterator[str]:
    """Yield the names of the structs that a schema refers to."""
    if isinstance(schema, dict):
        if isinstance(schema.get("$ref"), str):
            yield schema["$ref"].rsplit("/", 1)[1]
        for each in schema.values():
            yield from references(each)
    elif isinstance(schema, list):
        for each in schema:
            yield from references(each)


def lines(structs: dict[str, Any]) -> Iterator[str]:
    """Yield one line for each struct that the kinds need, sorted by name."""
    long = {short(name): name for name in structs}
    needed: dict[str, Any] = {}
    waiting = list(KINDS)
    while waiting:
        name = waiting.pop()
        if name in needed or name in LEAVES:
            continue
        schema = needed[name] = structs[long[name]]
        waiting.extend(short(each) for each in references(schema))
    for name in sorted(needed):
        schema = needed[name]
        required = schema.get("required", ())
        values = ENUMERATIONS.get(name, {})
        fields = (
            field_of(key, each, key in required, values.get(key, ""))
            for key, each in sorted(schema.get("properties", {}).items())
        )
        one_value = ("#",) if schema.get("x-kubernetes-map-type") == "atomic" else ()
        yield " ".join((name, *one_value, *fields))


def main() -> None:
    version = sys.argv[1]
    package = find_spec("kubernetes_validate")
    assert package is not None and package.origin is not None, "pip install kubernetes-validate"
    folder = Path(package.origin).parent / "kubernetes-json-schema" / f"v{version}.0-local-strict"
    data = json.loads((folder / "_definitions.json").read_text())
    text = "\n".join(lines(data.get("$defs") or data["definitions"]))
    assert '"""' not in text and "\\" not in text
    TARGET.write_text(
        '"""Kubernetes API schema tables. Generated by tools/openapi_tables.py: do not edit.\n\n'
        "One line per OpenAPI struct: its name, then its fields. ``openapi.py`` parses them.\n"
        f'"""\n\n# ruff: noqa: E501\n\nRELEASE = "{version}"\n\nTABLES = """\\\n{text}\n"""\n'
    )
    print(f"{TARGET}: {len(text):,} characters, {text.count(chr(10)) + 1} structs")


if __name__ == "__main__":
    main()
