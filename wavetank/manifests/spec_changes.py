"""Generates plausible user changes to custom resources, without knowing their semantics."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Any

from attrs import evolve

from wavetank.manifests.data_paths import walk_values
from wavetank.manifests.field_values import with_value_at_path
from wavetank.model.api.custom_resources import CustomResource, CustomResourceDefinition
from wavetank.model.api.json_mapping import freeze
from wavetank.model.api.kinds import kinds_from_crd
from wavetank.model.api.meta import KubeObject
from wavetank.model.api.object_codec import encode_object
from wavetank.model.api.structural.schema import EMPTY_SCHEMA
from wavetank.model.apiserver.custom_resources import validate_custom_resource
from wavetank.model.apiserver.handler_options import HandlerOptions

SpecChange = tuple[tuple[str, ...], Any]
"""A field path under ``spec`` and a new value for that field."""

MAX_SPEC_VARIANTS = 6
"""Maximum number of modified versions per custom resource, apart from scaling to zero."""


def scalar_changes(spec: Any, path: tuple[str, ...] = ()) -> Iterator[SpecChange]:
    """Yield changes that flip a boolean field or move an integer field by one."""
    for field, value in walk_values(spec, path, enters_lists=False):
        if isinstance(value, bool):
            yield field, not value
        elif isinstance(value, int):
            yield field, value + 1
            if value > 1:
                yield field, value - 1


def _version_and_list_changes(spec: Any) -> Iterator[SpecChange]:
    """Yield changes that bump an image, tag or version field, or drop a list's last item."""
    for path, value in walk_values(spec, enters_lists=False):
        if isinstance(value, list) and len(value) > 1:
            yield path, value[:-1]
        elif isinstance(value, str) and path and _VERSION_FIELD.search(path[-1]):
            bumped, found = re.subn(r"\d+(?=\D*$)", lambda number: str(int(number[0]) + 1), value)
            yield path, bumped if found else f"{value}-next"


_VERSION_FIELD = re.compile("(image|tag|(?<!api)version)$", re.IGNORECASE)


def generate_spec_variants(objects: Sequence[KubeObject]) -> Iterator[CustomResource]:
    """Yield modified versions of the custom resources that their CRDs accept."""
    defined = {
        names: kind
        for obj in objects
        if isinstance(obj, CustomResourceDefinition)
        for names, kind in kinds_from_crd(obj)
    }
    for obj in objects:
        if not isinstance(obj, CustomResource):
            continue
        options = HandlerOptions(row=defined.get((obj.api_version, obj.custom_kind)))
        spec = encode_object(obj).get("spec", {})
        to_zero: list[SpecChange] = (
            [(("replicas",), 0)] if isinstance(spec, dict) and spec.get("replicas") else []
        )
        versions = (
            evolve(obj, spec=freeze(with_value_at_path(spec, EMPTY_SCHEMA, *change)))
            for change in [*_version_and_list_changes(spec), *scalar_changes(spec)][
                :MAX_SPEC_VARIANTS
            ]
            + to_zero
        )
        yield from (each for each in versions if not validate_custom_resource(each, obj, options))
