"""Recorded sessions and traces hold no Secret values, and replay with the same responses."""

import json
from base64 import b64encode

import pytest

from wavetank.core.traces.trace_file import dump_trace, load_trace
from wavetank.manifests.inventory.initial_objects import as_initial_object
from wavetank.manifests.read import read_manifests_text
from wavetank.model.cluster.clients import Call
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.recorded_session import client_requests_in, describe_divergence
from wavetank.programs.serve.session import Session

SECRETS = "/api/v1/namespaces/default/secrets"
PODS = "/api/v1/namespaces/default/pods"
JSON_PATCH, MERGE = "application/json-patch+json", "application/merge-patch+json"


def base64_encode(text):
    return b64encode(text.encode()).decode()


def call(method, path, body, content_type="application/json"):
    return Call("client", method, path, content_type=content_type, body=json.dumps(body, indent=1))


def secret(name, annotations=(), **fields):
    metadata = {"name": name, "annotations": dict(annotations)}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, **fields}


APPLIED = json.dumps(secret("a", stringData={"p": "hunter-one"}))
ANNOTATIONS = {"kubectl.kubernetes.io/last-applied-configuration": APPLIED, "copy": "hunter-one"}
DOCKER = {".dockerconfigjson": '{"auths": "hunter-two"}'}
TEST = {"op": "test", "path": "/data/p", "value": base64_encode("hunter-one")}
CALLS = [
    call("POST", SECRETS, secret("a", ANNOTATIONS, stringData={"p": "hunter-one"}, immutable=True)),
    call("PATCH", f"{SECRETS}/a", {"data": {"p": base64_encode("hunter-one")}}, MERGE),
    call("PATCH", f"{SECRETS}/a", {"data": {"p": base64_encode("hunter-two")}}, MERGE),
    call("PATCH", f"{SECRETS}/a", [TEST], JSON_PATCH),
    call("POST", SECRETS, secret("b", type="kubernetes.io/dockerconfigjson", stringData=DOCKER)),
    call("POST", SECRETS, secret("c", data={"p": "hunter!"})),
    call("POST", SECRETS, secret("d", stringdata={"p": "hunter-typo"})),
    call("POST", PODS, secret("e", stringData={"p": "hunter-lost"})),
    Call("client", "POST", SECRETS, body='{"stringData": {"p": "hunter-cut'),
]


@pytest.mark.slow
def test_a_recording_has_no_values_and_gives_the_same_responses():
    session = Session(empty_cluster_config())
    codes = [session.call(each).code for each in CALLS]
    assert codes == [201, 200, 422, 200, 201, 400, 201, 400, 400]
    text = dump_trace(session.trace())
    assert "hunter" not in text and base64_encode("hunter") not in text
    assert base64_encode(DOCKER[".dockerconfigjson"]) not in text
    recorded, again = (
        client_requests_in(load_trace(text, "a.json").actions),
        Session(empty_cluster_config()),
    )
    assert [again.call(each).code for each in recorded] == codes
    assert describe_divergence(recorded, CALLS) == ""
    assert "different body" in describe_divergence(recorded, [CALLS[0], CALLS[2], *CALLS[2:]])


def test_a_secret_from_a_manifest_keeps_only_public_annotations():
    annotations = {**ANNOTATIONS, "helm.sh/hook": "pre-install"}
    text = json.dumps(secret("a", annotations, stringData={"p": "hunter-one"}))
    obj = as_initial_object(read_manifests_text([("a.json", text)]).objects[0])
    assert dict(obj.metadata.annotations) == {"copy": "redacted", "helm.sh/hook": "pre-install"}
    assert "hunter" not in repr(obj)


def test_a_request_with_control_characters_is_read_back():
    session = Session(empty_cluster_config())
    sent = Call("client", "POST", PODS, body='{\r\n"metadata": {"name": "\x7f"}}')
    session.call(sent)
    assert client_requests_in(load_trace(dump_trace(session.trace()), "a.json").actions) == (sent,)


def pod(**container):
    containers = [{"name": "web", "image": "web:1", **container}]
    return {"metadata": {"name": "web"}, "spec": {"containers": containers}}


@pytest.mark.parametrize(
    "fields", [{"workingDir": 0}, {"workingDir": False}, {"tty": ""}, {"tty": 0}]
)
def test_a_zero_of_the_wrong_type_is_refused(fields):
    assert Session(empty_cluster_config()).call(call("POST", PODS, pod(**fields))).code == 400


def test_gated_field_is_dropped_with_a_warning_under_strict_validation():
    session, body = Session(empty_cluster_config()), pod(lifecycle={"stopSignal": "SIGUSR1"})
    created = session.call(call("POST", f"{PODS}?fieldValidation=Strict", body))
    assert created.code == 201 and "ContainerStopSignals" in created.headers["Warning"]
    assert "SIGUSR1" not in repr(session.plane.object("Pod", "default/web"))


def test_a_body_that_was_reformatted_to_hide_a_copy_does_not_diverge():
    sent = call("POST", PODS, {"spec": {"value": "redacted_1"}})
    saved = Call("client", "POST", PODS, body='{"spec":{"value":"redacted_1"}}')
    assert describe_divergence([saved], [sent]) == ""
