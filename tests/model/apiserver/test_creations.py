"""Creations and changes over HTTP: what is refused with which cause, and what is mended."""

from __future__ import annotations

from typing import Any

import pytest

from tests.model.apiserver.conftest import Client

NS = "namespaces/default"
LABELS = {"a": "b"}
CONTAINERS = [{"name": "c", "image": "i"}]
SHELLS = [{"name": "sh", "image": "i"}]
PODS, SERVICES, JOBS = f"/api/v1/{NS}/pods", f"/api/v1/{NS}/services", f"/apis/batch/v1/{NS}/jobs"
SPECS: dict[str, dict[str, Any]] = {
    PODS: {"containers": CONTAINERS},
    SERVICES: {"type": "LoadBalancer", "ports": [{"port": 80}]},
    JOBS: {
        "template": {
            "metadata": {"labels": LABELS},
            "spec": {"containers": CONTAINERS, "restartPolicy": "Never"},
        }
    },
    "/api/v1/namespaces": {},
}
FILE = {"name": "v", "downwardAPI": {"items": [{"path": "x"}]}}


@pytest.mark.parametrize(
    ("path", "key", "value", "field", "reason"),
    [
        (PODS, "os", {"name": "beos"}, "os", "NotSupported"),
        (PODS, "volumes", [FILE], "volumes[0].downwardAPI", "Required"),
        (PODS, "ephemeralContainers", SHELLS, "ephemeralContainers", "Forbidden"),
        (SERVICES, "externalIPs", ["127.0.0.1"], "externalIPs[0]", "Invalid"),
        (SERVICES, "externalIPs", ["fe80::1"], "externalIPs[0]", "Invalid"),
        (SERVICES, "loadBalancerSourceRanges", ["x"], "LoadBalancerSourceRanges[0]", "Invalid"),
        (SERVICES, "loadBalancerClass", "A B", "loadBalancerClass", "Invalid"),
        (SERVICES, "trafficDistribution", "Far", "trafficDistribution", "NotSupported"),
        (JOBS, "selector", {"matchLabels": LABELS}, "selector", "Invalid"),
        (JOBS, "manualSelector", True, "selector", "Required"),
        (JOBS, "managedBy", "me", "managedBy", "Invalid"),
        (JOBS, "successPolicy", {"rules": []}, "successPolicy", "Invalid"),
        ("/api/v1/namespaces", "finalizers", ["x"], "finalizers", "Invalid"),
    ],
)
def test_invalid_create_is_rejected_for_one_field(
    client: Client, path: str, key: str, value: Any, field: str, reason: str
) -> None:
    code, status = client.ask(
        "POST", path, {"metadata": {"name": "a"}, "spec": SPECS[path] | {key: value}}
    )
    found = [(each["field"], each["reason"]) for each in status["details"]["causes"]]
    assert (code, found) == (422, [(f"spec.{field}", f"FieldValue{reason}")])


def test_a_job_may_bring_a_selector_that_selects_its_pods(client: Client) -> None:
    for number, (chosen, code) in enumerate(((LABELS, 201), ({"a": "c"}, 422))):
        manual = {"manualSelector": True, "selector": {"matchLabels": chosen}}
        job = {"metadata": {"name": f"a{number}"}, "spec": SPECS[JOBS] | manual}
        assert client.ask("POST", JOBS, job)[0] == code


def test_a_registry_secret_holds_json(client: Client) -> None:
    secret = {"metadata": {"name": "a"}, "type": "kubernetes.io/dockerconfigjson"}
    for text, code in (("bm8=", 422), ("W10=", 422), ("e30=", 201)):
        data = {"data": {".dockerconfigjson": text}}
        assert client.ask("POST", f"/api/v1/{NS}/secrets", secret | data)[0] == code


def test_cluster_scoped_object_drops_its_namespace(client: Client) -> None:
    metadata = {"name": "a", "namespace": "elsewhere"}
    code, made = client.ask("POST", "/api/v1/namespaces", {"metadata": metadata})
    assert code == 201 and "namespace" not in made["metadata"]


@pytest.mark.parametrize(
    ("path", "spec", "key", "value"),
    [
        (SERVICES, {"loadBalancerClass": "a/b"}, "spec.loadBalancerClass", "a/c"),
        (JOBS, {}, "spec.managedBy", "example.com/me"),
        (PODS, {}, "metadata.deletionTimestamp", "2026-12-17T08:00:00Z"),
    ],
)
def test_immutable_field_cannot_be_changed(
    client: Client, path: str, spec: dict[str, Any], key: str, value: Any
) -> None:
    _, made = client.ask("POST", path, {"metadata": {"name": "a"}, "spec": SPECS[path] | spec})
    part, name = key.split(".")
    made[part][name] = value
    code, status = client.ask("PUT", f"{path}/a", made)
    assert (code, {each["field"] for each in status["details"]["causes"]}) == (422, {key})


@pytest.mark.parametrize("metadata", [{"name": "b"}, {"namespace": "elsewhere"}, None])
def test_patch_cannot_rename_an_object(client: Client, metadata: Any) -> None:
    client.ask("POST", PODS, {"metadata": {"name": "a"}, "spec": SPECS[PODS]})
    kind = "application/merge-patch+json"
    code, status = client.ask("PATCH", f"{PODS}/a", {"metadata": metadata}, kind)
    assert (code, status["reason"]) == (400, "BadRequest")
    assert client.ask("PATCH", f"{PODS}/a", {"metadata": {"namespace": None}}, kind)[0] == 200
