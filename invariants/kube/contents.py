"""What an object asks for, without what the cluster says of it; and in what two of them differ.

Rules of this file: objects are JSON data here, as ``encode_object`` gives them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

ALLOCATED = ("clusterIP", "clusterIPs", "nodePort", "healthCheckNodePort", "nodeName")
"""Fields that the cluster fills in, with what is free."""

ANY = "*"
"""Stands for what differs between runs in which nothing goes wrong."""


def essence(data: Any) -> Any:
    """The data without what the cluster says of it."""
    if isinstance(data, list):
        return [essence(item) for item in data]
    if not isinstance(data, dict):
        return data
    left_out = ("metadata", "status", "apiVersion", "kind", *ALLOCATED)
    return {name: essence(item) for name, item in data.items() if name not in left_out}


def agreed(one: Any, other: Any) -> Any:
    """The data, with ``ANY`` where the two differ."""
    if isinstance(one, dict) and isinstance(other, dict):
        return {name: agreed(one.get(name), other.get(name)) for name in {**one, **other}}
    if isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
        return list(map(agreed, one, other))
    return one if one == other else ANY


def differences(expected: Any, found: Any, path: str = "") -> Iterator[str]:
    """Where two pieces of data differ, a clause each."""
    if expected in (ANY, found):
        return
    if isinstance(expected, dict) and isinstance(found, dict):
        for name in sorted({*expected, *found}):
            inner = f"{path}.{name}" if path else name
            yield from differences(expected.get(name), found.get(name), inner)
    elif isinstance(expected, list) and isinstance(found, list) and len(expected) == len(found):
        for position, (one, two) in enumerate(zip(expected, found, strict=True)):
            yield from differences(one, two, f"{path}[{position}]")
    else:
        yield f"{path} is {found!r} instead of {expected!r}"
