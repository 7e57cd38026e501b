"""JSON parsing and serialization for request bodies, kubectl's annotation and field path keys.

This is the only module of the model that handles JSON text, and it reads no files. Output is
canonical, as the API server writes it: sorted keys and no whitespace.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

MAX_JSON_DEPTH = 500


def to_canonical_json(value: Any) -> str:
    """Serialize the value as canonical JSON."""
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"), sort_keys=True)


def load_json(text: str | bytes, **options: Any) -> Any:
    """Like ``json.loads``, but raise ``RecursionError`` beyond ``MAX_JSON_DEPTH`` levels.

    Only the size of the C stack limits ``json.loads``, so it can return a value that is too deep
    for any recursive function in Python.
    """
    value = json.loads(text, **options)
    if len(text) > 2 * MAX_JSON_DEPTH and is_deeper_than(MAX_JSON_DEPTH, value):
        raise RecursionError("nested too deeply")
    return value


def is_deeper_than(levels: int, value: Any) -> bool:
    """Return whether JSON data has a value inside more than this many lists and objects."""
    level = [value]
    for _ in range(levels + 1):
        level = [
            item
            for each in level
            if isinstance(each, (dict, list))
            for item in (each.values() if isinstance(each, dict) else each)
        ]
        if not level:
            return False
    return True


def parse_json(text: str) -> Any:
    """Parse JSON text, or raise ``ValueError`` with a description of the problem."""
    try:
        return load_json(text, parse_constant=_reject_json_constant)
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
        value = load_json(text)
    except ValueError, RecursionError:
        return None
    return value if isinstance(value, dict) else None
