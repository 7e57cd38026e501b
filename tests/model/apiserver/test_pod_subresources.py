"""Parts of a pod with an address of their own: debugging containers, and new sizes."""

from __future__ import annotations

from typing import Any

import pytest

from tests.model.apiserver.conftest import Client

PODS = "/api/v1/namespaces/default/pods"
MERGE = "application/strategic-merge-patch+json"


def create_pod(client: Client, resources: dict[str, Any] | None = None, **spec: Any) -> None:
    container = {"name": "web", "image": "web:1", "resources": resources or {}}
    spec = {"containers": [container], **spec}
    assert client.ask("POST", PODS, {"metadata": {"name": "a"}, "spec": spec})[0] == 201


def invalid_causes(answer: tuple[int, Any]) -> list[tuple[str, str]]:
    code, status = answer
    assert (code, status["reason"]) == (422, "Invalid")
    return [(each.get("field", ""), each["reason"]) for each in status["details"]["causes"]]


def add_ephemeral_containers(client: Client, *containers: dict[str, Any]) -> tuple[int, Any]:
    patch = {"spec": {"ephemeralContainers": list(containers)}}
    return client.ask("PATCH", f"{PODS}/a/ephemeralcontainers", patch, MERGE)


def test_ephemeral_container_can_be_added_to_a_pod(client: Client) -> None:
    """As ``kubectl debug`` does it."""
    create_pod(client)
    code, pod = add_ephemeral_containers(
        client, {"name": "sh", "image": "busybox", "targetContainerName": "web"}
    )
    assert code == 200
    (container,) = pod["spec"]["ephemeralContainers"]
    assert container["imagePullPolicy"] == "Always"
    assert (pod["metadata"]["generation"], len(pod["spec"]["containers"])) == (2, 1)
    (_, entry) = pod["metadata"]["managedFields"]
    assert entry["subresource"] == "ephemeralcontainers"
    assert list(entry["fieldsV1"]["f:spec"]) == ["f:ephemeralContainers"]


@pytest.mark.parametrize(
    ("container", "expected"),
    [
        ({"name": "web", "image": "a:1"}, ("name", "FieldValueDuplicate")),
        ({"name": "sh"}, ("image", "FieldValueRequired")),
        (
            {"name": "sh", "image": "a:1", "targetContainerName": "db"},
            ("targetContainerName", "FieldValueNotFound"),
        ),
        (
            {"name": "sh", "image": "a:1", "resources": {"limits": {"cpu": "1"}}},
            ("resources", "FieldValueForbidden"),
        ),
    ],
)
def test_ephemeral_container_rejects_forbidden_fields(
    client: Client, container: dict[str, Any], expected: tuple[str, str]
) -> None:
    create_pod(client)
    field, reason = expected
    assert invalid_causes(add_ephemeral_containers(client, container)) == [
        (f"spec.ephemeralContainers[0].{field}", reason)
    ]


def test_ephemeral_containers_need_the_subresource_and_are_permanent(client: Client) -> None:
    shell = {"name": "sh", "image": "busybox:1"}
    spec = {"containers": [{"name": "web", "image": "web:1"}], "ephemeralContainers": [shell]}
    refused = client.ask("POST", PODS, {"metadata": {"name": "a"}, "spec": spec})
    assert invalid_causes(refused) == [("spec.ephemeralContainers", "FieldValueForbidden")]
    create_pod(client)
    _, pod = add_ephemeral_containers(client, shell)
    pod["metadata"]["labels"] = {"debugged": "yes"}
    assert client.ask("PUT", f"{PODS}/a", pod)[0] == 200
    gone = pod | {"spec": pod["spec"] | {"ephemeralContainers": []}}
    gone["metadata"] = {"name": "a"}
    refused = client.ask("PUT", f"{PODS}/a/ephemeralcontainers", gone)
    assert invalid_causes(refused) == [("spec.ephemeralContainers", "FieldValueForbidden")]


def resize(client: Client, requests: dict[str, str], **container: Any) -> tuple[int, Any]:
    said = {"name": "web", "resources": {"requests": requests}, **container}
    return client.ask("PATCH", f"{PODS}/a/resize", {"spec": {"containers": [said]}}, MERGE)


def test_running_pod_is_resized_through_the_subresource(client: Client) -> None:
    create_pod(client, {"requests": {"cpu": "1", "memory": "1Gi"}})
    code, pod = resize(client, {"cpu": "2"}, image="other:1")
    assert code == 200
    (container,) = pod["spec"]["containers"]
    assert container["resources"] == {"requests": {"cpu": "2", "memory": "1Gi"}}
    assert (container["image"], pod["metadata"]["generation"]) == ("web:1", 2)
    refused = client.ask(
        "PATCH",
        f"{PODS}/a",
        {
            "spec": pod["spec"]
            | {"containers": [{"name": "web", "resources": {"requests": {"cpu": "3"}}}]}
        },
        MERGE,
    )
    assert invalid_causes(refused) == [("spec", "FieldValueForbidden")]


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ({}, {"cpu": "1"}, [("spec", "FieldValueInvalid")]),
        (
            {"cpu": "1", "memory": "1Gi"},
            {"cpu": "1", "memory": None},
            [("spec.containers[0].resources.requests", "FieldValueForbidden")],
        ),
        (
            {"cpu": "1", "ephemeral-storage": "1Gi"},
            {"ephemeral-storage": "2Gi"},
            [("spec", "FieldValueForbidden")],
        ),
    ],
    ids=["another class", "taken away", "storage"],
)
def test_invalid_resize_is_rejected(
    client: Client, before: Any, after: Any, expected: list[tuple[str, str]]
) -> None:
    create_pod(client, {"requests": before})
    assert invalid_causes(resize(client, after)) == expected


def test_resize_cannot_change_the_container_list(client: Client) -> None:
    create_pod(client, {"requests": {"cpu": "1"}})
    more = {"spec": {"containers": [{"name": "b", "image": "b:1"}]}}
    refused = client.ask("PATCH", f"{PODS}/a/resize", more, MERGE)
    assert ("spec.containers", "FieldValueForbidden") in invalid_causes(refused)


def test_resize_is_charged_to_and_limited_by_quota(client: Client) -> None:
    quotas = "/api/v1/namespaces/default/resourcequotas"
    create_pod(client, {"requests": {"cpu": "1"}})
    hard = {"requests.cpu": "2"}
    quota = {"metadata": {"name": "team"}, "spec": {"hard": hard}}
    _, quota = client.ask("POST", quotas, quota)
    counted = quota | {"status": {"hard": hard, "used": {"requests.cpu": "1"}}}
    assert client.ask("PUT", f"{quotas}/team/status", counted)[0] == 200
    code, refused = resize(client, {"cpu": "3"})
    assert (code, "exceeded quota: team" in refused["message"]) == (403, True)
    assert resize(client, {"cpu": "2"})[0] == 200
    assert client.ask("GET", f"{quotas}/team")[1]["status"]["used"] == {"requests.cpu": "2"}
