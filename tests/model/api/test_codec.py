"""API objects to JSON and back: nothing is lost, and what is no object says where and why."""

from __future__ import annotations

import gzip
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from attrs import evolve
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.support.external_data import skip_unless_exists
from tests.support.paths import SHARED
from wavetank.model.api.codec import (
    Undecodable,
    decode,
    encode,
    uninterpreted_field_paths,
    with_explicit_defaults,
)
from wavetank.model.api.config import ConfigMap
from wavetank.model.api.json_mapping import ABSENT, freeze, thaw
from wavetank.model.api.kind_table import KIND_TABLE, KINDS
from wavetank.model.api.kinds import find_kind
from wavetank.model.api.meta import ObjectMeta, with_condition
from wavetank.model.api.object_codec import decode_object, encode_object, prepare_for_storage
from wavetank.model.api.pod import Container, Pod, PodSpec, PodStatus, with_ready_condition
from wavetank.model.api.schema import openapi
from wavetank.model.api.times import format_time, parse_time
from wavetank.model.api.workloads import Deployment, DeploymentSpec
from wavetank.model.digest import digest

SAMPLES = json.loads((Path(__file__).parent / "samples.json").read_text())
RECORDED = SHARED / "conformance/kubernetes/apiserver/requests.jsonl.gz"


def canonical(data: Any) -> str:
    """JSON text that tells 1, 1.0 and true apart."""
    return json.dumps(data, sort_keys=True)


def assert_round_trips(data: dict[str, Any]) -> Any:
    """The object of the data, which is written as it was read, and is a good value."""
    obj = decode_object(data)
    assert canonical(encode_object(obj)) == canonical(data)
    again = decode_object(encode_object(obj))
    assert again == obj and hash(again) == hash(obj) and digest(again) == digest(obj)
    return obj


@pytest.mark.parametrize("sample", SAMPLES, ids=lambda each: each["kind"])
def test_an_object_of_each_kind_is_written_as_it_was_read(sample: dict[str, Any]) -> None:
    obj = assert_round_trips(sample)
    assert decode_object(encode_object(prepare_for_storage(obj))) == prepare_for_storage(obj)


def test_there_is_a_sample_of_every_kind() -> None:
    assert {each["kind"] for each in SAMPLES} == set(KINDS)


# -- any object that the published schema allows --------------------------------------------------

NAMES = st.sampled_from(["a", "web", "x-1", "example.com/y"])
LEAVES: dict[str, st.SearchStrategy[Any]] = {
    "string": st.sampled_from(["", "a", "Always", "None", "web:latest"]),
    "byte": st.sampled_from(["", "YQ=="]),
    "bool": st.booleans(),
    "int32": st.sampled_from([0, 1, 30, -1]),
    "int64": st.sampled_from([0, 1, 30]),
    "number": st.sampled_from([0.5, 1.0, 2]),
    "quantity": st.sampled_from(["1", "0.5", "1000m", "1Gi", "1024Mi", 2, "100n"]),
    "intstr": st.sampled_from([0, 1, "25%", "http"]),
    "time": st.sampled_from(["2026-11-28T13:00:00Z", "2026-11-28T13:00:00.5+02:00"]),
    "micro": st.sampled_from(["2026-11-28T13:00:00.000000Z", "2026-11-28T13:00:00.25Z"]),
    "any": st.sampled_from([None, {}, [], {"a": [1, True, None, {"b": 0.5}]}, "x"]),
}


def json_of_type(type_: str, depth: int) -> st.SearchStrategy[Any]:
    """JSON of a type of the tables."""
    if type_ in LEAVES:
        return LEAVES[type_]
    if type_.startswith("[]"):
        return st.lists(json_of_type(type_[2:], depth), max_size=2)
    if type_.startswith("{}"):
        return st.dictionaries(NAMES, json_of_type(type_[2:], depth), max_size=2)
    return json_of_struct(type_, depth - 1)


