"""Evictions as clients see them: what a disruption budget allows, and how it refuses."""

from __future__ import annotations

from typing import Any

from tests.model.apiserver.conftest import Client

PODS = "/api/v1/namespaces/default/pods"
BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
EVICTION = {"metadata": {"name": "a"}}
WEB = {"app": "web"}


def run_pod(client: Client, ready: bool = True) -> None:
    spec = {"containers": [{"name": "web", "image": "web:1"}], "nodeName": "n1"}
    labelled = {"metadata": {"name": "a", "labels": WEB}, "spec": spec}
    _, pod = client.ask("POST", PODS, labelled)
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready)}]}
    assert client.ask("PUT", f"{PODS}/a/status", pod | {"status": status})[0] == 200


def create_budget(client: Client, name: str, **spec: Any) -> None:
    spec = {"minAvailable": 1, "selector": {"matchLabels": WEB}} | spec
    assert client.ask("POST", BUDGETS, {"metadata": {"name": name}, "spec": spec})[0] == 201


def test_exhausted_budget_blocks_an_eviction(client: Client) -> None:
    run_pod(client)
    create_budget(client, "b")
    code, refused = client.ask("POST", f"{PODS}/a/eviction", EVICTION)
    assert (code, refused["details"]["causes"][0]["reason"]) == (429, "DisruptionBudget")


def test_a_pod_that_is_not_ready_may_go_where_the_budget_always_allows_it(client: Client) -> None:
    run_pod(client, ready=False)
    create_budget(client, "b", unhealthyPodEvictionPolicy="AlwaysAllow")
    assert client.ask("POST", f"{PODS}/a/eviction", EVICTION)[0] == 201


def test_two_budgets_over_one_pod_are_a_failure(client: Client) -> None:
    run_pod(client)
    create_budget(client, "b")
    create_budget(client, "c")
    code, status = client.ask("POST", f"{PODS}/a/eviction", EVICTION)
    assert (code, status["status"], status["code"]) == (500, "Failure", 500)
    assert "deletionTimestamp" not in client.ask("GET", f"{PODS}/a")[1]["metadata"]


def test_evicted_pod_gets_the_disruption_target_condition(client: Client) -> None:
    run_pod(client)
    assert client.ask("POST", f"{PODS}/a/eviction", EVICTION)[0] == 201
    _, pod = client.ask("GET", f"{PODS}/a")
    assert pod["metadata"]["deletionGracePeriodSeconds"] == 30
    reasons = {each["type"]: each.get("reason") for each in pod["status"]["conditions"]}
    assert reasons["DisruptionTarget"] == "EvictionByEvictionAPI"


def test_eviction_body_must_name_the_pod_in_the_url(client: Client) -> None:
    for metadata in ({}, {"name": "b"}):
        code, status = client.ask("POST", f"{PODS}/a/eviction", {"metadata": metadata})
        assert (code, status["reason"]) == (400, "BadRequest")
