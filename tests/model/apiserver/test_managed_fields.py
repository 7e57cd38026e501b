"""Field ownership after an update, as a real API server reports it."""

from __future__ import annotations

import gzip
import json
import re
from collections.abc import Iterator
from typing import Any

import pytest

from tests.model.apiserver.applied import (
    CONFIG_MAP,
    MORNING,
    NOON,
    apply_without_conflict,
    config_map,
    fields_by_manager,
)
from tests.support.external_data import skip_unless_exists
from tests.support.paths import SHARED
from wavetank.model.api.schema.openapi import struct_name_of
from wavetank.model.apiserver.field_paths import FieldSet, decode_fields_v1, format_field_path
from wavetank.model.apiserver.managed_fields import track_update

RECORDED = SHARED / "conformance/kubernetes/apiserver/requests.jsonl.gz"


def test_clients_can_drop_the_managers_but_not_by_sending_none() -> None:
    live = track_update(None, config_map({"a": "1"}), "curl", CONFIG_MAP, MORNING)
    assert fields_by_manager(live) == {"curl": {"f:data": {".": {}, "f:a": {}}}}
    for managers in ([], None):
        same = config_map({"a": "1"}, managedFields=managers)
        assert track_update(live, same, "curl", CONFIG_MAP, NOON) == live
    reset = config_map({"a": "2"}, managedFields=[{}])
    assert "managedFields" not in track_update(live, reset, "curl", CONFIG_MAP, NOON)["metadata"]


@pytest.mark.parametrize(
    "entry",
    [
        {"operation": "Apply", "fieldsType": "FieldsV1", "fieldsV1": {"": {"x": {}}, "f:a": 1}},
        {"operation": "Update", "fieldsType": "FieldsV1", "fieldsV1": [], "time": 5},
        {"operation": "Steal"},
        "mine",
    ],
)
def test_invalid_managed_fields_are_harmless(entry: Any) -> None:
    new = config_map({"a": "1"}, managedFields=[entry])
    live = track_update(config_map({}), new, "curl", CONFIG_MAP, NOON)
    assert apply_without_conflict(live, config_map({"a": "2"}), force=True)["data"] == {"a": "2"}


def test_noop_update_takes_no_ownership() -> None:
    live = track_update(None, config_map({"a": "1"}), "curl", CONFIG_MAP, MORNING)
    assert track_update(live, config_map({"a": "1"}), "other", CONFIG_MAP, NOON) == live


def test_the_oldest_updates_are_merged() -> None:
    live = track_update(None, config_map({"0": ""}), "m00", CONFIG_MAP, "2026-01-01T00:00:00Z")
    for number in range(1, 13):
        new = {**live, "data": {**live["data"], str(number): ""}}
        time = f"2026-01-01T00:00:{number:02}Z"
        live = track_update(live, new, f"m{number:02}", CONFIG_MAP, time)
    names = [each["manager"] for each in live["metadata"]["managedFields"]]
    assert names == ["ancient-changes", *(f"m{number:02}" for number in range(4, 13))]
    assert fields_by_manager(live)["ancient-changes"]["f:data"].keys() == {
        ".",
        "f:0",
        "f:1",
        "f:2",
        "f:3",
    }


AFTERWARDS = re.compile(
    r"\.metadata\.(deletion.*|labels.*|annotations|finalizers.*)|\.spec\.(preemptionPolicy|priority"
    r"|tolerations|clusterIPs|selector.*|template\.metadata\.labels.*)|\.status.*"
)
"""What 1.20 tracks otherwise: the patches of the recordings are about labels and annotations,
admission and strategies write after the update is tracked, and its status had no reset fields."""


def recorded_owners() -> Iterator[tuple[dict[str, Any], FieldSet]]:
    """Objects with what a real API server said that their managers own.

    The recordings leave ``managedFields`` out; messages about patches that lead to no object quote
    the whole of it.
    """
    quoted = re.compile(r' "" is invalid: patch: Invalid value: ("(?:[^"\\]|\\.)*")')
    for line in gzip.decompress(RECORDED.read_bytes()).splitlines():
        for step in json.loads(line)["steps"]:
            found = quoted.match(step["response"].get("body", {}).get("message", ""))
            if found:
                obj = json.loads(json.loads(found[1]))
                fields = (decode_fields_v1(each) for each in fields_by_manager(obj).values())
                yield obj, frozenset[Any]().union(*fields)


@pytest.mark.slow
@skip_unless_exists(RECORDED)
def test_a_created_object_is_owned_as_by_a_real_api_server() -> None:
    count = 0
    for obj, fields in recorded_owners():
        struct = struct_name_of(obj["apiVersion"].replace("v1beta1", "v1"), obj["kind"])
        del obj["metadata"]["managedFields"]
        ours = decode_fields_v1(
            fields_by_manager(track_update(None, obj, "python", struct, NOON))["python"]
        )
        differ = [format_field_path(path) for path in ours ^ fields]
        assert [each for each in differ if not AFTERWARDS.fullmatch(each)] == []
        count += 1
    assert count > 20
