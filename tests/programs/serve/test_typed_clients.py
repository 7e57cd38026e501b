"""The zero values of typed Go clients get the responses that kube-apiserver 1.34.3 gave.

``tools/zero_value_cases.py`` writes the requests for the built-in kinds.
"""

import json
from base64 import b64decode

import pytest
from attrs import evolve

from tests.programs.serve.test_protobuf_tables import envelope, field, varint
from tests.selftest.conformance.known_differences import RECORDED, unexpected_differences
from wavetank.http_api.handler import IncomingRequest, handle_request
from wavetank.http_api.protobuf import _fields_by_number, decode_protobuf
from wavetank.model.api.kind_table import KINDS
from wavetank.model.api.schema.openapi import struct_name_of
from wavetank.model.api.times import parse_time
from wavetank.model.apiserver.release import V1_34
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session
from wavetank.selftest.conformance.kubernetes.recording import read_recording
from wavetank.selftest.conformance.kubernetes.replay import replay_sequence

BUILT_IN = RECORDED / "zero_values_1.34.jsonl.gz"


@pytest.mark.costly
@pytest.mark.parametrize("name", ["zero_values_1.34", "typed_custom_1.34"])
def test_responses_differ_from_the_real_server_only_as_listed(name):
    assert unexpected_differences(name) == []


@pytest.mark.slow
def test_every_built_in_kind_is_recorded():
    recorded = {each.name.rpartition("-")[2] for each in read_recording(BUILT_IN)}
    assert recorded == {kind.lower() for kind in KINDS}


def encode_value(number, type, value):
    """Return a field as Go's generated code writes it. None stands for the zero value."""
    if type.startswith("[]"):
        return b"".join(encode_value(number, type[2:], each) for each in value or ())
    if type.startswith("{}"):
        pairs = (value or {}).items()
        return b"".join(field(number, field(1, k), encode_value(2, type[2:], v)) for k, v in pairs)
    if "/" in type:
        return field(number, encode_struct(type, value or {}))
    if type in ("int32", "int64", "bool"):
        return varint(number << 3) + varint(int(value or 0) % 2**64)
    if type == "intstr":
        text, count = (value, 0) if isinstance(value, str) else ("", value)
        is_text = encode_value(1, "bool", isinstance(value, str))
        return field(number, is_text, encode_value(2, "int32", count), field(3, text))
    content = {
        "string": lambda: value or "",
        "byte": lambda: b64decode(value or ""),
        "quantity": lambda: field(1, str(value or 0)),
        "any": lambda: "" if value is None else field(1, json.dumps(value)),
        "time": lambda: encode_time(value) if value else "",
    }
    return field(number, content["time" if type == "micro" else type]())


def encode_time(text):
    micros = int(text.partition(".")[2][:6] or 0)
    return encode_value(1, "int64", parse_time(text)) + encode_value(2, "int32", 1000 * micros)


def encode_struct(name, data):
    return b"".join(
        encode_value(number, each.type, data if each.is_inline else data.get(each.name))
        for number, each in _fields_by_number(name).items()
        if not each.is_pointer or data.get(each.name) is not None
    )


def through_protobuf(step):
    body = step.body
    if step.method not in ("POST", "PUT") or body.get("kind") in (None, "CustomResourceDefinition"):
        return step
    struct = encode_struct(struct_name_of(body["apiVersion"], body["kind"]), body)
    return evolve(step, body=decode_protobuf(envelope(body["apiVersion"], body["kind"], struct)))


@pytest.mark.costly
def test_protobuf_gets_the_same_responses_as_json():
    differences = []
    for sequence in read_recording(BUILT_IN):
        converted = evolve(sequence, steps=tuple(map(through_protobuf, sequence.steps)))
        results = zip(
            *(replay_sequence(each, V1_34) for each in (sequence, converted)), strict=True
        )
        differences += [
            ours.difference()
            for plain, ours in results
            if plain.agrees > ours.agrees
            and {plain.answered["code"], ours.answered["code"]} != {422}
        ]
    assert differences == []


@pytest.mark.parametrize("status", [{"conditions": None}, {}, {"conditions": ["a"]}])
def test_a_creation_drops_a_status_that_has_a_required_field(status):
    session = Session(empty_cluster_config())

    def post(path, body):
        request = IncomingRequest("POST", path, body=json.dumps(body).encode())
        response = handle_request(session, request)
        return response.code, json.loads(response.content)

    conditions = {"type": "array", "items": {"type": "string"}}
    strict = {
        "type": "object",
        "required": ["conditions"],
        "properties": {"conditions": conditions},
    }
    version = {"name": "v1", "served": True, "storage": True, "subresources": {"status": {}}}
    version["schema"] = {"openAPIV3Schema": {"type": "object", "properties": {"status": strict}}}
    names = {"plural": "sites", "kind": "Site"}
    spec = {"group": "example.com", "scope": "Cluster", "names": names, "versions": [version]}
    post(
        "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
        {"metadata": {"name": "sites.example.com"}, "spec": spec},
    )
    site = {"apiVersion": "example.com/v1", "kind": "Site", "metadata": {"name": "home"}}
    code, created = post("/apis/example.com/v1/sites", site | {"status": status})
    assert (code, "status" in created) == (201, False)


@pytest.mark.slow
def test_a_certificate_signing_request_names_its_real_requester():
    (recorded,) = (e for e in read_recording(BUILT_IN) if e.name.endswith("signingrequest"))
    step = recorded.steps[3]  # the first valid creation
    body = step.body | {"spec": step.body["spec"] | {"username": "other", "uid": "1"}}
    path = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    request = IncomingRequest("POST", path, body=json.dumps(body).encode())
    spec = json.loads(handle_request(Session(empty_cluster_config()), request).content)["spec"]
    assert (spec["username"], "uid" in spec) == ("wavetank", False)
    assert spec["groups"] == ["system:masters", "system:authenticated"]
