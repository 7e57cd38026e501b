"""Schemas of custom resources: which are taken, and what holds of whatever they read."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from wavetank.model.api.causes import FORBIDDEN, INVALID, REQUIRED
from wavetank.model.api.object_codec import decode_object
from wavetank.model.api.structural.crd_validation import validate_crd_schemas
from wavetank.model.api.structural.prune_and_default import prune_and_default_object
from wavetank.model.api.structural.schema import StructuralSchema
from wavetank.model.api.structural.value_validation import validate_against_schema


def crd_with_schemas(*roots: dict[str, Any] | None) -> Any:
    """A definition with a version for each of these schemas."""
    versions = [
        {"name": f"v{number}", "served": True, "storage": number == 0}
        | ({} if root is None else {"schema": {"openAPIV3Schema": root}})
        for number, root in enumerate(roots)
    ]
    spec = {"group": "example.com", "names": {"kind": "A", "plural": "as"}, "versions": versions}
    head = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition"}
    return decode_object(head | {"metadata": {"name": "as.example.com"}, "spec": spec})


def struct(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties}


TOP = "spec.validation.openAPIV3Schema"


@pytest.mark.parametrize(
    ("node", "field", "reason"),
    [
        ({}, "type", REQUIRED),
        ({"type": {"string": 1}}, "type", INVALID),
        ({"type": "array"}, "items", REQUIRED),
        ({"type": "array", "items": [{"type": "string"}]}, "items", FORBIDDEN),
        (
            struct(a={"type": "string"}) | {"additionalProperties": {"type": "string"}},
            "additionalProperties",
            FORBIDDEN,
        ),
        ({"type": "string", "anyOf": [{"type": "string"}]}, "anyOf[0].type", FORBIDDEN),
        ({"type": "integer", "default": "one"}, "default", "FieldValueTypeInvalid"),
        (struct() | {"default": {"a": 1}}, "default", INVALID),
        (
            {"type": "array", "items": struct(), "x-kubernetes-list-type": "map"},
            "x-kubernetes-list-map-keys",
            REQUIRED,
        ),
    ],
)
def test_a_schema_that_is_not_structural_is_refused(
    node: dict[str, Any], field: str, reason: str
) -> None:
    (cause,) = validate_crd_schemas(crd_with_schemas(struct(it=node)))
    assert (cause.field, cause.reason) == (f"{TOP}.properties[it].{field}", reason)


def test_every_version_has_a_schema() -> None:
    (cause,) = validate_crd_schemas(crd_with_schemas(struct(), None))
    assert (cause.field, cause.reason) == (
        "spec.versions[1].schema.openAPIV3Schema",
        REQUIRED,
    )


# -- any schema ---------------------------------------------------------------------------------

NAMES = st.sampled_from("abc")
VALUES = st.recursive(
    st.none() | st.booleans() | st.integers(-3, 9) | st.sampled_from(["", "a", "bb", "2"]),
    lambda inside: st.lists(inside, max_size=3) | st.dictionaries(NAMES, inside, max_size=3),
    max_leaves=8,
)


def leaf_schemas() -> st.SearchStrategy[dict[str, Any]]:
    """Schemas of single values, some with a default."""
    return st.one_of(
        st.fixed_dictionaries(
            {"type": st.just("integer")},
            optional={"default": st.integers(0, 5), "maximum": st.integers(5, 7)},
        ),
        st.fixed_dictionaries(
            {"type": st.just("string")},
            optional={"default": st.just("a"), "nullable": st.booleans(), "maxLength": st.just(1)},
        ),
        st.just({"x-kubernetes-int-or-string": True}),
        st.just({"type": "object", "x-kubernetes-preserve-unknown-fields": True}),
    )


SCHEMAS = st.recursive(
    leaf_schemas(),
    lambda inside: st.one_of(
        st.fixed_dictionaries(
            {"type": st.just("object"), "properties": st.dictionaries(NAMES, inside, max_size=3)}
        ),
        st.fixed_dictionaries({"type": st.just("object"), "additionalProperties": inside}),
        st.fixed_dictionaries(
            {"type": st.just("array"), "items": inside},
            optional={"x-kubernetes-list-type": st.just("set"), "maxItems": st.just(2)},
        ),
    ),
    max_leaves=6,
)
ROOTS = st.dictionaries(NAMES, SCHEMAS, min_size=1, max_size=3).map(lambda each: struct(**each))


@pytest.mark.slow
@given(ROOTS, st.dictionaries(NAMES, VALUES, max_size=3))
def test_pruning_and_defaulting_are_idempotent(root: dict[str, Any], data: dict[str, Any]) -> None:
    once, _ = prune_and_default_object(data, StructuralSchema(root))
    again, unknown = prune_and_default_object(once, StructuralSchema(root))
    assert (again, unknown) == (once, ())


@pytest.mark.slow
@given(
    ROOTS, st.dictionaries(NAMES, VALUES, max_size=3), st.dictionaries(NAMES, VALUES, max_size=3)
)
def test_update_is_never_validated_more_strictly_than_create(
    root: dict[str, Any], old: dict[str, Any], new: dict[str, Any]
) -> None:
    fresh = list(validate_against_schema(new, root))
    assert all(cause in fresh for cause in validate_against_schema(new, root, "", old))
    assert not list(validate_against_schema(new, root, "", new))


@pytest.mark.slow
@given(ROOTS)
def test_defaulted_values_satisfy_the_schema(root: dict[str, Any]) -> None:
    assert not list(validate_crd_schemas(crd_with_schemas(root)))
    assert not list(
        validate_against_schema(prune_and_default_object({}, StructuralSchema(root))[0], root)
    )
