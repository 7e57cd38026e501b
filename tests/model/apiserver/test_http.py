"""Requests and answers of the API server, as clients see them."""

from __future__ import annotations

from typing import Any

import pytest

from tests.model.apiserver.conftest import Client

CONFIGS = "/api/v1/namespaces/default/configmaps"
SERVICES = "/api/v1/namespaces/default/services"
PODS = "/api/v1/namespaces/default/pods"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
MERGE = "application/merge-patch+json"
APPLY = "application/apply-patch+yaml"

POD: dict[str, Any] = {"containers": [{"name": "web", "image": "web:1"}]}


def config_map(name: str, **labels: str) -> dict[str, Any]:
    return {"metadata": {"name": name, "labels": labels}}


def deployment(replicas: int = 2) -> dict[str, Any]:
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": POD}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web"},
        "spec": spec,
    }


@pytest.mark.parametrize(
    ("method", "path", "body", "kind", "code", "reason"),
    [
        ("GET", "/nowhere", None, "", 404, "NotFound"),
        ("GET", "/api/v1/nothings", None, "", 404, "NotFound"),
        ("GET", f"{CONFIGS}/a/b/c/d", None, "", 404, "NotFound"),
        ("PUT", CONFIGS, {}, "application/json", 405, "MethodNotAllowed"),
        ("BREW", CONFIGS, {}, "application/json", 405, "MethodNotAllowed"),
        ("POST", CONFIGS, "{", "application/json", 400, "BadRequest"),
        ("POST", CONFIGS, "[" * 100_000, "application/json", 400, "BadRequest"),
        ("POST", CONFIGS, "9" * 5_000, "application/json", 400, "BadRequest"),
        ("POST", CONFIGS, '{"data": NaN}', "application/json", 400, "BadRequest"),
        ("POST", CONFIGS, {"data": 1}, "application/json", 400, "BadRequest"),
        ("POST", CONFIGS, {"metadata": 7}, "application/json", 400, "BadRequest"),
        ("POST", CONFIGS, {"kind": "Pod"}, "application/json", 400, "BadRequest"),
        ("POST", CONFIGS, "a: 1", "application/yaml", 415, "UnsupportedMediaType"),
        ("POST", CONFIGS, {}, "application/json", 422, "Invalid"),
        ("POST", f"{CONFIGS}?dryRun=Some", config_map("a"), "application/json", 422, "Invalid"),
        ("GET", f"{CONFIGS}?labelSelector=a+in+b", None, "", 400, "BadRequest"),
        ("GET", f"{CONFIGS}?fieldSelector=data.x%3D1", None, "", 400, "BadRequest"),
        ("GET", f"{CONFIGS}?limit=many", None, "", 400, "BadRequest"),
        ("GET", f"{CONFIGS}?resourceVersion=900", None, "", 504, "Timeout"),
        ("GET", f"{CONFIGS}?continue=what", None, "", 400, "BadRequest"),
        ("POST", "/api/v1/namespaces/no/pods", {}, "application/json", 404, "NotFound"),
    ],
)
def test_every_failure_response_is_a_status(
    client: Client, method: str, path: str, body: Any, kind: str, code: int, reason: str
) -> None:
    answered, status = client.ask(method, path, body, kind)
    assert (answered, status["kind"], status["code"]) == (code, "Status", code)
    assert (status["reason"], status["status"]) == (reason, "Failure")


def test_dry_run_returns_the_result_and_writes_nothing(client: Client) -> None:
    code, made = client.ask("POST", f"{DEPLOYMENTS}?dryRun=All", deployment())
    assert (code, made["spec"]["revisionHistoryLimit"]) == (201, 10)
    assert client.ask("GET", f"{DEPLOYMENTS}/web")[0] == 404
    client.ask("POST", DEPLOYMENTS, deployment())
    _, changed = client.ask(
        "PATCH", f"{DEPLOYMENTS}/web?dryRun=All", {"spec": {"replicas": 9}}, MERGE
    )
    assert changed["spec"]["replicas"] == 9
    assert client.ask("GET", f"{DEPLOYMENTS}/web")[1]["spec"]["replicas"] == 2


def test_an_unknown_field_is_dropped_or_refused(client: Client) -> None:
    typo = config_map("a") | {"dataa": {"x": "1"}}
    assert client.ask("POST", f"{CONFIGS}?fieldValidation=Strict", typo)[0] == 400
    code, made = client.ask("POST", CONFIGS, typo)
    assert (code, "dataa" in made) == (201, False)


