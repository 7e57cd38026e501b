"""Defaults and validation of what objects carry and nobody reads, one rule at a time."""

from __future__ import annotations

from typing import Any

import pytest

from tests.model.api.examples import (
    JOB,
    POD,
    POD_1,
    SERVICE,
    WEB,
    stored_object,
    validation_causes,
    with_value_at,
)
from wavetank.model.api.kinds import kinds_from_crd
from wavetank.model.api.object_codec import decode_object, encode_object
from wavetank.model.api.schema import openapi

VOLUMES = [{"name": "v", "emptyDir": {}}]
CLAIM = {
    "apiVersion": "v1",
    "kind": "PersistentVolumeClaim",
    "metadata": {"name": "data"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}
VOLUME = {
    "apiVersion": "v1",
    "kind": "PersistentVolume",
    "metadata": {"name": "disk"},
    "spec": {
        "accessModes": ["ReadWriteOnce"],
        "capacity": {"storage": "1Gi"},
        "hostPath": {"path": "/disk"},
    },
}
CRON = {
    "apiVersion": "batch/v1",
    "kind": "CronJob",
    "metadata": {"name": "often"},
    "spec": {"schedule": "*/5 0-6,22 * jan-mar MON", "jobTemplate": {"spec": JOB["spec"]}},
}
AGENT = {**WEB, "kind": "DaemonSet"}
DATABASE = {**WEB, "kind": "StatefulSet"}
BACKEND = {"service": {"name": "web", "port": {"number": 80}}}
INGRESS = {
    "apiVersion": "networking.k8s.io/v1",
    "kind": "Ingress",
    "metadata": {"name": "web"},
    "spec": {
        "rules": [
            {
                "host": "*.example.com",
                "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": BACKEND}]},
            }
        ]
    },
}
QUOTA = {
    "apiVersion": "v1",
    "kind": "ResourceQuota",
    "metadata": {"name": "q"},
    "spec": {"hard": {"pods": "4", "requests.cpu": "1500m"}},
}
LIMITS = {
    "apiVersion": "v1",
    "kind": "LimitRange",
    "metadata": {"name": "l"},
    "spec": {"limits": [{"type": "Container", "max": {"cpu": "2"}, "min": {"cpu": "100m"}}]},
}
SECRET = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}}
URGENT = {
    "apiVersion": "scheduling.k8s.io/v1",
    "kind": "PriorityClass",
    "metadata": {"name": "urgent"},
    "value": 10,
}
NODE = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1"}}
GOOD = [CLAIM, VOLUME, CRON, AGENT, DATABASE, INGRESS, QUOTA, LIMITS, SECRET, URGENT, NODE]


@pytest.mark.parametrize("data", GOOD, ids=lambda data: data["kind"])
def test_valid_objects_of_other_kinds_have_no_causes(data: Any) -> None:
    assert validation_causes(data) == []


def daemon_update_strategy(name: str, value: Any) -> dict[str, Any]:
    """A DaemonSet's way to replace its pods, with one of its two bounds."""
    return {"type": "RollingUpdate", "rollingUpdate": {name: value}}


