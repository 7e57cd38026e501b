"""The protobuf field tables, against the OpenAPI schema and a real binary's descriptors."""

import json
import mmap
import re
import zlib
from pathlib import Path

import pytest

from tests.support.real_programs import require_program
from wavetank.http_api import protobuf
from wavetank.http_api.handler import IncomingRequest, handle_request
from wavetank.model.api.kind_table import KIND_TABLE
from wavetank.model.api.schema import openapi
from wavetank.programs.serve.cluster import empty_cluster_config
from wavetank.programs.serve.session import Session

TABLE = protobuf._struct_table()

IN_OTHER_RELEASES = {
    ("apiextensions/v1/CustomResourceDefinitionCondition", "observedGeneration"),
    ("apiextensions/v1/CustomResourceDefinitionStatus", "observedGeneration"),
    ("core/v1/NodeAllocatableResourceClaimStatus", "resources"),
    ("resource/v1/Device", "nodeAllocatableResourceMappings"),
}
"""Published fields that the binaries behind the table lack: they are of other releases."""


def json_fields(struct):
    """Return the type of each field by JSON name, with inlined structs flattened."""
    found = {}
    for field in protobuf._fields_by_number(struct).values():
        found |= json_fields(field.type) if field.is_inline else {field.name: field.type}
    return found


def test_every_served_kind_can_be_decoded():
    served = {
        (version, row.kind) for row in KIND_TABLE for version in (row.api_version, *row.served)
    }
    assert {each for each in served if openapi.struct_name_of(*each) not in TABLE} == set()


def test_every_published_field_has_a_number_under_its_json_name():
    compared, wrong = 0, []
    for struct in TABLE.keys() & openapi._table_lines_by_struct().keys():
        ours = json_fields(struct)
        for name, field in openapi.struct_fields(struct).items():
            is_in_envelope = name in ("apiVersion", "kind") and "metadata" in ours
            is_custom_json = field.type.endswith("any") and name in ours
            compared += 1
            if ours.get(name) != field.type and not is_in_envelope and not is_custom_json:
                wrong.append((struct, name))
    assert set(wrong) == IN_OTHER_RELEASES
    assert compared > 1800


def descriptors(path):
    """Yield the gzipped file descriptors that generated Go code embeds."""
    descriptor_pb2 = pytest.importorskip("google.protobuf.descriptor_pb2")
    with Path(path).open("rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as content:
        for found in re.finditer(b"\x1f\x8b\x08\0\0\0\0\0\x02\xff", content):
            try:
                data = zlib.decompressobj(31).decompress(
                    content[found.start() : found.start() + 2**17]
                )
            except zlib.error:
                continue
            if re.match(rb"\n.k8s\.io/[^\x12]*generated\.proto", data, re.DOTALL):
                yield descriptor_pb2.FileDescriptorProto.FromString(data)


@pytest.mark.slow
def test_numbers_agree_with_the_descriptors_of_a_real_api_server():
    compared, wrong = 0, []
    for file in descriptors(require_program("kube-apiserver")):
        for message in file.message_type:
            struct = "/".join((*file.package.split(".")[-2:], message.name))
            ours = protobuf._fields_by_number(struct) if struct in TABLE else None
            for field in message.field if ours is not None else ():
                compared += 1
                mine = ours.get(field.number)
                is_repeated = field.label == field.LABEL_REPEATED
                if (
                    mine is None
                    or is_repeated != mine.type.startswith(("[]", "{}"))
                    or not (mine.is_inline or is_same_name(field.name, mine.name))
                ):
                    wrong.append((struct, field.name, field.number, mine and mine.name))
    assert not wrong, "\n".join(map(str, wrong))
    assert compared > 1600


def is_same_name(in_proto, in_json):
    letters = re.sub("[^a-z0-9]", "", in_json.lower().replace("x-kubernetes-", "xkubernetes"))
    return in_proto.lower() == letters


def field(number, *parts):
    data = b"".join(each.encode() if isinstance(each, str) else each for each in parts)
    return varint(number << 3 | 2) + varint(len(data)) + data


def varint(value):
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + varint(value >> 7)


def envelope(api_version, kind, *fields):
    return (
        protobuf.MAGIC_PREFIX + field(1, field(1, api_version), field(2, kind)) + field(2, *fields)
    )


def test_a_webhook_configuration_keeps_its_webhooks():
    group = "admissionregistration.k8s.io/v1"
    hook = field(1, "a.example.com"), field(2, field(3, "https://127.0.0.1/")), field(6, "None")
    fields = field(1, field(1, "guard")), field(2, *hook, field(8, "v1"))
    request = IncomingRequest(
        "POST",
        f"/apis/{group}/validatingwebhookconfigurations",
        {"content-type": "application/vnd.kubernetes.protobuf"},
        envelope(group, "ValidatingWebhookConfiguration", *fields),
    )
    stored = json.loads(handle_request(Session(empty_cluster_config()), request).content)
    assert [each["name"] for each in stored["webhooks"]] == ["a.example.com"]


def test_the_unions_of_a_definition_become_plain_json():
    text = field(5, "string")
    schema = field(5, "array"), field(24, field(1, text)), field(30, b"\x08\x01")
    version = field(1, "v1"), field(4, field(1, *schema)), field(5, field(1))
    body = envelope(
        "apiextensions.k8s.io/v1", "CustomResourceDefinition", field(2, field(7, *version))
    )
    (decoded,) = protobuf.decode_protobuf(body)["spec"]["versions"]
    assert decoded["subresources"] == {"status": {}}
    assert decoded["schema"]["openAPIV3Schema"] == {
        "type": "array",
        "items": {"type": "string"},
        "additionalProperties": True,
    }
