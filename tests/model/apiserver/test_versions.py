"""Objects in a version other than their storage version: read, written, patched and watched."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.model.apiserver.conftest import Client
from wavetank.model.api.conversion import convert_to_served_version, convert_to_storage_version
from wavetank.model.api.json_text import to_canonical_json

V1 = "/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers"
V2 = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"
NOTED = "autoscaling.alpha.kubernetes.io/"
MERGE, STRATEGIC = "application/merge-patch+json", "application/strategic-merge-patch+json"


def autoscaler(**spec: Any) -> dict[str, Any]:
    about = {"kind": "Deployment", "name": "web", "apiVersion": "apps/v1"}
    return {"metadata": {"name": "web"}, "spec": {"scaleTargetRef": about, "maxReplicas": 5} | spec}


def cpu_metric(percent: int) -> dict[str, Any]:
    target = {"type": "Utilization", "averageUtilization": percent}
    return {"type": "Resource", "resource": {"name": "cpu", "target": target}}


def test_an_autoscaler_is_one_object_in_two_versions(client: Client) -> None:
    code, made = client.ask("POST", V1, autoscaler(targetCPUUtilizationPercentage=60))
    assert (code, made["apiVersion"]) == (201, "autoscaling/v1")
    assert made["spec"]["targetCPUUtilizationPercentage"] == 60
    _, new = client.ask("GET", f"{V2}/web")
    assert new["spec"]["metrics"] == [cpu_metric(60)]
    change = {"spec": {"targetCPUUtilizationPercentage": 70}}
    assert client.ask("PATCH", f"{V1}/web", change, STRATEGIC)[0] == 200
    assert client.ask("GET", f"{V2}/web")[1]["spec"]["metrics"] == [cpu_metric(70)]
    (listed,) = client.ask("GET", V1)[1]["items"]
    assert listed["spec"]["targetCPUUtilizationPercentage"] == 70


def test_fields_missing_in_older_version_round_trip_as_annotations(client: Client) -> None:
    memory = {"type": "AverageValue", "averageValue": "1Gi"}
    metrics = [
        cpu_metric(80),
        {"type": "Resource", "resource": {"name": "memory", "target": memory}},
    ]
    client.ask("POST", V2, autoscaler(metrics=metrics))
    _, old = client.ask("GET", f"{V1}/web")
    assert old["spec"]["targetCPUUtilizationPercentage"] == 80
    assert '"targetAverageValue":"1Gi"' in old["metadata"]["annotations"][f"{NOTED}metrics"]
    assert client.ask("PUT", f"{V1}/web", old)[0] == 200
    _, new = client.ask("GET", f"{V2}/web")
    assert new["spec"]["metrics"] == metrics[::-1]  # upstream puts the CPU target last
    assert "annotations" not in new["metadata"]


def test_event_fields_are_renamed_in_the_events_api_group(client: Client) -> None:
    about = {"kind": "Pod", "name": "a", "namespace": "default"}
    event = {"metadata": {"name": "e"}, "involvedObject": about, "message": "gone", "count": 2}
    assert client.ask("POST", "/api/v1/namespaces/default/events", event)[0] == 201
    _, new = client.ask("GET", "/apis/events.k8s.io/v1/namespaces/default/events/e")
    assert (new["regarding"], new["note"], new["deprecatedCount"]) == (about, "gone", 2)
    elsewhere = event | {"involvedObject": about | {"namespace": "other"}}
    assert client.ask("POST", "/api/v1/namespaces/default/events", elsewhere)[0] == 422


amounts = st.sampled_from(["1", "500m", "2Gi"])
metrics_of_v2 = st.one_of(
    st.builds(cpu_metric, st.integers(1, 100)),
    st.builds(
        lambda name, amount: {
            "type": "External",
            "external": {
                "metric": {"name": name},
                "target": {"type": "Value", "value": amount},
            },
        },
        st.sampled_from(["queue", "load"]),
        amounts,
    ),
    st.builds(
        lambda amount: {
            "type": "Pods",
            "pods": {
                "metric": {"name": "hits"},
                "target": {"type": "AverageValue", "averageValue": amount},
            },
        },
        amounts,
    ),
)


@pytest.mark.slow
@given(st.lists(metrics_of_v2, min_size=1, max_size=3))
def test_version_conversion_round_trips_without_loss(metrics: list[Any]) -> None:
    kept = {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler"}
    kept |= autoscaler(metrics=metrics, behavior={"scaleUp": {"selectPolicy": "Max"}})
    there = convert_to_served_version(kept, "autoscaling/v1")
    back = convert_to_storage_version(there, "autoscaling/v2")
    found = back["spec"].pop("metrics")
    assert sorted(map(to_canonical_json, found)) == sorted(map(to_canonical_json, metrics))
    assert back["spec"]["behavior"] == {"scaleUp": {"selectPolicy": "Max"}}