CARRIED: list[tuple[Any, str, Any, str, str]] = [
    (POD, "spec.volumes", [*VOLUMES, *VOLUMES], "spec.volumes[1].name", "Duplicate"),
    (POD, "spec.volumes", [{"name": "V"}], "spec.volumes[0].name", "Invalid"),
    (
        POD,
        "spec.volumes",
        [{"name": "v", "emptyDir": {}, "hostPath": {"path": "/x"}}],
        "spec.volumes[0].hostPath",
        "Forbidden",
    ),
    (
        POD,
        f"{POD_1}.volumeMounts",
        [{"name": "v", "mountPath": "/x"}],
        "spec.containers[0].volumeMounts[0].name",
        "NotFound",
    ),
    (
        POD,
        f"{POD_1}.env",
        [{"name": "A", "value": "1", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
        "spec.containers[0].env[0].valueFrom",
        "Invalid",
    ),
    (
        POD,
        f"{POD_1}.readinessProbe",
        {"exec": {"command": ["x"]}, "tcpSocket": {"port": 1}},
        "spec.containers[0].readinessProbe.tcpSocket",
        "Forbidden",
    ),
    (
        POD,
        f"{POD_1}.ports",
        [{"containerPort": 1, "hostPort": 1}, {"containerPort": 2, "hostPort": 1}],
        "spec.containers[0].ports[1].hostPort",
        "Duplicate",
    ),
    (
        POD,
        f"{POD_1}.resources",
        {"requests": {"example.com/gpu": 1}},
        "spec.containers[0].resources.limits",
        "Required",
    ),
    (POD, "spec.dnsPolicy", "None", "spec.dnsConfig", "Required"),
    (
        WEB,
        "spec.template.spec.activeDeadlineSeconds",
        5,
        "spec.template.spec.activeDeadlineSeconds",
        "Forbidden",
    ),
    (
        AGENT,
        "spec.updateStrategy",
        daemon_update_strategy("maxUnavailable", 0),
        "spec.updateStrategy.rollingUpdate.maxUnavailable",
        "Required",
    ),
    (SERVICE, "spec.ports", [{"port": 1, "name": n} for n in "ab"], "spec.ports[1]", "Duplicate"),
    (SERVICE, "spec.clusterIP", "here", "spec.clusterIPs[0]", "Invalid"),
    (SERVICE, "spec.type", "ExternalName", "spec.externalName", "Required"),
    (CRON, "spec.schedule", "61 * * * *", "spec.schedule", "Invalid"),
    (CRON, "spec.schedule", "* * * * 7", "spec.schedule", "Invalid"),
    (CRON, "spec.schedule", "*/0 * * * *", "spec.schedule", "Invalid"),
    (CRON, "spec.schedule", "@every day", "spec.schedule", "Invalid"),
    (CLAIM, "spec.accessModes", None, "spec.accessModes", "Required"),
    (CLAIM, "spec.accessModes", ["RWO"], "spec.accessModes", "NotSupported"),
    (CLAIM, "spec.resources", {}, "spec.resources[storage]", "Required"),
    (VOLUME, "spec.hostPath", None, "spec", "Required"),
    (VOLUME, "spec.capacity", {}, "spec.capacity", "Required"),
    (INGRESS, "spec.rules", None, "spec", "Invalid"),
    (INGRESS, "spec.rules.0.host", "10.0.0.1", "spec.rules[0].host", "Invalid"),
    (
        INGRESS,
        "spec.rules.0.http.paths.0.path",
        "x",
        "spec.rules[0].http.paths[0].path",
        "Invalid",
    ),
    (QUOTA, "spec.hard", {"pods": "1500m"}, "spec.hard[pods]", "Invalid"),
    (LIMITS, "spec.limits.0.min", {"cpu": "3"}, "spec.limits[0].min[cpu]", "Invalid"),
    (SECRET, "type", "kubernetes.io/tls", "data[tls.crt]", "Required"),
    (URGENT, "value", 2 * 10**9, "value", "Forbidden"),
    (URGENT, "metadata.name", "system-mine", "metadata.name", "Forbidden"),
    (NODE, "spec.taints", [{"key": "a", "effect": "NoExecute"}] * 2, "spec.taints[1]", "Duplicate"),
]


@pytest.mark.parametrize(("data", "path", "value", "field", "reason"), CARRIED)
def test_invalid_passthrough_field_is_reported(
    data: Any, path: str, value: Any, field: str, reason: str
) -> None:
    assert (field, reason) in validation_causes(with_value_at(data, path, value))


# -- defaults -------------------------------------------------------------------------------------


def test_passthrough_fields_get_their_defaults() -> None:
    def said(path: str, value: Any, data: Any = POD) -> Any:
        found = encode_object(stored_object(with_value_at(data, path, value)))
        for key in path.split("."):
            found = found[int(key)] if key.isdecimal() else found[key]
        return found

    assert said("spec.volumes", [{"name": "v"}]) == VOLUMES
    assert said(
        "spec.volumes.0",
        {"name": "v", "configMap": {"name": "c"}},
        POD
        | {
            "spec": {**POD["spec"], "volumes": VOLUMES},  # type: ignore[dict-item]
        },
    )["configMap"] == {"name": "c", "defaultMode": 420}
    assert said(f"{POD_1}.startupProbe", {"httpGet": {"port": 1}}) == {
        "httpGet": {"port": 1, "path": "/", "scheme": "HTTP"},
        "timeoutSeconds": 1,
        "periodSeconds": 10,
        "successThreshold": 1,
        "failureThreshold": 3,
    }
    assert said("spec.updateStrategy", daemon_update_strategy("maxSurge", 1), AGENT) == {
        "type": "RollingUpdate",
        "rollingUpdate": {"maxSurge": 1, "maxUnavailable": 1},
    }
    assert said("spec.type", "NodePort", SERVICE) == "NodePort"
    ports = encode_object(stored_object(with_value_at(SERVICE, "spec.type", "NodePort")))["spec"]
    assert (ports["internalTrafficPolicy"], ports["externalTrafficPolicy"]) == ("Cluster",) * 2
    bounds = encode_object(stored_object(LIMITS))["spec"]["limits"][0]
    assert bounds["default"] == bounds["defaultRequest"] == {"cpu": "2"}


def test_host_network_defaults_host_port_to_container_port() -> None:
    listening = with_value_at(POD, f"{POD_1}.ports", [{"containerPort": 80}])
    assert stored_object(listening).spec.containers[0].ports[0].host_port == 0
    pod = stored_object(with_value_at(listening, "spec.hostNetwork", True))
    assert pod.spec.containers[0].ports[0].host_port == 80


def test_secret_string_data_is_stored_as_data() -> None:
    secret = stored_object({**SECRET, "data": {"a": "YQ=="}, "stringData": {"b": "b"}})
    assert dict(secret.data) == {"a": "YQ==", "b": "Yg=="}
    assert "stringData" not in encode_object(secret)


def test_hpa_v1_is_stored_as_v2() -> None:
    scaler = {
        "apiVersion": "autoscaling/v1",
        "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": "web"},
        "spec": {"scaleTargetRef": {"kind": "Deployment", "name": "web"}, "maxReplicas": 3},
    }
    for given, percent in ((None, 80), (60, 60)):
        data = (
            scaler
            if given is None
            else with_value_at(scaler, "spec.targetCPUUtilizationPercentage", given)
        )
        kept = encode_object(stored_object(data))
        assert kept["apiVersion"] == "autoscaling/v2"
        assert kept["spec"]["metrics"][0]["resource"]["target"]["averageUtilization"] == percent
        assert not list(
            openapi.validate_against_openapi(kept, "autoscaling/v2/HorizontalPodAutoscaler")
        )


def test_namespace_gets_its_name_label_and_lease_no_default_duration() -> None:
    namespace = stored_object(
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}
    )
    assert dict(namespace.metadata.labels) == {"kubernetes.io/metadata.name": "shop"}
    lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "x"}}
    assert stored_object(lease).spec.lease_duration_seconds is None


def test_custom_resource_round_trips_any_field_its_crd_allows() -> None:
    definition = {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": "nodes.fleet.example.org"},
        "spec": {
            "group": "fleet.example.org",
            "scope": "Cluster",
            "names": {"plural": "nodes", "kind": "Node"},
            "versions": [{"name": "v1", "served": True, "storage": True}],
        },
    }
    defined = dict(kinds_from_crd(decode_object(definition)))
    data = {
        "apiVersion": "fleet.example.org/v1",
        "kind": "Node",
        "metadata": {"name": "big"},
        "spec": [1, 2.5, None],
        "status": "fine",
    }
    assert encode_object(decode_object(data, defined)) == data
