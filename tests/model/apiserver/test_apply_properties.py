"""Server-side apply, whatever is applied by whomever in whichever order."""

from __future__ import annotations

import json
import re
from copy import deepcopy
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.model.apiserver.applied import (
    DEPLOYMENT,
    EVENING,
    NOON,
    config_map,
    containers,
    deployment,
    fields_by_manager,
)
from wavetank.model.api.schema.merge_schema import merge_type_of
from wavetank.model.apiserver.apply import ApplyConflicts, apply
from wavetank.model.apiserver.field_paths import decode_fields_v1, encode_fields_v1
from wavetank.model.apiserver.managed_fields import UNOWNED_FIELDS
from wavetank.model.apiserver.structured_merge import to_field_set, with_enclosing_fields

pytestmark = pytest.mark.costly

WORDS = st.sampled_from(["", "x", "y"])
ITEMS = st.fixed_dictionaries({}, optional={"image": WORDS, "command": st.lists(WORDS, max_size=2)})
CONTAINERS = st.dictionaries(st.sampled_from("abc"), ITEMS, max_size=3).map(
    lambda items: [{"name": name, **item} for name, item in items.items()]
)
CONFIGURATIONS = st.builds(
    lambda metadata, spec, items: {
        **deployment(**spec, **(containers(*items) if items else {})),
        "metadata": {"name": "nginx", **metadata},
    },
    st.fixed_dictionaries(
        {},
        optional={
            "labels": st.dictionaries(st.sampled_from("ab"), WORDS, max_size=2),
            "finalizers": st.lists(st.sampled_from("xyz"), unique=True, max_size=3),
        },
    ),
    st.fixed_dictionaries({}, optional={"replicas": st.integers(0, 2), "paused": st.booleans()}),
    CONTAINERS,
)
STEPS = st.lists(
    st.tuples(st.sampled_from(["me", "you", "they"]), CONFIGURATIONS), min_size=1, max_size=5
)


@settings(deadline=None)
@given(STEPS)
def test_applied_fields_are_present_and_no_manager_loses_a_field(steps: list[Any]) -> None:
    live: dict[str, Any] | None = None
    for manager, config in steps:
        before = deepcopy((live, config))
        result = apply(live, config, manager, True, DEPLOYMENT, NOON)
        assert (live, config) == before
        assert isinstance(result, dict)
        has = with_enclosing_fields(
            to_field_set(result, merge_type_of(DEPLOYMENT)), merge_type_of(DEPLOYMENT)
        )
        wants = to_field_set(config, merge_type_of(DEPLOYMENT))
        assert wants <= has and wants - UNOWNED_FIELDS == decode_fields_v1(
            fields_by_manager(result).get(manager, {})
        )
        for name, fields in fields_by_manager(live or config_map(None)).items():
            assert name == manager or decode_fields_v1(fields) <= has, (
                "somebody else's field is gone"
            )
        if re.search(r"\[]|{}", json.dumps(config)):  # what it has emptied goes, and comes back
            result = apply(result, config, manager, True, DEPLOYMENT, NOON)
            assert isinstance(result, dict)
        again = apply(result, config, manager, False, DEPLOYMENT, EVENING)
        assert again == result
        live = result


@settings(deadline=None)
@given(STEPS)
def test_without_force_an_apply_changes_no_value_that_others_own(steps: list[Any]) -> None:
    live: dict[str, Any] | None = None
    for manager, config in steps:
        result = apply(live, config, manager, False, DEPLOYMENT, NOON)
        if isinstance(result, ApplyConflicts):
            assert all(owner.manager != manager for owner, _ in result.fields)
            continue
        was, now = fields_by_manager(live or config_map(None)), fields_by_manager(result)
        assert all(now.get(name) == fields for name, fields in was.items() if name != manager)
        live = result


@settings(deadline=None)
@given(STEPS)
def test_field_sets_round_trip_through_json(steps: list[Any]) -> None:
    for _, config in steps:
        fields = to_field_set(config, merge_type_of(DEPLOYMENT))
        assert decode_fields_v1(json.loads(json.dumps(encode_fields_v1(fields)))) == fields
