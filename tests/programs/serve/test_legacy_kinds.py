"""ReplicationControllers and Endpoints, with their controllers behind them."""

from __future__ import annotations

import json
from typing import Any

import pytest

from wavetank.http_api.handler import IncomingRequest, ServerResponse, handle_request
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session

WEB = {"app": "web"}
TEMPLATE = {"metadata": {"labels": WEB}, "spec": {"containers": [{"name": "c", "image": "web:1"}]}}
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"


@pytest.mark.slow
def test_endpoints_follow_the_pods_of_a_replication_controller() -> None:
    session = Session(empty_cluster_config())

    def ask(method: str, path: str, spec: Any = None, accept: str = "*/*") -> Any:
        body = json.dumps({"metadata": {"name": "web"}, "spec": spec}).encode() if spec else b""
        headers = {"content-type": "application/json", "accept": accept}
        answer = handle_request(
            session, IncomingRequest(method, f"/api/v1/namespaces/default/{path}", headers, body)
        )
        assert isinstance(answer, ServerResponse)
        session.settle()
        return json.loads(answer.content)

    ask("POST", "replicationcontrollers", {"replicas": 2, "template": TEMPLATE})
    ask("POST", "services", {"selector": WEB, "ports": [{"port": 80, "targetPort": 8080}]})
    assert ask("GET", "replicationcontrollers/web")["status"]["readyReplicas"] == 2
    (subset,) = ask("GET", "endpoints/web")["subsets"]
    assert (len(subset["addresses"]), subset["ports"]) == (2, [{"port": 8080, "protocol": "TCP"}])

    ask("PUT", "replicationcontrollers/web/scale", {"replicas": 1})
    (pod,) = (
        each for each in ask("GET", "pods")["items"] if "deletionTimestamp" not in each["metadata"]
    )
    (row,) = ask("GET", "endpoints/web", accept=TABLE)["rows"]
    assert row["cells"][:2] == ["web", f"{pod['status']['podIP']}:8080"]

    ask("DELETE", "services/web")
    assert ask("GET", "endpoints/web")["code"] == 404
    ask("DELETE", "replicationcontrollers/web?propagationPolicy=Background")
    session.pass_time(60)
    assert ask("GET", "pods")["items"] == []
    assert not session.broken
