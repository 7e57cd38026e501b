"""Comparison of the desired state of objects, ignoring fields that the cluster fills in.

Objects are JSON data, as returned by ``encode_object``.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.model.json_data import without_keys

ALLOCATED_FIELDS = ("clusterIP", "clusterIPs", "nodePort", "healthCheckNodePort", "nodeName")
"""Fields for which the cluster picks any free value."""

WILDCARD = "*"
"""Placeholder for a value that differs between fault-free runs."""


def desired_state(data: Any) -> Any:
    """Return the data without metadata, status and allocated fields."""
    return without_keys(data, "metadata", "status", "apiVersion", "kind", *ALLOCATED_FIELDS)


def mask_differences(one: Any, other: Any) -> Any:
    """Return the data with ``WILDCARD`` wherever the two inputs differ."""
    if isinstance(one, dict) and isinstance(other, dict):
        return {name: mask_differences(one.get(name), other.get(name)) for name in {**one, **other}}
    if isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
        return list(map(mask_differences, one, other, strict=False))
    return one if one == other else WILDCARD


def describe_differences(expected: Any, found: Any, path: str = "") -> Iterator[str]:
    """Yield one clause for each place where two pieces of data differ."""
    if expected in (WILDCARD, found):
        return
    if isinstance(expected, dict) and isinstance(found, dict):
        for name in sorted({*expected, *found}):
            field_path = f"{path}.{name}" if path else name
            yield from describe_differences(expected.get(name), found.get(name), field_path)
    elif isinstance(expected, list) and isinstance(found, list) and len(expected) == len(found):
        for position, (expected_item, found_item) in enumerate(zip(expected, found, strict=True)):
            yield from describe_differences(expected_item, found_item, f"{path}[{position}]")
    else:
        yield f"{path} is {found!r} instead of {expected!r}"
