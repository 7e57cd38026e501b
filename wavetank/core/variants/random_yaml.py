"""YAML with tags for random choices: ``!or [a, b, null]`` and ``!some [a, b, c]``."""

from __future__ import annotations

from pathlib import Path
from random import Random
from typing import Any

import yaml
from attrs import frozen


@frozen
class _Choice:
    """An unresolved choice: its ``tag`` (``!or`` or ``!some``) and the values to choose from."""

    tag: str
    among: list[Any]


class _Loader(yaml.SafeLoader):
    """A loader of its own, so that the tags do not reach other YAML files."""


def _construct_choice(loader: Any, node: Any) -> _Choice:
    return _Choice(node.tag, loader.construct_sequence(node, deep=True))


_Loader.add_constructor("!or", _construct_choice)
_Loader.add_constructor("!some", _construct_choice)


def load_yaml_with_choices(path: Path) -> Any:
    """Load one of wavetank's YAML files, keeping the choices for :func:`resolve_choices` to
    resolve.
    """
    return yaml.load(path.read_text(encoding="utf-8"), _Loader)


def resolve_choices(data: Any, random: Random) -> Any:
    """Resolve all choices in ``data``, and return JSON data.

    ``!or`` becomes one of its values, and ``!some`` a non-empty list of them in random order. A
    field whose value is ``omit`` is removed.
    """
    if isinstance(data, _Choice):
        sample = random.sample(data.among, random.randint(1, len(data.among)))
        return resolve_choices(sample[0] if data.tag == "!or" else sample, random)
    if isinstance(data, dict):
        fields = {key: resolve_choices(value, random) for key, value in data.items()}
        return {key: value for key, value in fields.items() if value != "omit"}
    return [resolve_choices(each, random) for each in data] if isinstance(data, list) else data