def test_paginated_list_is_a_consistent_snapshot(client: Client) -> None:
    for name in "abc":
        client.ask("POST", CONFIGS, config_map(name))
    _, first = client.ask("GET", f"{CONFIGS}?limit=2")
    assert first["metadata"]["remainingItemCount"] == 1
    client.ask("DELETE", f"{CONFIGS}/c")
    token = first["metadata"]["continue"]
    _, rest = client.ask("GET", f"{CONFIGS}?limit=2&continue={token}")
    assert [each["metadata"]["name"] for each in rest["items"]] == ["c"]
    assert rest["metadata"]["resourceVersion"] == first["metadata"]["resourceVersion"]


def test_list_by_name_reads_a_single_key(client: Client) -> None:
    """``MatchesSingle``: the store gets that key, so there is never more, whatever the limit."""
    for name in "ab":
        client.ask("POST", CONFIGS, config_map(name))
    _, found = client.ask("GET", f"{CONFIGS}?fieldSelector=metadata.name%3Da&limit=1")
    assert [each["metadata"]["name"] for each in found["items"]] == ["a"]
    assert "continue" not in found["metadata"]


def test_a_list_can_be_of_an_older_version_until_that_is_compacted(client: Client) -> None:
    client.ask("POST", CONFIGS, config_map("a"))
    then = client.server.store.revision
    client.ask("POST", CONFIGS, config_map("b"))
    address = f"{CONFIGS}?resourceVersion={then}&resourceVersionMatch=Exact"
    assert [each["metadata"]["name"] for each in client.ask("GET", address)[1]["items"]] == ["a"]
    client.server.store = client.server.store.compact(client.server.store.revision)
    assert client.ask("GET", address)[1]["reason"] == "Expired"


def test_delete_collection_deletes_only_selected_objects(client: Client) -> None:
    client.ask("POST", CONFIGS, config_map("a", app="web"))
    client.ask("POST", CONFIGS, config_map("b", app="db"))
    _, gone = client.ask("DELETE", f"{CONFIGS}?labelSelector=app%3Dweb")
    assert [each["metadata"]["name"] for each in gone["items"]] == ["a"]
    left = client.ask("GET", CONFIGS)[1]["items"]
    assert [each["metadata"]["name"] for each in left] == ["b"]


def test_update_with_a_stale_resource_version_is_a_conflict(client: Client) -> None:
    _, made = client.ask("POST", CONFIGS, config_map("a"))
    assert client.ask("PUT", f"{CONFIGS}/a", made | {"data": {"x": "1"}})[0] == 200
    code, status = client.ask("PUT", f"{CONFIGS}/a", made | {"data": {"x": "2"}})
    assert (code, status["reason"]) == (409, "Conflict")


def test_update_creates_a_lease_but_not_a_config_map(client: Client) -> None:
    lease = "/apis/coordination.k8s.io/v1/namespaces/default/leases/a"
    assert client.ask("PUT", lease, config_map("a"))[0] == 201
    assert client.ask("PUT", lease, config_map("a"))[0] == 422  # it has to say on which version
    assert client.ask("PUT", f"{CONFIGS}/a", config_map("a"))[0] == 404


# -- Services -------------------------------------------------------------------------------------


def service(name: str, **spec: Any) -> dict[str, Any]:
    return {"metadata": {"name": name}, "spec": {"ports": [{"port": 80}], **spec}}


def test_cluster_ips_are_allocated_uniquely_and_released(client: Client) -> None:
    first = client.ask("POST", SERVICES, service("a"))[1]["spec"]["clusterIP"]
    second = client.ask("POST", SERVICES, service("b"))[1]["spec"]["clusterIP"]
    assert first != second
    code, status = client.ask("POST", SERVICES, service("c", clusterIP=first))
    assert (code, status["details"]["causes"][0]["field"]) == (422, "spec.clusterIPs")
    client.ask("DELETE", f"{SERVICES}/a")
    assert client.ask("POST", SERVICES, service("c", clusterIP=first))[0] == 201


def test_node_port_is_released_when_the_service_type_changes(client: Client) -> None:
    _, made = client.ask("POST", SERVICES, service("a", type="NodePort"))
    port = made["spec"]["ports"][0]["nodePort"]
    assert 30000 <= port <= 32767
    _, changed = client.ask("PATCH", f"{SERVICES}/a", {"spec": {"type": "ClusterIP"}}, MERGE)
    assert "nodePort" not in changed["spec"]["ports"][0]
    assert changed["spec"]["clusterIP"] == made["spec"]["clusterIP"]
    same_port = service("b", type="NodePort", ports=[{"port": 80, "nodePort": port}])
    assert client.ask("POST", SERVICES, same_port)[0] == 201