def json_of_struct(name: str, depth: int) -> st.SearchStrategy[dict[str, Any]]:
    """JSON of a struct: what has to be there, and some of what may be; null now and then."""

    @st.composite
    def draw_struct(draw: st.DrawFn) -> dict[str, Any]:
        found = {}
        for key, field in openapi.struct_fields(name).items():
            if key in ("apiVersion", "kind"):
                continue
            wanted = field.required or (depth > 0 and draw(st.integers(0, 3)) == 0)
            if wanted:
                null = not field.required and draw(st.integers(0, 9)) == 0
                found[key] = None if null else draw(json_of_type(field.type, depth))
        return found

    return draw_struct()


@st.composite
def objects(draw: st.DrawFn) -> dict[str, Any]:
    row = draw(st.sampled_from(KIND_TABLE))
    api_version = draw(st.sampled_from((row.api_version, *row.served)))
    name = openapi.struct_name_of(api_version, row.kind)
    assert name is not None
    data = draw(json_of_struct(name, 5))
    if data.get("metadata") is None:
        data["metadata"] = {}
    return {"apiVersion": api_version, "kind": row.kind, **data}


@pytest.mark.costly
@settings(max_examples=300, deadline=None)
@given(objects())
def test_any_object_of_the_published_schema_is_written_as_it_was_read(data: dict[str, Any]) -> None:
    try:
        assert_round_trips(data)
    except Undecodable as error:
        assert error.reason == "FieldValueRequired", error


# -- recorded answers of a real API server ---------------------------------------------------------


def recorded_objects() -> Iterator[tuple[dict[str, Any], Any]]:
    """All objects in the recording, with their row where only their list says the kind."""
    for line in gzip.decompress(RECORDED.read_bytes()).decode().splitlines():
        for step in json.loads(line)["steps"]:
            waiting = [step["response"], step["request"]]
            while waiting:
                each = waiting.pop()
                if isinstance(each, list):
                    waiting.extend(each)
                elif isinstance(each, dict):
                    waiting.extend(each.values())
                    kind, version = each.get("kind"), each.get("apiVersion")
                    if not isinstance(kind, str) or not isinstance(version, str):
                        continue
                    if find_kind(version, kind) is not None and "metadata" in each:
                        yield each, None
                    row = find_kind(version, kind.removesuffix("List"))
                    if row is not None and isinstance(each.get("items"), list):
                        yield from ((item, row) for item in each["items"])


@pytest.mark.costly
@skip_unless_exists(RECORDED)
def test_every_recorded_object_is_written_as_it_was_read() -> None:
    count = 0
    for data, row in recorded_objects():
        obj = decode_object(data, row=row)
        written = encode_object(obj)
        if row is not None:
            assert {"apiVersion", "kind"} & data.keys() == {"apiVersion", "kind"} & written.keys()
        assert canonical(written) == canonical(data)
        count += 1
    assert count > 6800


# -- one by one -----------------------------------------------------------------------------------


def test_absent_null_and_empty_are_distinct() -> None:
    for data in ({}, {"labels": None}, {"labels": {}}):
        meta = decode(ObjectMeta, data)
        assert dict(meta.labels) == {}
        assert encode(meta) == data
    assert len({decode(ObjectMeta, d) for d in ({}, {"labels": None}, {"labels": {}})}) == 3


def test_a_default_that_is_left_out_stays_out_until_the_server_fills_it_in() -> None:
    spec = decode(DeploymentSpec, {"selector": {}})
    assert spec.replicas == 1
    assert spec.rest["replicas"] is ABSENT
    assert "replicas" not in encode(spec)
    assert encode(with_explicit_defaults(spec))["replicas"] == 1
    assert with_explicit_defaults(
        with_explicit_defaults(spec)
    ) is not spec and with_explicit_defaults(
        with_explicit_defaults(spec)
    ) == with_explicit_defaults(spec)


