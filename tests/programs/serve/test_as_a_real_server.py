"""What real clients send and real servers take, beyond what recordings can hold."""

from __future__ import annotations

import json
from typing import Any

import pytest

from wavetank.http_api.handler import (
    IncomingRequest,
    ServerResponse,
    WatchStream,
    handle_request,
)
from wavetank.http_api.json_path import first_match
from wavetank.model.api.quantity import canonical_quantity
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session

WEB = "/apis/apps/v1/namespaces/default/deployments/web?fieldManager=me"
MANIFEST = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: &labels {app: web}}
  template:
    metadata: {labels: *labels}
    spec:
      containers: [{name: web, image: "web:1", resources: {limits: {cpu: 0.5}}}]
"""


def apply_yaml(session: Session, text: str, target: str = WEB) -> tuple[int, Any]:
    headers = {"content-type": "application/apply-patch+yaml"}
    answer = handle_request(session, IncomingRequest("PATCH", target, headers, text.encode()))
    assert isinstance(answer, ServerResponse)
    return answer.code, json.loads(answer.content)


@pytest.fixture
def session() -> Session:
    return Session(empty_cluster_config())


@pytest.mark.slow
def test_the_same_yaml_applied_later_writes_nothing(session: Session) -> None:
    _, made = apply_yaml(session, MANIFEST)
    assert first_match(made, ".spec.template.spec.containers[0].resources") == {
        "limits": {"cpu": "500m"}
    }
    session.pass_time(5)
    before = session.plane.store.revision
    assert apply_yaml(session, MANIFEST)[0] == 200
    assert session.plane.store.revision == before
    assert not session.broken


@pytest.mark.parametrize(
    "text", ["a: [", "a: .nan", "[" * 100_000, "a: &a [*a]", "# nothing"], ids=len
)
def test_yaml_that_is_not_an_object_is_refused(session: Session, text: str) -> None:
    assert apply_yaml(session, text)[1]["reason"] == "BadRequest"


def test_billion_replicas_are_refused(session: Session) -> None:
    code, status = apply_yaml(session, MANIFEST.replace("replicas: 1", "replicas: 1000000000"))
    assert code == 403
    assert "at most 2000" in status["message"]


def test_watch_works_at_the_legacy_watch_path(session: Session) -> None:
    assert isinstance(
        handle_request(session, IncomingRequest("GET", "/api/v1/watch/pods")), WatchStream
    )
    assert isinstance(
        handle_request(session, IncomingRequest("GET", "/api/v1/watch/nodes/n1")), WatchStream
    )


def test_custom_resources_are_selected_by_their_selectable_fields(session: Session) -> None:
    definition = """
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: ships.sea.example}
    spec:
      {group: sea.example, scope: Cluster, names: {plural: ships, kind: Ship}, versions: [
        {name: v1, served: true, storage: true, selectableFields: [{jsonPath: .flag}],
         schema: {openAPIV3Schema: {type: object, properties: {flag: {type: string}}}}}]}
    """
    definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    apply_yaml(session, definition, f"{definitions}/ships.sea.example?fieldManager=me")
    for flag in ("de", "nl"):
        ship = f"apiVersion: sea.example/v1\nkind: Ship\nmetadata: {{name: {flag}}}\nflag: {flag}"
        apply_yaml(session, ship, f"/apis/sea.example/v1/ships/{flag}?fieldManager=me")
    found = handle_request(
        session, IncomingRequest("GET", "/apis/sea.example/v1/ships?fieldSelector=flag=nl")
    )
    assert isinstance(found, ServerResponse)
    assert [each["flag"] for each in json.loads(found.content)["items"]] == ["nl"]


def test_a_printer_column_finds_a_condition_by_its_type() -> None:
    reported = {"a.b": [{"type": "Old", "status": "False"}, {"type": "Ready", "status": "True"}]}
    assert first_match(reported, r'.a\.b[?(@.type=="Ready")].status') == "True"
    assert first_match(reported, "['a.b'][-1].type") == "Ready"
    assert first_match(reported, r".a\.b[7].type") is None


def test_quantities_are_written_with_a_whole_number() -> None:
    said = [0.5, "1000m", "1.5Gi", "1024Mi", 1000, "0.5Ki", "12e6", "0Gi", "many"]
    assert [*map(canonical_quantity, said)] == [
        "500m",
        "1",
        "1536Mi",
        "1Gi",
        "1k",
        "512",
        "12e6",
        "0",
        "many",
    ]