# -- subresources ---------------------------------------------------------------------------------


def test_a_scale_changes_the_replicas_and_nothing_else(client: Client) -> None:
    client.ask("POST", DEPLOYMENTS, deployment(2))
    _, scale = client.ask("GET", f"{DEPLOYMENTS}/web/scale")
    assert (scale["spec"]["replicas"], scale["status"]["selector"]) == (2, "app=web")
    scale["spec"]["replicas"] = 5
    assert client.ask("PUT", f"{DEPLOYMENTS}/web/scale", scale)[0] == 200
    assert client.ask("PUT", f"{DEPLOYMENTS}/web/scale", scale)[0] == 409
    assert client.ask("GET", f"{DEPLOYMENTS}/web")[1]["spec"]["replicas"] == 5
    many = {"metadata": {"name": "web"}, "spec": {"replicas": "many"}}
    assert client.ask("PUT", f"{DEPLOYMENTS}/web/scale", many)[0] == 400
    patch = "application/merge-patch+json"
    assert client.ask("PATCH", f"{DEPLOYMENTS}/web/scale", many, patch)[0] == 422


def test_pod_gets_admission_defaults_and_is_bound_once(client: Client) -> None:
    _, pod = client.ask("POST", PODS, {"metadata": {"name": "a"}, "spec": POD})
    assert [each["tolerationSeconds"] for each in pod["spec"]["tolerations"]] == [300, 300]
    binding = {"metadata": {"name": "a"}, "target": {"kind": "Node", "name": "n1"}}
    assert client.ask("POST", f"{PODS}/a/binding", binding)[0] == 201
    assert client.ask("POST", f"{PODS}/a/binding", binding)[0] == 409
    _, bound = client.ask("GET", f"{PODS}/a")
    assert bound["spec"]["nodeName"] == "n1"
    assert bound["status"]["conditions"][0]["type"] == "PodScheduled"


def test_terminating_namespace_rejects_creates_until_finalized(client: Client) -> None:
    client.ask("POST", "/api/v1/namespaces", {"metadata": {"name": "old"}})
    assert client.ask("DELETE", "/api/v1/namespaces/old")[1]["status"]["phase"] == "Terminating"
    code, status = client.ask("POST", "/api/v1/namespaces/old/configmaps", config_map("a"))
    assert (code, status["details"]["causes"][0]["reason"]) == (403, "NamespaceTerminating")
    client.ask("PUT", "/api/v1/namespaces/old/finalize", {"metadata": {"name": "old"}, "spec": {}})
    assert client.ask("GET", "/api/v1/namespaces/old")[0] == 404


# -- server-side apply ----------------------------------------------------------------------------


def test_managers_take_each_others_fields_only_with_force(
    client: Client,
) -> None:
    assert client.ask("PATCH", f"{DEPLOYMENTS}/web?fieldManager=a", deployment(2), APPLY)[0] == 201
    address = f"{DEPLOYMENTS}/web?fieldManager=b"
    code, status = client.ask("PATCH", address, deployment(3), APPLY)
    assert (code, status["details"]["causes"][0]["field"]) == (409, ".spec.replicas")
    code, changed = client.ask("PATCH", f"{address}&force=true", deployment(3), APPLY)
    assert (code, changed["spec"]["replicas"], changed["metadata"]["generation"]) == (200, 3, 2)


# -- custom kinds ---------------------------------------------------------------------------------


def test_a_kind_is_served_once_it_is_defined(client: Client) -> None:
    mice = "/apis/zoo.example/v1/namespaces/default/mice"
    assert client.ask("GET", mice)[0] == 404
    anything = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    schema = {"openAPIV3Schema": anything}
    versions = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
    spec = {"group": "zoo.example", "names": {"plural": "mice", "kind": "Mouse"}}
    spec |= {"scope": "Namespaced", "versions": versions}
    definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    _, made = client.ask(
        "POST", definitions, {"metadata": {"name": "mice.zoo.example"}, "spec": spec}
    )
    assert made["status"]["conditions"] is None
    _, made = client.ask("GET", f"{definitions}/mice.zoo.example")
    conditions = {each["type"]: each["status"] for each in made["status"]["conditions"]}
    assert conditions == {"NamesAccepted": "True", "Established": "True"}
    mouse = {"metadata": {"name": "m"}, "spec": {"tail": 1}, "status": {"fed": True}}
    assert client.ask("POST", mice, mouse)[1]["status"] == {"fed": True}
    (item,) = client.ask("GET", mice)[1]["items"]
    assert (item["kind"], item["spec"]) == ("Mouse", {"tail": 1})
