"""JSON parsing and serialization for request bodies, kubectl's annotation and field path keys.

This is the only module of the model that handles JSON text, and it reads no files. Output is
canonical, as the API server writes it: sorted keys and no whitespace.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any


def to_canonical_json(value: Any) -> str:
    """Serialize the value as canonical JSON."""
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"), sort_keys=True)


def parse_json(text: str) -> Any:
    """Parse JSON text, or raise ``ValueError`` with a description of the problem."""
    try:
        return json.loads(text, parse_constant=_reject_json_constant)
    except RecursionError:
        raise ValueError("nested too deeply") from None


class _ObjectPairs(tuple[tuple[str, Any], ...]):
    """A JSON object as (key, value) pairs in source order, including duplicate keys."""


def duplicate_key_paths(text: str) -> Iterator[str]:
    """Yield the path of each duplicate key in JSON text, such as ``data.a``."""
    yield from _find_duplicate_keys(json.loads(text, object_pairs_hook=_ObjectPairs), "")


def _find_duplicate_keys(value: Any, path: str) -> Iterator[str]:
    if isinstance(value, _ObjectPairs):
        earlier_keys = set()
        for key, item in value:
            key_path = f"{path}.{key}" if path else key
            if key in earlier_keys:
                yield key_path
            earlier_keys.add(key)
            yield from _find_duplicate_keys(item, key_path)
    elif isinstance(value, list):
        for number, item in enumerate(value):
            yield from _find_duplicate_keys(item, f"{path}[{number}]")


def _reject_json_constant(text: str) -> Any:
    raise ValueError(f"{text} is not valid JSON")


def parse_json_object(text: str) -> dict[str, Any] | None:
    """Parse JSON text. Return None if it is malformed or not an object."""
    try:
        value = json.loads(text)
    except ValueError, RecursionError:
        return None
    return value if isinstance(value, dict) else None
