"""Pod Security admission and RBAC against recordings of kube-apiserver 1.34.3.

The requests were generated at random. Each line has one request and the real server's answer.
"""

import gzip
import json
import re
from pathlib import Path

import pytest
from attrs import evolve

from wavetank.http_api.handler import IncomingRequest, handle_request
from wavetank.invariants.kube.oracle.pod_security import failed_controls
from wavetank.model.api.object_codec import decode_object, prepare_for_storage
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session

pytestmark = pytest.mark.slow

NOT_VALIDATED = "apparmor type in annotation and field must match"
"""A validation rule for pod templates that the model lacks."""


def load_recording(name):
    data = (Path(__file__).parent / "recordings" / f"{name}.jsonl.gz").read_bytes()
    return [json.loads(line) for line in gzip.decompress(data).splitlines()]


def send(session, exchange):
    is_patch = exchange["method"] == "PATCH"
    headers = {
        "content-type": "application/merge-patch+json" if is_patch else "application/json",
        "impersonate-user": exchange.get("user", ""),
        "impersonate-group": "\n".join(exchange.get("groups", ())),
    }
    body = json.dumps(exchange["body"]).encode() if "body" in exchange else b""
    request = IncomingRequest(exchange["method"], exchange["path"], headers, body)
    response = handle_request(session, request)
    data, warnings = json.loads(response.content), dict(response.headers).get("Warning", "")
    return {
        "code": response.code,
        "message": data.get("message"),
        "status": data.get("status")
        if "reviews" in exchange["path"] and response.code < 400
        else None,
        "warnings": [json.loads(w) for w in re.findall(r'299 - ("(?:[^"\\]|\\.)*")', warnings)],
    }


def policy_response_fields(answer):
    """Return the parts of an answer that are due to the two policies."""
    message, status = answer.get("message") or "", dict(answer.get("status") or {})
    is_ours = answer["code"] == 403 or "pod-security" in message
    status.pop("evaluationError", None)
    if status.get("allowed"):  # the real server names any one of the bindings that allow it
        status["reason"] = status.get("reason", "").partition(" by ")[0]
    return (
        answer["code"],
        message.replace("invalid: [", "invalid: ").removesuffix("]") if is_ours else "",
        status,
        [
            each
            for each in answer.get("warnings", ())
            if re.search(r"PodSecurity|^p[\w-]+( \(|: )", each)
        ],
    )


@pytest.mark.costly
@pytest.mark.parametrize("name", ["pod-security-1", "pod-security-2", "rbac-1", "rbac-2"])
def test_model_responses_match_the_real_server(name):
    session = Session(evolve(empty_cluster_config(), release="1.34"))
    answers = [(each, policy_response_fields(send(session, each))) for each in load_recording(name)]
    differences = [(each, ours) for each, ours in answers if ours != policy_response_fields(each)]
    assert len(answers) > 250
    assert [each for each in differences if NOT_VALIDATED not in each[0].get("message", "")] == []
    assert not session.broken


@pytest.mark.parametrize("name", ["pod-security-1", "pod-security-2"])
def test_the_invariant_rejects_the_same_pods_as_the_real_server(name):
    labels, verdicts = {}, []
    for each in load_recording(name):
        if each["path"] == "/api/v1/namespaces":
            labels[each["body"]["metadata"]["name"]] = each["body"]["metadata"]["labels"]
        elif each["path"].endswith("/pods?dryRun=All") and each["code"] != 422:
            pod = prepare_for_storage(
                decode_object({"apiVersion": "v1", "kind": "Pod", **each["body"]})
            )
            namespace = labels[each["path"].split("/")[4]]
            failed = failed_controls(namespace, pod.spec, pod.metadata.annotations, "1.34")
            assert bool(failed) == (each["code"] == 403), each
            verdicts.append(bool(failed))
    assert min(verdicts.count(True), verdicts.count(False)) > 50