def test_object_created_in_the_model_encodes_all_its_defaults() -> None:
    pod = Pod(ObjectMeta("p"), PodSpec((Container("c", "web:1"),)))
    (container,) = encode_object(pod)["spec"]["containers"]
    assert container == {
        "name": "c",
        "image": "web:1",
        "resources": {},
        "imagePullPolicy": "IfNotPresent",
        "terminationMessagePath": "/dev/termination-log",
        "terminationMessagePolicy": "File",
    }
    assert encode_object(pod)["spec"]["dnsPolicy"] == "ClusterFirst"
    assert decode_object(encode_object(pod)) == pod


def test_changed_field_is_encoded_with_its_new_value() -> None:
    data = {"name": "c", "image": "a:1", "resources": {"requests": {"cpu": "0.5"}}}
    container = decode(Container, data)
    assert encode(container)["resources"] == {"requests": {"cpu": "0.5"}}
    more = evolve(container.resources, requests=container.requests.set("cpu", 750))
    assert encode(evolve(container, resources=more))["resources"] == {"requests": {"cpu": "750m"}}
    said = decode(DeploymentSpec, {"replicas": None})
    assert encode(said)["replicas"] is None
    assert encode(evolve(said, replicas=2))["replicas"] == 2


def test_unmodelled_fields_are_preserved_and_can_be_listed() -> None:
    data = {"name": "c", "env": [{"name": "A", "value": "1"}], "tty": True}
    container = decode(Container, data)
    assert thaw(container.rest["env"]) == data["env"]
    assert sorted(uninterpreted_field_paths(container)) == ["env", "tty"]


def test_bool_int_and_float_stay_distinct() -> None:
    for value in (1, True, 1.0, None, [], {}, ""):
        data = {"x": value}
        assert canonical(thaw(freeze(data))) == canonical(data)


def test_conditions_are_a_list_with_helpers() -> None:
    status = with_ready_condition(PodStatus(), False, None)
    assert (status.ready, status.ready_since) == (False, None)
    ready = with_ready_condition(status, True, 7)
    assert (ready.ready, ready.ready_since) == (True, 7)
    assert with_ready_condition(ready, True, 7) is ready
    assert encode(ready)["conditions"] == [
        {"type": "Ready", "status": "True", "lastTransitionTime": "1970-01-01T00:00:07Z"}
    ]
    assert len(with_condition(ready.conditions, "Initialized", "True", 1)) == 2


@pytest.mark.parametrize(
    ("cls", "data", "path", "reason"),
    [
        (Deployment, {"metadata": {}, "spec": {"replicas": "3"}}, "spec.replicas", "TypeInvalid"),
        (Pod, {"metadata": {}, "spec": {"containers": {}}}, "spec.containers", "TypeInvalid"),
        (Pod, {"metadata": {}, "spec": {"containers": [3]}}, "spec.containers[0]", "TypeInvalid"),
        (ConfigMap, {"metadata": {}, "data": {"a": 1}}, "data.a", "TypeInvalid"),
        (ConfigMap, {"data": {}}, "metadata", "Required"),
        (ObjectMeta, {"creationTimestamp": "noon"}, "creationTimestamp", "Invalid"),
        (Container, {"resources": {"limits": {"cpu": "x"}}}, "resources.limits.cpu", "Invalid"),
    ],
)
def test_decode_error_gives_the_path_and_reason(
    cls: type[Any], data: Any, path: str, reason: str
) -> None:
    with pytest.raises(Undecodable) as caught:
        decode(cls, data)
    assert (caught.value.path, caught.value.reason) == (path, f"FieldValue{reason}")


@pytest.mark.slow
@given(st.integers(-(10**9), 10**11))
def test_times_are_read_as_they_are_written(seconds: int) -> None:
    assert parse_time(format_time(seconds)) == seconds
    assert parse_time(format_time(seconds, micro=True)) == seconds


def test_times_know_offsets_and_leap_days() -> None:
    assert parse_time("1970-01-01T02:00:00+02:00") == 0
    assert parse_time("2024-02-29T00:00:00Z") == 1709164800
    assert parse_time("2024-13-01T00:00:00Z") is None
    assert parse_time("noon") is None
