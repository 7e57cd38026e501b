"""Objects that Kubernetes refuses, one fault each: which field it names, and for which reason.

Read off ``pkg/apis/*/validation``. A line is the object, where it is spoilt and how, and the cause.
"""

from __future__ import annotations

from typing import Any

import pytest

from tests.model.api.examples import (
    BUDGET,
    JOB,
    POD,
    POD_1,
    SERVICE,
    WEB,
    stored_object,
    validation_causes,
    with_value_at,
)
from tests.model.api.test_passthrough_fields import (
    AGENT,
    CLAIM,
    CRON,
    DATABASE,
    INGRESS,
    NODE,
    SECRET,
    URGENT,
    VOLUME,
)
from wavetank.model.api.kinds import validate_object_update

C = "spec.containers[0]"
SIDE = with_value_at(POD, "spec.initContainers", [{"name": "i", "image": "i"}])
SCALER = {
    "apiVersion": "autoscaling/v2",
    "kind": "HorizontalPodAutoscaler",
    "metadata": {"name": "web"},
    "spec": {"scaleTargetRef": {"kind": "Deployment", "name": "web"}, "maxReplicas": 3},
}
INDEXED = with_value_at(with_value_at(JOB, "spec.completionMode", "Indexed"), "spec.completions", 2)
CLASS = {
    "apiVersion": "storage.k8s.io/v1",
    "kind": "StorageClass",
    "metadata": {"name": "fast"},
    "provisioner": "example.com/disks",
}
WEIGHT_0 = {"weight": 0, "preference": {"matchExpressions": [{"key": "a", "operator": "Exists"}]}}
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
ASKED = {"httpGet": {"port": 80}}


def metric(**source: Any) -> list[Any]:
    return [{"type": "Resource", "resource": {"name": "cpu", "target": source}}]


Case = tuple[Any, str, Any, str, str]

