"""The OpenAPI documents offer the patch types that the server accepts."""

import json
import re

import pytest

from tests.programs.serve.clients.kubectl import ZONE, ZONE_DEFINITION
from wavetank.http_api.handler import IncomingRequest, handle_request
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session

pytestmark = pytest.mark.slow

STRATEGIC = "application/strategic-merge-patch+json"
OTHER_TYPES = {
    "application/json-patch+json",
    "application/merge-patch+json",
    "application/apply-patch+yaml",
}


def send(session, method, target, body="", media_type="application/yaml"):
    request = IncomingRequest(method, target, {"content-type": media_type}, body.encode())
    response = handle_request(session, request)
    return response.code, json.loads(response.content)


@pytest.fixture(scope="module")
def session():
    session = Session(empty_cluster_config())
    definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    assert send(session, "POST", definitions, ZONE_DEFINITION)[0] == 201
    session.settle()
    assert send(session, "POST", "/apis/dns.example.com/v1/zones", ZONE % ("v1", "{}"))[0] == 201
    return session


@pytest.mark.parametrize(
    ("group_version", "plural", "name", "expected"),
    [
        ("apis/dns.example.com/v1", "zones", "shop", OTHER_TYPES),
        ("apis/dns.example.com/v1beta1", "zones", "shop", OTHER_TYPES),
        ("api/v1", "nodes", "n1", {STRATEGIC, *OTHER_TYPES}),
    ],
)
def test_only_built_in_kinds_offer_a_strategic_merge_patch(
    session, group_version, plural, name, expected
):
    path = f"/{group_version}/{plural}/{{name}}"
    v2 = send(session, "GET", "/openapi/v2")[1]["paths"][path]["patch"]
    v3 = send(session, "GET", f"/openapi/v3/{group_version}")[1]["paths"][path]["patch"]
    assert set(v2["consumes"]) == set(v3["requestBody"]["content"]) == expected
    code, _ = send(session, "PATCH", path.format(name=name), "{}", STRATEGIC)
    assert code == (200 if STRATEGIC in expected else 415)


@pytest.mark.parametrize("path", ["/openapi/v2", "/openapi/v3/apis/dns.example.com/v1"])
def test_each_reference_names_a_schema_of_its_document(session, path):
    _, document = send(session, "GET", path)
    references = set(re.findall(r'"\$ref": "#/([^"]+)"', json.dumps(document)))
    assert any(each.endswith("/com.example.dns.v1.Zone") for each in references)
    for reference in references:
        part = document
        for key in reference.split("/"):
            assert key in part, reference
            part = part[key]
