"""Generates plausible user changes to custom resources, without knowing their semantics."""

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
"""A field path under ``spec`` and a new value for that field."""

VERSIONS_MOST = 6
"""Maximum number of modified versions per custom resource, apart from scaling to zero."""


def changes_of(spec: Any, path: tuple[str, ...] = ()) -> Iterator[Change]:
    """Yield changes that flip a boolean field or move an integer field by one."""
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
    """Yield changes that bump an image, tag or version field, or drop a list's last item."""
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
    """Yield modified versions of the custom resources that their CRDs accept."""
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
    """Return a copy of ``spec`` with ``value`` at ``path``."""
    if not path:
        return value
    first, *rest = path
    return {**spec, first: _with(spec[first], tuple(rest), value)}
