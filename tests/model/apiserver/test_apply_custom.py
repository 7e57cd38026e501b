"""Server-side apply to custom resources: merged by their schema, whatever is in them."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.model.apiserver.applied import (
    NOON,
    fields_by_manager,
)
from wavetank.model.apiserver.apply import ApplyConflicts, apply
from wavetank.model.apiserver.last_applied import LAST_APPLIED_ANNOTATION
from wavetank.model.apiserver.patch_errors import Unpatchable

WEBSITE: dict[str, Any] = {"apiVersion": "example.com/v1", "kind": "Website"}
SCHEMA = {
    "type": "object",
    "properties": {
        "spec": {
            "type": "object",
            "properties": {
                "hosts": {
                    "type": "array",
                    "x-kubernetes-list-type": "map",
                    "x-kubernetes-list-map-keys": ["name"],
                    "items": {"type": "object", "properties": {"name": {"type": "string"}}},
                },
                "theme": {"type": "object", "x-kubernetes-map-type": "atomic"},
            },
        }
    },
}


def test_a_custom_resource_is_merged_by_its_schema_and_without_one_by_its_values() -> None:
    one = {**WEBSITE, "spec": {"hosts": [{"name": "a"}], "theme": {"color": "red"}}}
    two = {**WEBSITE, "spec": {"hosts": [{"name": "b"}]}}
    live = apply(None, one, "me", False, SCHEMA, NOON)
    assert isinstance(live, dict)
    hosts = {'k:{"name":"a"}': {".": {}, "f:name": {}}}
    assert fields_by_manager(live) == {"me": {"f:spec": {"f:hosts": hosts, "f:theme": {}}}}
    both = apply(live, two, "you", False, SCHEMA, NOON)
    assert isinstance(both, dict) and both["spec"]["hosts"] == [{"name": "a"}, {"name": "b"}]
    live = apply(None, one, "me", False, None, NOON)
    assert isinstance(live, dict)
    refused = apply(live, two, "you", False, None, NOON)
    assert isinstance(refused, ApplyConflicts)
    assert [each.field for each in refused.causes] == [".spec.hosts"]


NAMES = ["metadata", "annotations", LAST_APPLIED_ANNOTATION, "spec", "hosts", "name", "theme", ""]
ELEMENTS = ["f:metadata", "f:spec", "f:hosts", 'k:{"name":""}', "f:name", ".", "k", "v:1"]
ANYTHING: st.SearchStrategy[Any] = st.recursive(
    st.none() | st.booleans() | st.integers(-1, 2) | st.text(max_size=2),
    lambda inside: (
        st.lists(inside, max_size=3)
        | st.dictionaries(st.sampled_from([*NAMES, *ELEMENTS]), inside, max_size=4)
    ),
    max_leaves=20,
)
METADATA = st.dictionaries(st.sampled_from(["annotations", "name", "finalizers"]), ANYTHING)
CONFIGS = st.fixed_dictionaries({}, optional={"metadata": METADATA | ANYTHING, "spec": ANYTHING})


@pytest.mark.costly
@settings(deadline=None, max_examples=300)
@given(ANYTHING, st.lists(CONFIGS, min_size=1, max_size=3), st.booleans())
def test_any_apply_returns_an_object_or_an_error(
    owned: Any, configs: list[Any], known: bool
) -> None:
    entry = {"manager": "kubectl", "operation": "Apply", "fieldsType": "FieldsV1"}
    entry["fieldsV1"] = owned
    live: Any = {**WEBSITE, "metadata": {"managedFields": [entry]}}
    for config in configs:
        try:
            live = apply(
                live, {**config, **WEBSITE}, "kubectl", True, SCHEMA if known else None, NOON
            )
        except Unpatchable as refused:
            assert refused.code in (400, 500)
