"""The values in nested JSON data, and the paths that lead to them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from wavetank.model.api.causes import join_field_path


def walk_values(
    value: Any, path: tuple[Any, ...] = (), *, enters_lists: bool = True
) -> Iterator[tuple[tuple[Any, ...], Any]]:
    """Yield a value and then each one inside it, with the keys and indexes that lead there."""
    yield path, value
    if isinstance(value, dict) or (enters_lists and isinstance(value, list)):
        for step, each in value.items() if isinstance(value, dict) else enumerate(value):
            yield from walk_values(each, (*path, step), enters_lists=enters_lists)


def format_path(path: Iterable[str | int]) -> str:
    """Return keys and indexes as a path such as ``spec.ports[0].name``."""
    text = ""
    for step in path:
        text = f"{text}[{step}]" if isinstance(step, int) else join_field_path(text, step)
    return text
