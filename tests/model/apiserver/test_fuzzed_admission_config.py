"""Whatever stands in what governs a cluster, requests in it have an answer."""

from __future__ import annotations

import json
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.model.apiserver.test_fuzzed_requests import POD, mutated_json
from wavetank.model.api.json_mapping import thaw
from wavetank.model.apiserver.http import HttpRequest
from wavetank.selftest.conformance.kubernetes.standalone_server import StandaloneApiServer

CORE = "/api/v1/namespaces/default"
AMOUNTS = {"cpu": "1", "memory": "1Gi"}
HARD = {"pods": "2", "requests.cpu": "1", "count/configmaps": "2"}
RULE = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["*"]}
HOOK = {
    "name": "a.example.com",
    "clientConfig": {"service": {"namespace": "default", "name": "hooks"}},
    "rules": [RULE],
    "namespaceSelector": {"matchExpressions": [{"key": "a", "operator": "Exists"}]},
    "objectSelector": {"matchLabels": {"a": "b"}},
    "sideEffects": "None",
    "admissionReviewVersions": ["v1"],
}
FIELDS = {
    "a": {"type": "integer", "default": 1, "maximum": 3},
    "b": {"type": "array", "items": {"type": "string"}, "x-kubernetes-list-type": "set"},
    "c": {"type": "object", "additionalProperties": {"type": "string", "pattern": "^a"}},
    "d": {"anyOf": [{"type": "integer"}], "x-kubernetes-int-or-string": True},
}
SCHEMA = {"type": "object", "properties": {"spec": {"type": "object", "properties": FIELDS}}}
VERSION = {"name": "v1", "served": True, "storage": True}
SCALE = {"specReplicasPath": ".spec.a", "statusReplicasPath": ".status.a"}
PARTS = {"schema": {"openAPIV3Schema": SCHEMA}, "subresources": {"status": {}, "scale": SCALE}}
GOVERNING: dict[str, dict[str, Any]] = {
    f"{CORE}/limitranges": {
        "spec": {"limits": [{"type": "Container", "max": AMOUNTS, "default": AMOUNTS}]}
    },
    f"{CORE}/resourcequotas": {
        "spec": {"hard": HARD, "scopes": ["NotBestEffort"]},
        "status": {"hard": HARD, "used": dict.fromkeys(HARD, "0")},
    },
    "/apis/scheduling.k8s.io/v1/priorityclasses": {"value": 3, "globalDefault": True},
    "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations": {"webhooks": [HOOK]},
    "/apis/apiextensions.k8s.io/v1/customresourcedefinitions": {
        "spec": {
            "group": "sea.io",
            "names": {"kind": "Ship", "plural": "ships"},
            "scope": "Namespaced",
            "versions": [VERSION | PARTS],
        }
    },
}
SHIPS = "/apis/sea.io/v1/namespaces/default/ships"
SHIP = {"a": 2, "b": ["x"], "c": {"y": "a"}, "d": "5%"}


@pytest.mark.costly
@pytest.mark.parametrize("path", GOVERNING, ids=lambda path: path.rpartition("/")[2])
@given(data=st.data())
@settings(max_examples=40, deadline=None)
def test_every_request_gets_a_response_under_any_admission_config(
    path: str, data: st.DataObject
) -> None:
    server = StandaloneApiServer()

    def ask(method: str, path: str, body: Any = None) -> int:
        text = "" if body is None else json.dumps(body)
        answer = server.answer(HttpRequest(method, path, "", body=text))
        assert (thaw(answer.body)["kind"] == "Status") >= (answer.code >= 400)
        return answer.code

    body = data.draw(mutated_json(GOVERNING[path]))
    name = "ships.sea.io" if path.endswith("definitions") else "a"
    good = {"metadata": {"name": name}}
    ask("POST", path, good | body if isinstance(body, dict) else body)
    if "status" in GOVERNING[path] and isinstance(body, dict):
        ask("PUT", f"{path}/a/status", good | body)
    ask("POST", f"{CORE}/pods", {"metadata": {"name": "a"}, "spec": POD})
    ask("POST", f"{CORE}/configmaps", {"metadata": {"name": "a"}})
    ship = data.draw(mutated_json({"metadata": {"name": "a"}, "spec": SHIP}))
    if ask("POST", SHIPS, ship) == 201:
        ask("GET", f"{SHIPS}/{ship['metadata']['name']}/scale")
    ask("GET", SHIPS)


@pytest.mark.parametrize(
    ("version", "errors"), [("v1", 1), ("Not Good", 1), ("1a", 1), ("", 1), ("v2-x", 0)]
)
def test_invalid_review_version_is_reported_once(version: str, errors: int) -> None:
    hook = HOOK | {"admissionReviewVersions": ["v1", version]}
    body = json.dumps({"metadata": {"name": "a"}, "webhooks": [hook]})
    path = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
    answer = thaw(StandaloneApiServer().answer(HttpRequest("POST", path, "", body=body)).body)
    fields = [each["field"] for each in answer.get("details", {}).get("causes", ())]
    assert fields == ["webhooks[0].admissionReviewVersions[1]"] * errors