OF_PODS: list[Case] = [
    (POD, f"{POD_1}.livenessProbe", {"periodSeconds": 5}, f"{C}.livenessProbe", "Required"),
    (POD, f"{POD_1}.startupProbe", {"periodSeconds": 5}, f"{C}.startupProbe", "Required"),
    (
        POD,
        f"{POD_1}.readinessProbe",
        {"tcpSocket": {"port": 0}},
        f"{C}.readinessProbe.tcpSocket.port",
        "Invalid",
    ),
    (
        POD,
        f"{POD_1}.readinessProbe",
        {"exec": {}},
        f"{C}.readinessProbe.exec.command",
        "Required",
    ),
    (
        POD,
        f"{POD_1}.readinessProbe",
        ASKED | {"terminationGracePeriodSeconds": 5},
        f"{C}.readinessProbe.terminationGracePeriodSeconds",
        "Invalid",
    ),
    (
        SIDE,
        "spec.initContainers.0.readinessProbe",
        ASKED,
        "spec.initContainers[0].readinessProbe",
        "Forbidden",
    ),
    (
        SIDE,
        "spec.initContainers.0.lifecycle",
        {"preStop": {"exec": {"command": ["x"]}}},
        "spec.initContainers[0].lifecycle",
        "Forbidden",
    ),
    (
        SIDE,
        "spec.initContainers.0.restartPolicy",
        "Sometimes",
        "spec.initContainers[0].restartPolicy",
        "NotSupported",
    ),
    (SIDE, "spec.initContainers.0.name", "c", "spec.initContainers[0].name", "Duplicate"),
    (POD, f"{POD_1}.restartPolicy", "Daily", f"{C}.restartPolicy", "NotSupported"),
    (POD, f"{POD_1}.lifecycle", {"preStop": {}}, f"{C}.lifecycle.preStop", "Required"),
    (POD, f"{POD_1}.imagePullPolicy", "Daily", f"{C}.imagePullPolicy", "NotSupported"),
    (
        POD,
        f"{POD_1}.ports",
        [{"containerPort": 1, "protocol": "ICMP"}],
        f"{C}.ports[0].protocol",
        "NotSupported",
    ),
    (
        POD,
        f"{POD_1}.resources",
        {"limits": {"gpu": 1}},
        f"{C}.resources.limits[gpu]",
        "Invalid",
    ),
    (
        POD,
        f"{POD_1}.resources",
        {"limits": {"example.com/gpu": "500m"}},
        f"{C}.resources.limits[example.com/gpu]",
        "Invalid",
    ),
    (
        POD,
        f"{POD_1}.resources",
        {"limits": {"hugepages-2Mi": "2Mi"}},
        f"{C}.resources",
        "Forbidden",
    ),
    (POD, f"{POD_1}.env", [{"name": "A=B"}], f"{C}.env[0].name", "Invalid"),
    (POD, f"{POD_1}.env", [{"name": "A", "valueFrom": {}}], f"{C}.env[0].valueFrom", "Invalid"),
    (
        POD,
        f"{POD_1}.env",
        [{"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "metadata.labels"}}}],
        f"{C}.env[0].valueFrom.fieldRef.fieldPath",
        "NotSupported",
    ),
    (
        POD,
        f"{POD_1}.env",
        [{"name": "A", "valueFrom": {"secretKeyRef": {"name": "s"}}}],
        f"{C}.env[0].valueFrom.secretKeyRef.key",
        "Required",
    ),
    (POD, f"{POD_1}.envFrom", [{"prefix": "A"}], f"{C}.envFrom", "Invalid"),
    (
        POD,
        f"{POD_1}.securityContext",
        {"runAsUser": -1},
        f"{C}.securityContext.runAsUser",
        "Invalid",
    ),
    (POD, "spec.restartPolicy", "Often", "spec.restartPolicy", "NotSupported"),
    (POD, "spec.dnsPolicy", "Some", "spec.dnsPolicy", "NotSupported"),
    (POD, "spec.nodeName", "N 1", "spec.nodeName", "Invalid"),
    (POD, "spec.hostAliases", [{"ip": "here"}], "spec.hostAliases[0].ip", "Invalid"),
    (POD, "spec.schedulingGates", [{"name": "a"}] * 2, "spec.schedulingGates[1]", "Duplicate"),
    (
        POD,
        "spec.volumes",
        [{"name": "v", "secret": {}}],
        "spec.volumes[0].secret.secretName",
        "Required",
    ),
    (
        POD,
        "spec.volumes",
        [{"name": "v", "configMap": {"name": "c", "items": [{"key": "k", "path": "../x"}]}}],
        "spec.volumes[0].configMap.items[0].path",
        "Invalid",
    ),
    (
        POD,
        "spec.volumes",
        [{"name": "v", "hostPath": {"path": "/x", "type": "Disk"}}],
        "spec.volumes[0].hostPath.type",
        "NotSupported",
    ),
    (
        POD,
        "spec.affinity",
        {"nodeAffinity": {PREFERRED: [WEIGHT_0]}},
        f"spec.affinity.nodeAffinity.{PREFERRED}[0].weight",
        "Invalid",
    ),
    (
        POD,
        "spec.affinity",
        {"podAffinity": {PREFERRED: [{"weight": 1, "podAffinityTerm": {"topologyKey": ""}}]}},
        f"spec.affinity.podAffinity.{PREFERRED}[0].podAffinityTerm.topologyKey",
        "Required",
    ),
    (
        POD,
        "spec.tolerations",
        [{"key": "a", "operator": "Like"}],
        "spec.tolerations[0].operator",
        "NotSupported",
    ),
    (POD, "metadata.finalizers", ["mine"], "metadata.finalizers[0]", "Invalid"),
    (
        POD,
        "metadata.finalizers",
        ["orphan", "foregroundDeletion"],
        "metadata.finalizers",
        "Invalid",
    ),
    (
        POD,
        "metadata.ownerReferences",
        [{"kind": "ReplicaSet", "name": "w", "uid": "1"}],
        "metadata.ownerReferences[0].apiVersion",
        "Required",
    ),
]

OF_WORKLOADS: list[Case] = [
    (WEB, "spec.selector", None, "spec.selector", "Required"),
    (WEB, "spec.strategy", {"type": "Slow"}, "spec.strategy", "NotSupported"),
    (WEB, "spec.template.metadata.labels.b", "c d", "spec.template.labels", "Invalid"),
    (
        WEB,
        "spec.selector.matchExpressions",
        [{"key": "app", "operator": "Like"}],
        "spec.selector.matchExpressions[0].operator",
        "Invalid",
    ),
    (DATABASE, "spec.podManagementPolicy", "All", "spec.podManagementPolicy", "Invalid"),
    (DATABASE, "spec.updateStrategy", {"type": "Slow"}, "spec.updateStrategy", "Invalid"),
    (
        DATABASE,
        "spec.updateStrategy",
        {"rollingUpdate": {"partition": -1}},
        "spec.updateStrategy.rollingUpdate.partition",
        "Invalid",
    ),
    (
        AGENT,
        "spec.updateStrategy",
        {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 1}},
        "spec.updateStrategy.rollingUpdate.maxSurge",
        "Invalid",
    ),
    (JOB, "spec.completionMode", "Odd", "spec.completionMode", "NotSupported"),
    (JOB, "spec.backoffLimitPerIndex", 1, "spec.backoffLimitPerIndex", "Invalid"),
    (INDEXED, "spec.maxFailedIndexes", 1, "spec.backoffLimitPerIndex", "Required"),
    (
        JOB,
        "spec.podFailurePolicy",
        {"rules": [{"action": "Ignore"}]},
        "spec.podFailurePolicy.rules[0]",
        "Invalid",
    ),
    (CRON, "spec.schedule", "", "spec.schedule", "Required"),
    (CRON, "spec.concurrencyPolicy", "Both", "spec.concurrencyPolicy", "NotSupported"),
    (
        CRON,
        "spec.jobTemplate.spec.selector",
        {"matchLabels": {"a": "b"}},
        "spec.jobTemplate.spec.selector",
        "Invalid",
    ),
    (SCALER, "spec.minReplicas", 0, "spec.minReplicas", "Invalid"),
    (SCALER, "spec.metrics", [{"type": "Pods"}], "spec.metrics[0].pods", "Required"),
    (
        SCALER,
        "spec.metrics",
        metric(type="Utilization"),
        "spec.metrics[0].resource.target.averageUtilization",
        "Required",
    ),
    (
        SCALER,
        "spec.behavior",
        {"scaleUp": {"policies": [{"type": "Pods", "value": 0, "periodSeconds": 15}]}},
        "spec.behavior.scaleUp.policies[0].value",
        "Invalid",
    ),
    (
        BUDGET,
        "spec.unhealthyPodEvictionPolicy",
        "Never",
        "spec.unhealthyPodEvictionPolicy",
        "NotSupported",
    ),
]

OF_OTHERS: list[Case] = [
    (SERVICE, "spec.type", "Other", "spec.type", "NotSupported"),
    (SERVICE, "spec.ports.0.protocol", "ICMP", "spec.ports[0].protocol", "NotSupported"),
    (SERVICE, "spec.sessionAffinity", "Cookie", "spec.sessionAffinity", "NotSupported"),
    (SERVICE, "spec.externalTrafficPolicy", "Local", "spec.externalTrafficPolicy", "Invalid"),
    (SERVICE, "spec.ipFamilies", ["IPv5"], "spec.ipFamilies[0]", "NotSupported"),
    (SERVICE, "spec.ipFamilyPolicy", "Dual", "spec.ipFamilyPolicy", "NotSupported"),
    (SERVICE, "spec.clusterIPs", ["10.0.0.9"], "spec.clusterIPs", "Invalid"),
    (
        with_value_at(SERVICE, "spec.clusterIP", "10.0.0.9"),
        "spec.clusterIPs",
        ["10.0.0.9", "10.0.0.8"],
        "spec.clusterIPs",
        "Invalid",
    ),
    (
        INGRESS,
        "spec.rules.0.http.paths.0.backend",
        {},
        "spec.rules[0].http.paths[0].backend",
        "Invalid",
    ),
    (
        INGRESS,
        "spec.rules.0.http.paths.0.pathType",
        None,
        "spec.rules[0].http.paths[0].pathType",
        "Required",
    ),
    (NODE, "spec.taints", [{"key": "a", "effect": "No"}], "spec.taints[0].effect", "NotSupported"),
    (SECRET, "type", "kubernetes.io/basic-auth", "data[username]", "Required"),
    (CLASS, "volumeBindingMode", "Later", "volumeBindingMode", "NotSupported"),
    (VOLUME, "spec.nfs", {"server": "s", "path": "/x"}, "spec.nfs", "Forbidden"),
    (
        CLAIM,
        "spec.accessModes",
        ["ReadWriteOncePod", "ReadWriteOnce"],
        "spec.accessModes",
        "Forbidden",
    ),
]


@pytest.mark.parametrize(
    ("data", "path", "value", "field", "reason"), OF_PODS + OF_WORKLOADS + OF_OTHERS
)
def test_invalid_object_is_rejected_with_field_and_reason(
    data: Any, path: str, value: Any, field: str, reason: str
) -> None:
    assert (field, reason) in validation_causes(with_value_at(data, path, value))


BOUND = with_value_at(CLAIM, "status", {"phase": "Bound"})

CHANGES: list[Case] = [
    (DATABASE, "spec.serviceName", "other", "spec", "Forbidden"),
    (CLAIM, "spec.storageClassName", "fast", "", ""),
    (CLAIM, "spec.accessModes", ["ReadWriteMany"], "spec", "Forbidden"),
    (BOUND, "spec.resources.requests.storage", "2Gi", "", ""),
    (
        BOUND,
        "spec.resources.requests.storage",
        "1Mi",
        "spec.resources.requests.storage",
        "Forbidden",
    ),
    (VOLUME, "spec.hostPath.path", "/y", "spec.persistentvolumesource", "Forbidden"),
    (CLASS, "parameters", {"type": "ssd"}, "parameters", "Forbidden"),
    (URGENT, "value", 5, "value", "Forbidden"),
    (POD, "spec.activeDeadlineSeconds", 5, "", ""),
    (
        with_value_at(POD, "spec.activeDeadlineSeconds", 5),
        "spec.activeDeadlineSeconds",
        9,
        "spec.activeDeadlineSeconds",
        "Invalid",
    ),
    (
        with_value_at(POD, "spec.tolerations", [{"key": "a", "operator": "Exists"}]),
        "spec.tolerations",
        None,
        "spec.tolerations",
        "Forbidden",
    ),
    (POD, "spec.schedulingGates", [{"name": "a"}], "spec.schedulingGates[0].name", "Forbidden"),
    (
        with_value_at(POD, "spec.schedulingGates", [{"name": "a"}]),
        "spec.schedulingGates",
        None,
        "",
        "",
    ),
]


@pytest.mark.parametrize(("data", "path", "value", "field", "reason"), CHANGES)
def test_update_is_accepted_or_rejected_with_field_and_reason(
    data: Any, path: str, value: Any, field: str, reason: str
) -> None:
    found = validate_object_update(
        stored_object(data), stored_object(with_value_at(data, path, value))
    )
    reported = [(cause.field, cause.reason.removeprefix("FieldValue")) for cause in found]
    assert reported == ([(field, reason)] if field else [])
