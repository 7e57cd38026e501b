"""A pod that names a runtime class pays for it, and goes where it is."""

from __future__ import annotations

from typing import Any

from tests.model.apiserver.conftest import Client

PODS = "/api/v1/namespaces/default/pods"
CLASSES = "/apis/node.k8s.io/v1/runtimeclasses"


def create_gvisor_class(client: Client, **said: Any) -> None:
    named = {"metadata": {"name": "gvisor"}, "handler": "runsc"}
    assert client.ask("POST", CLASSES, named | said)[0] == 201


def pod(**spec: Any) -> dict[str, Any]:
    spec = {"containers": [{"name": "a", "image": "a:1"}], "runtimeClassName": "gvisor", **spec}
    return {"metadata": {"name": "a"}, "spec": spec}


def test_runtime_class_overhead_is_set_on_the_pod(client: Client) -> None:
    code, refused = client.ask("POST", PODS, pod())
    assert (code, refused["message"]) == (
        403,
        'pods "a" is forbidden: pod rejected: RuntimeClass "gvisor" not found',
    )
    create_gvisor_class(client, overhead={"podFixed": {"cpu": "250m"}})
    assert client.ask("POST", PODS, pod(overhead={"cpu": "1"}))[0] == 403
    code, made = client.ask("POST", PODS, pod())
    assert (code, made["spec"]["overhead"]) == (201, {"cpu": "250m"})


def test_pod_overhead_without_runtime_class_is_forbidden(client: Client) -> None:
    create_gvisor_class(client)
    code, refused = client.ask("POST", PODS, pod(overhead={"cpu": "1"}))
    assert (code, "without corresponding RuntimeClass" in refused["message"]) == (403, True)


def test_runtime_class_scheduling_is_merged_into_the_pod(client: Client) -> None:
    taint = {"key": "sandbox", "operator": "Exists"}
    create_gvisor_class(
        client, scheduling={"nodeSelector": {"sandbox": "yes"}, "tolerations": [taint]}
    )
    code, refused = client.ask("POST", PODS, pod(nodeSelector={"sandbox": "no"}))
    assert (code, "conflict: runtimeClass.scheduling" in refused["message"]) == (403, True)
    narrow = taint | {"effect": "NoSchedule"}
    _, made = client.ask("POST", PODS, pod(nodeSelector={"disk": "ssd"}, tolerations=[narrow]))
    spec = made["spec"]
    assert spec["nodeSelector"] == {"disk": "ssd", "sandbox": "yes"}
    assert [each for each in spec["tolerations"] if each["key"] == "sandbox"] == [taint]


def test_runtime_class_handler_is_immutable(client: Client) -> None:
    create_gvisor_class(client)
    patch = {"handler": "kata"}
    code, refused = client.ask("PATCH", f"{CLASSES}/gvisor", patch, "application/merge-patch+json")
    assert (code, refused["details"]["causes"][0]["field"]) == (422, "handler")
