"""Applies the ``pattern`` of a schema, and finds the values that it could not check."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from wavetank.model.api.causes import join_field_path
from wavetank.model.api.go_regexp import pattern_problem, search


def may_match(pattern: str, text: str) -> bool:
    """Return whether the pattern matches anywhere in the text, or cannot be evaluated."""
    return pattern_problem(pattern) is not None or search(pattern, text) is not None


def values_with_unsupported_pattern(
    value: Any, schema: Any, path: str = ""
) -> Iterator[tuple[str, str]]:
    """Yield the path of each string whose pattern is not understood, with the reason."""
    if not isinstance(schema, Mapping):
        return
    if isinstance(value, str) and isinstance(pattern := schema.get("pattern"), str):
        if problem := pattern_problem(pattern):
            yield path, f"not checked against the pattern '{pattern}': {problem}"
    elif isinstance(value, list):
        for number, item in enumerate(value):
            yield from values_with_unsupported_pattern(
                item, schema.get("items"), f"{path}[{number}]"
            )
    elif isinstance(value, dict):
        for name, item in value.items():
            child_schema = (schema.get("properties") or {}).get(
                name, schema.get("additionalProperties")
            )
            yield from values_with_unsupported_pattern(
                item, child_schema, join_field_path(path, name)
            )
    for key in ("allOf", "anyOf", "oneOf"):
        for each in schema.get(key) or ():
            yield from values_with_unsupported_pattern(value, each, path)
