"""The fields in which two values differ, for evidence messages."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Any

import attrs

from wavetank.model.frozen_map import FrozenMap

MAX_REPORTED_FIELDS = 3
"""Number of differing fields that one message names."""


def describe_differences(found: Any, expected: Any) -> str:
    """Name the first fields that differ, as in ``spec.replicas is 2, expected 3``."""
    return "; ".join(islice(_field_differences(found, expected, ""), MAX_REPORTED_FIELDS))


def _field_differences(found: Any, expected: Any, path: str) -> Iterator[str]:
    if found == expected:
        return
    if type(found) is type(expected) and attrs.has(type(found)):
        names = [each.name for each in attrs.fields(type(found)) if each.eq]
        parts = [(name, getattr(found, name), getattr(expected, name)) for name in names]
    elif isinstance(found, FrozenMap) and isinstance(expected, FrozenMap):
        parts = [(key, found.get(key), expected.get(key)) for key in sorted({*found, *expected})]
    else:
        yield f"{path[1:] or 'the value'} is {found!r:.80}, expected {expected!r:.80}"
        return
    for name, one, other in parts:
        yield from _field_differences(one, other, f"{path}.{name}")
