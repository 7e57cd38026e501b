"""Defaults and validation, one rule at a time: the field, the reason, what would be right."""

from __future__ import annotations

from typing import Any

import pytest
from attrs import evolve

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
from wavetank.model.api.kinds import validate_object_update
from wavetank.model.api.schema import openapi


@pytest.mark.parametrize("data", [POD, WEB, SERVICE, BUDGET, JOB], ids=lambda data: data["kind"])
def test_valid_object_has_no_causes(data: Any) -> None:
    assert validation_causes(data) == []
    name = openapi.struct_name_of(data["apiVersion"], data["kind"])
    assert name is not None and not list(openapi.validate_against_openapi(data, name))


CASES: list[tuple[Any, str, Any, str, str]] = [
    (POD, "metadata.name", "UPPER", "metadata.name", "Invalid"),
    (POD, "metadata.name", None, "metadata.name", "Required"),
    (POD, "metadata.labels", {"a b": ""}, "metadata.labels", "Invalid"),
    (POD, "metadata.labels", {"a": "x" * 64}, "metadata.labels", "Invalid"),
    (POD, "metadata.finalizers", ["a/b/c"], "metadata.finalizers[0]", "Invalid"),
    (POD, "spec.containers", [], "spec.containers", "Required"),
    (POD, f"{POD_1}.name", "C", "spec.containers[0].name", "Invalid"),
    (POD, f"{POD_1}.image", None, "spec.containers[0].image", "Required"),
    (POD, f"{POD_1}.image", " web", "spec.containers[0].image", "Invalid"),
    (
        POD,
        f"{POD_1}.ports",
        [{"containerPort": 0}],
        "spec.containers[0].ports[0].containerPort",
        "Required",
    ),
    (
        POD,
        f"{POD_1}.ports",
        [{"containerPort": 1, "name": "a--b"}],
        "spec.containers[0].ports[0].name",
        "Invalid",
    ),
    (
        POD,
        f"{POD_1}.resources",
        {"limits": {"cpu": "1"}, "requests": {"cpu": "2"}},
        "spec.containers[0].resources.requests",
        "Invalid",
    ),
    (
        POD,
        f"{POD_1}.resources",
        {"requests": {"memory": "-1"}},
        "spec.containers[0].resources.requests[memory]",
        "Invalid",
    ),
    (
        POD,
        f"{POD_1}.livenessProbe",
        {"successThreshold": 2},
        "spec.containers[0].livenessProbe.successThreshold",
        "Invalid",
    ),
    (POD, "spec.tolerations", [{"operator": "Equal"}], "spec.tolerations[0].operator", "Invalid"),
    (
        POD,
        "spec.tolerations",
        [{"operator": "Exists", "tolerationSeconds": 3}],
        "spec.tolerations[0].effect",
        "Invalid",
    ),
    (
        POD,
        "spec.topologySpreadConstraints",
        [{"maxSkew": 0, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule"}],
        "spec.topologySpreadConstraints[0].maxSkew",
        "Invalid",
    ),
    (
        POD,
        "spec.affinity",
        {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": ""}]}},
        "spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey",
        "Required",
    ),
    (WEB, "spec.replicas", -1, "spec.replicas", "Invalid"),
    (WEB, "spec.selector", {}, "spec.selector", "Invalid"),
    (
        WEB,
        "spec.selector",
        {"matchLabels": {"a": "b"}},
        "spec.template.metadata.labels",
        "Invalid",
    ),
    (
        WEB,
        "spec.template.spec.restartPolicy",
        "Never",
        "spec.template.spec.restartPolicy",
        "NotSupported",
    ),
    (
        WEB,
        "spec.strategy",
        {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": "0%"}},
        "spec.strategy.rollingUpdate.maxUnavailable",
        "Invalid",
    ),
    (
        WEB,
        "spec.strategy",
        {"type": "Recreate", "rollingUpdate": {"maxSurge": 1}},
        "spec.strategy.rollingUpdate",
        "Forbidden",
    ),
    (WEB, "spec.progressDeadlineSeconds", 0, "spec.progressDeadlineSeconds", "Invalid"),
    (BUDGET, "spec.minAvailable", 1, "spec", "Invalid"),
    (BUDGET, "spec.maxUnavailable", "200%", "spec.maxUnavailable", "Invalid"),
    (BUDGET, "spec.maxUnavailable", "many", "spec.maxUnavailable", "Invalid"),
    (BUDGET, "metadata.name", "a/b", "metadata.name", "Invalid"),
    (SERVICE, "metadata.name", "web.1", "metadata.name", "Invalid"),
    (SERVICE, "spec.ports", [], "spec.ports", "Required"),
    (SERVICE, "spec.ports", [{"port": 70000}], "spec.ports[0].port", "Invalid"),
    (
        SERVICE,
        "spec.ports",
        [{"name": "a", "port": 1}, {"port": 2}],
        "spec.ports[1].name",
        "Required",
    ),
    (
        JOB,
        "spec.template.spec.restartPolicy",
        "Always",
        "spec.template.spec.restartPolicy",
        "Required",
    ),
    (JOB, "spec.parallelism", -1, "spec.parallelism", "Invalid"),
]


@pytest.mark.parametrize(("data", "path", "value", "field", "reason"), CASES)
def test_invalid_field_is_reported_with_the_kubernetes_reason(
    data: Any, path: str, value: Any, field: str, reason: str
) -> None:
    assert (field, reason) in validation_causes(with_value_at(data, path, value))


MADE_JOB = with_value_at(
    with_value_at(
        with_value_at(JOB, "spec.manualSelector", True),
        "spec.template.metadata",
        {"labels": {"app": "job"}},
    ),
    "spec.selector",
    {"matchLabels": {"app": "job"}},
)
"""A Job as it is once the API server has made it: it selects its pods."""

CHANGES = [
    (POD, f"{POD_1}.image", "web:2", []),
    (POD, "spec.nodeName", "n1", ["spec"]),
    (POD, f"{POD_1}.env", [{"name": "A"}], ["spec"]),
    (POD, "spec.tolerations", [{"operator": "Exists"}], []),
    (WEB, "spec.replicas", 7, []),
    (
        WEB,
        "spec.selector.matchExpressions",
        [{"key": "app", "operator": "Exists"}],
        ["spec.selector"],
    ),
    (MADE_JOB, "spec.completions", 3, ["spec.completions"]),
]


@pytest.mark.parametrize(("data", "path", "value", "fields"), CHANGES)
def test_changed_immutable_fields_are_reported(
    data: Any, path: str, value: Any, fields: list[str]
) -> None:
    old, new = stored_object(data), stored_object(with_value_at(data, path, value))
    assert [cause.field for cause in validate_object_update(old, new)] == fields


def test_a_config_map_that_is_immutable_stays_so() -> None:
    config = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "a"},
        "data": {"x": "1"},
        "immutable": True,
    }
    old = stored_object(config)
    assert [
        c.field
        for c in validate_object_update(old, stored_object(with_value_at(config, "data.x", "2")))
    ] == ["data"]
    assert [c.field for c in validate_object_update(old, evolve(old, immutable=False))] == [
        "immutable"
    ]


# -- defaults -------------------------------------------------------------------------------------


def test_request_defaults_to_the_limit_and_sets_the_qos_class() -> None:
    limited = with_value_at(POD, f"{POD_1}.resources", {"limits": {"cpu": "1", "memory": "1Gi"}})
    pod = stored_object(limited)
    assert dict(pod.spec.containers[0].requests) == {"cpu": 1000, "memory": 2**30}
    assert pod.status.rest["qosClass"] == "Guaranteed"
    assert stored_object(POD).status.rest["qosClass"] == "BestEffort"
    some = with_value_at(POD, f"{POD_1}.resources", {"requests": {"cpu": "1"}})
    assert stored_object(some).status.rest["qosClass"] == "Burstable"


def test_a_rolling_update_has_bounds_and_recreate_has_none() -> None:
    assert stored_object(WEB).spec.strategy.rolling_update.max_surge == "25%"
    recreate = stored_object(with_value_at(WEB, "spec.strategy", {"type": "Recreate"}))
    assert recreate.spec.strategy.rolling_update is None


def test_service_target_port_defaults_to_port() -> None:
    assert stored_object(SERVICE).spec.ports[0].target_port == 80
    zero = with_value_at(SERVICE, "spec.ports.0.targetPort", 0)
    assert stored_object(zero).spec.ports[0].target_port == 80


def test_job_defaults_to_one_pod() -> None:
    spec = stored_object(JOB).spec
    assert (spec.completions, spec.parallelism, spec.backoff_limit) == (1, 1, 6)
    assert stored_object(with_value_at(JOB, "spec.completions", 3)).spec.parallelism == 1
    assert stored_object(with_value_at(JOB, "spec.parallelism", 3)).spec.completions is None


# -- the published schema -------------------------------------------------------------------------


def test_fields_know_their_keys_strategies_and_values() -> None:
    containers = openapi.struct_fields("core/v1/PodSpec")["containers"]
    assert (containers.required, containers.type) == (True, "[]core/v1/Container")
    assert (containers.list_keys, containers.merge_key) == (("name",), "name")
    assert containers.strategy == ("merge",)
    ports = openapi.struct_fields("core/v1/Container")["ports"]
    assert (ports.list_keys, ports.merge_key) == (("containerPort", "protocol"), "containerPort")
    volumes = openapi.struct_fields("core/v1/PodSpec")["volumes"]
    assert volumes.strategy == ("merge", "retainKeys")
    assert openapi.struct_fields("core/v1/PodSpec")["restartPolicy"].values == (
        "Always",
        "OnFailure",
        "Never",
    )


@pytest.mark.parametrize(
    ("path", "value", "message"),
    [
        ("spec.replica", 3, "unknown field; did you mean 'replicas'?"),
        ("spec.replicas", 2**31, "expected at most 2147483647, found 2147483648"),
        ("spec.replicas", True, "expected a whole number, found true"),
        ("spec.strategy", {"type": "Rolling"}, "expected one of RollingUpdate, Recreate"),
        ("spec.selector", None, "the field is missing"),
        ("spec.template.spec.containers.0.image", 1.5, "expected a string, found 1.5; quote it"),
        ("spec.template.spec.containers", {}, "expected a list, found an object"),
        ("metadata.labels", {"a": 1}, "expected a string, found 1; quote it"),
        ("metadata.creationTimestamp", "noon", "expected a time like"),
        ("status", {"replicas": "x"}, "expected a whole number, found 'x'"),
        ("status", {"conditions": [{}]}, ""),
    ],
)
def test_data_is_validated_against_the_schema(path: str, value: Any, message: str) -> None:
    found = list(
        openapi.validate_against_openapi(with_value_at(WEB, path, value), "apps/v1/Deployment")
    )
    if not message:
        assert not found, "nothing is missing in a status"
    else:
        assert [message in cause.message for cause in found] == [True]
