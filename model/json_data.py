"""Operations on JSON data that need no schema. None of them changes its arguments."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

JsonObject = dict[str, Any]


def value_at_path(data: Any, path: str, default: Any = None) -> Any:
    """Return the value at a dotted path in plain or frozen JSON, or ``default`` if it is unset."""
    for key in path.split("."):
        data = data.get(key) if hasattr(data, "get") else None
    return default if data is None else data


def deep_copy_json(data: Any) -> Any:
    """Return a copy of JSON data in which no two objects or lists are the same Python object."""
    if isinstance(data, dict):
        return {key: deep_copy_json(value) for key, value in data.items()}
    return type(data)(map(deep_copy_json, data)) if isinstance(data, list | tuple) else data


def map_children(data: Any, change: Callable[[Any], Any]) -> Any:
    """Return an object with each value changed, a list with each item changed, or a scalar as is.

    A recursive function handles the values that it is about, and passes itself for all others.
    """
    if isinstance(data, dict):
        return {key: change(value) for key, value in data.items()}
    return list(map(change, data)) if isinstance(data, list) else data


def map_strings(data: Any, change: Callable[[str], Any]) -> Any:
    """Return a deep copy of JSON data with every key and string changed."""
    if isinstance(data, dict):
        return {map_strings(key, change): map_strings(each, change) for key, each in data.items()}
    if isinstance(data, list):
        return [map_strings(item, change) for item in data]
    return change(data) if isinstance(data, str) else data


def without_keys(data: Any, *keys: str) -> Any:
    """Return JSON data without the fields that have these keys, at any depth."""
    if isinstance(data, dict):
        return {key: without_keys(each, *keys) for key, each in data.items() if key not in keys}
    return [without_keys(item, *keys) for item in data] if isinstance(data, list) else data


def create_merge_patch(old: Any, new: Any) -> Any:
    """Return the merge patch that turns ``old`` into ``new``. It replaces a list whole."""
    if not isinstance(old, dict) or not isinstance(new, dict):
        return new
    changed = (key for key in old | new if old.get(key) != new.get(key))
    return {key: create_merge_patch(old.get(key), new.get(key)) for key in changed}
