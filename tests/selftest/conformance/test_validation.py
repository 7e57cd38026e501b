"""The differential test of validation covers every kind, and notices a difference."""

import json
from random import Random

import pytest

from tests.selftest.conformance.known_differences import RECORDED, unexpected_differences
from wavetank.cli import main
from wavetank.core.errors import BadInput
from wavetank.manifests.read import read_manifests_text
from wavetank.model.api.client_rules.apply_constraints import (
    CROSS_FIELD_VALIDATORS,
    constraints_by_struct,
)
from wavetank.model.api.kinds import KINDS
from wavetank.model.api.schema.openapi import struct_fields
from wavetank.selftest.conformance.json_lines import read_json_lines
from wavetank.selftest.conformance.validation.mutations import (
    apply_mutation,
    generate_mutations,
    valid_objects,
)

RECORDING = "fresh/validation_9127"


def test_every_typed_kind_has_a_valid_object():
    assert KINDS.keys() - {each["kind"] for each in valid_objects().values()} == set()


def test_mutations_depend_only_on_the_seed_and_include_omitted_fields():
    service = valid_objects()["Service-1"]
    before = json.dumps(service)
    found = generate_mutations(service, Random(1), 1)
    assert (
        found
        == generate_mutations(service, Random(1), 1)
        != generate_mutations(service, Random(2), 1)
    )
    paths = {tuple(edits[0][0]) for edits in found[1:]}
    assert {("spec", key) for key in struct_fields("core/v1/ServiceSpec")} <= paths
    assert any(apply_mutation(service, edits) != service for edits in found)
    assert json.dumps(service) == before


def test_every_constraint_names_a_field_of_the_schema():
    assert all(map(struct_fields, CROSS_FIELD_VALIDATORS))
    for name, entries in constraints_by_struct().items():
        for _, entry in entries:
            for path in entry.partition(":")[0].lstrip("=?").split("|"):
                within = name
                for key in path.split("."):
                    assert key in struct_fields(within), f"{name} {entry}"
                    within = struct_fields(within)[key].type.lstrip("[]{}")


def test_a_wrong_decision_is_reported_with_its_mutation(tmp_path, capsys):
    lines = read_json_lines(RECORDED / f"{RECORDING}.jsonl.gz", "")
    case = next(each for _, each in lines if each["id"] == "Service-1")
    case["mutations"] = [[[[["metadata", "name"], "Not Good"]], 201, ""]]
    (path := tmp_path / "one.jsonl").write_text(json.dumps(case))
    assert main(["conform", "validation", str(path)]) == 1
    assert "Service-1, step 1: metadata.name = 'Not Good'" in capsys.readouterr().out


@pytest.mark.costly
def test_a_sixth_of_the_recording_differs_only_as_listed():
    assert unexpected_differences(RECORDING, every=6) == []


def test_a_manifest_needs_a_node_port_that_can_be_allocated():
    """A dry run skips the allocator, so the recordings accept any number."""
    spec = {"type": "NodePort", "ports": [{"port": 80, "nodePort": 70000}]}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": spec}
    with pytest.raises(BadInput, match="nodePort: expected 1 to 65535"):
        read_manifests_text([("web.json", json.dumps(service))])


@pytest.mark.parametrize(("kind", "field"), [("Secret", "data"), ("ConfigMap", "binaryData")])
def test_null_bytes_are_empty(kind, field):
    """As kube-apiserver 1.34.3 stores them."""

    def read(value):
        obj = {"apiVersion": "v1", "kind": kind, "metadata": {"name": "a"}, field: {"key": value}}
        return read_manifests_text([("a.json", json.dumps(obj))]).objects

    assert read(None) == read("")
