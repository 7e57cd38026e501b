"""The written variations and patches, which ``table.yaml`` and ``patches.yaml`` define."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cache, partial
from pathlib import Path
from typing import Any

from wavetank.model.cluster.edits import ObjectPatch
from wavetank.model.json_data import deep_copy_json, map_strings
from wavetank.search.generation.draft import Manifest
from wavetank.search.generation.yaml_data import read_yaml_data


@cache
def predefined_variations() -> Mapping[str, Mapping[str, Manifest]]:
    """Return the variations by group and name."""
    variations: dict[str, Any] = read_yaml_data(Path(__file__).with_name("table.yaml"))
    return variations


@cache
def predefined_patches() -> Mapping[str, Mapping[str, list[ObjectPatch]]]:
    """Return, by kind and name, a patch for any object and perhaps one that undoes it."""

    def patch(kind: str, body: Any) -> ObjectPatch:
        if isinstance(body, list):
            return ObjectPatch(kind, "*", body, "json")
        return ObjectPatch(kind, "*", body, "strategic", "status" if "status" in body else "")

    return {
        kind: {name: [patch(kind, each) for each in bodies] for name, bodies in entries.items()}
        for kind, entries in read_yaml_data(Path(__file__).with_name("patches.yaml")).items()
    }


def apply_variation_paths(data: Manifest, variation: Manifest, name: str) -> None:
    """Apply the paths of a variation to part of a manifest, in place. ``name`` is the object's."""
    for path, value in variation.items():
        if not path.startswith("$"):
            _set_at_path(data, path.split("."), map_strings(value, partial(_substitute_name, name)))


def _substitute_name(name: str, text: str) -> str:
    if text.startswith("$name:"):
        return name.ljust(int(text.removeprefix("$name:")), "x")
    return text.replace("$name", name)


def _set_at_path(data: Any, path: Sequence[str], value: Any) -> None:
    """Set a value at a variation's path, in place.

    ``*`` stands for every item of a list and ``0`` for the first. A final key with ``+`` appends to
    a list, and a mapping is merged into an existing one. Missing keys are added, unless the rest of
    the path has ``*``, ``0`` or a key that ends in ``?``.
    """
    step, *rest = path
    key = step.rstrip("?+")
    if step in ("*", "0"):
        for item in data if step == "*" else data[:1]:
            _set_at_path(item, rest, deep_copy_json(value))
    elif data.get(key) is None and any(e in ("*", "0") or e.endswith("?") for e in path):
        return
    elif rest:
        data[key] = data.get(key) or ([] if rest[0] in ("*", "0") else {})
        _set_at_path(data[key], rest, value)
    elif step.endswith("+"):
        data[key] = [*(data.get(key) or ()), *value]
    elif isinstance(value, dict) and isinstance(data.get(key), dict):
        data[key] |= value
    else:
        data[key] = value
