"""What users may change of their custom resources, without knowing what these are for."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Any

from attrs import evolve

from wavetank.model.api.custom import CustomResource, CustomResourceDefinition
from wavetank.model.api.kinds import defined_kinds
from wavetank.model.api.meta import KubeObject
from wavetank.model.api.objects import encode_object
from wavetank.model.api.wire import freeze
from wavetank.model.apiserver.custom import custom_causes
from wavetank.model.apiserver.terms import Terms

Change = tuple[tuple[str, ...], Any]
"""The path of a field below ``spec``, and another value for it."""

VERSIONS_MOST = 6
"""So many other versions of one custom resource are tried."""


def changes_of(spec: Any, path: tuple[str, ...] = ()) -> Iterator[Change]:
    """Other values for the fields that are numbers or switches."""
    if isinstance(spec, dict):
        for name, value in spec.items():
            yield from changes_of(value, (*path, name))
    elif isinstance(spec, bool):
        yield path, not spec
    elif isinstance(spec, int):
        yield path, spec + 1
        if spec > 1:
            yield path, spec - 1


def _upgrades(spec: Any, path: tuple[str, ...] = ()) -> Iterator[Change]:
    """A later version where a field names one, and lists without their last item."""
    if isinstance(spec, dict):
        for name, value in spec.items():
            yield from _upgrades(value, (*path, name))
    elif isinstance(spec, list) and len(spec) > 1:
        yield path, spec[:-1]
    elif isinstance(spec, str) and path and _OF_A_VERSION.search(path[-1]):
        later, found = re.subn(r"\d+(?=\D*$)", lambda number: str(int(number[0]) + 1), spec)
        yield path, later if found else f"{spec}-next"


_OF_A_VERSION = re.compile("(image|tag|(?<!api)version)$", re.IGNORECASE)


def other_versions(objects: Sequence[KubeObject]) -> Iterator[CustomResource]:
    """The custom resources as users may change them, where their definition lets them."""
    defined = {
        names: row
        for obj in objects
        if isinstance(obj, CustomResourceDefinition)
        for names, row in defined_kinds(obj)
    }
    for obj in objects:
        if not isinstance(obj, CustomResource):
            continue
        terms = Terms(row=defined.get((obj.api_version, obj.custom_kind)))
        spec = encode_object(obj).get("spec", {})
        to_zero: list[Change] = (
            [(("replicas",), 0)] if isinstance(spec, dict) and spec.get("replicas") else []
        )
        versions = (
            evolve(obj, spec=freeze(_with(spec, *change)))
            for change in [*_upgrades(spec), *changes_of(spec)][:VERSIONS_MOST] + to_zero
        )
        yield from (each for each in versions if not custom_causes(each, obj, terms))


def _with(spec: Any, path: tuple[str, ...], value: Any) -> Any:
    """The data with another value at this path."""
    if not path:
        return value
    first, *rest = path
    return {**spec, first: _with(spec[first], tuple(rest), value)}
