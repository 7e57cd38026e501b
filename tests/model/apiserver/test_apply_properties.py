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
    owners,
)
from wavetank.model.api.schema.merge_schema import shape_of
from wavetank.model.apiserver.apply import Conflicts, apply
from wavetank.model.apiserver.field_paths import fields_in, tree_of
from wavetank.model.apiserver.managed_fields import UNOWNED
from wavetank.model.apiserver.structured_merge import fields_of, with_named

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


@pytest.mark.slow
@settings(deadline=None)
@given(STEPS)
def test_what_is_applied_is_there_and_nobody_loses_a_field(steps: list[Any]) -> None:
    live: dict[str, Any] | None = None
    for manager, config in steps:
        before = deepcopy((live, config))
        result = apply(live, config, manager, True, DEPLOYMENT, NOON)
        assert (live, config) == before
        assert isinstance(result, dict)
        has = with_named(fields_of(result, shape_of(DEPLOYMENT)), shape_of(DEPLOYMENT))
        wants = fields_of(config, shape_of(DEPLOYMENT))
        assert wants <= has and wants - UNOWNED == fields_in(owners(result).get(manager, {}))
        for name, fields in owners(live or config_map(None)).items():
            assert name == manager or fields_in(fields) <= has, "somebody else's field is gone"
        if re.search(r"\[]|{}", json.dumps(config)):  # what it has emptied goes, and comes back
            result = apply(result, config, manager, True, DEPLOYMENT, NOON)
            assert isinstance(result, dict)
        again = apply(result, config, manager, False, DEPLOYMENT, EVENING)
        assert again == result
        live = result


@pytest.mark.slow
@settings(deadline=None)
@given(STEPS)
def test_without_force_an_apply_changes_no_value_that_others_own(steps: list[Any]) -> None:
    live: dict[str, Any] | None = None
    for manager, config in steps:
        result = apply(live, config, manager, False, DEPLOYMENT, NOON)
        if isinstance(result, Conflicts):
            assert all(owner.manager != manager for owner, _ in result.fields)
            continue
        was, now = owners(live or config_map(None)), owners(result)
        assert all(now.get(name) == fields for name, fields in was.items() if name != manager)
        live = result


@pytest.mark.slow
@settings(deadline=None)
@given(STEPS)
def test_field_sets_travel_as_json(steps: list[Any]) -> None:
    for _, config in steps:
        fields = fields_of(config, shape_of(DEPLOYMENT))
        assert fields_in(json.loads(json.dumps(tree_of(fields)))) == fields
