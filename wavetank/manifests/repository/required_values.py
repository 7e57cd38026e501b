"""Renders a chart, with placeholders for the values that it requires.

A chart requires a value with ``required`` or ``fail`` in a template, or in ``values.schema.json``.
Placeholders are added only while Helm fails, and the user's values take precedence.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import yaml

from wavetank.core.errors import BadInput
from wavetank.manifests.documents import Document
from wavetank.manifests.placeholder_values import placeholder_value
from wavetank.manifests.repository.one_cluster import render_folders

ValuesFiles = Sequence[tuple[str, str]]
"""Pairs of a chart's directory ("" for all) and a values file, as ``--values`` gives them."""
ValuePath = tuple[str, ...]

_VALUE = r"\$?\.Values\.(?P<path>\w+(?:\.\w+)*)"
_MESSAGE = r'"(?P<message>(?:[^"\\]|\\.)+)"'
_REQUIRED_CALLS = (
    re.compile(rf"required\s+{_MESSAGE}[\s(]+(?:\w+\s+)?{_VALUE}"),
    re.compile(rf"{_VALUE}[^{{}}]*?\|\s*required\s+{_MESSAGE}"),
    re.compile(rf"if\s[^{{}}]*?(?:not|empty)[\s(]+{_VALUE}[^{{}}]*}}}}[\s{{-]*fail\s+{_MESSAGE}"),
)
_VALUE_BY_TYPE = {"array": [], "boolean": False, "integer": 1, "number": 1, "object": {}}


def render_with_placeholders(
    folders: Sequence[str], values: ValuesFiles, supplied: list[str]
) -> list[Document]:
    """Like ``render_folders``. Each placeholder is named in ``supplied``."""
    placeholders: dict[str, dict[ValuePath, Any]] = {}
    documents = _render_adding(placeholders, folders, values)
    supplied += (
        f"{'.'.join(path)}={json.dumps(value)}, which the chart {chart} requires; --values sets it"
        for chart, each in placeholders.items()
        for path, value in each.items()
    )
    return documents


def find_placeholders(chart: str, values: ValuesFiles) -> dict[str, Any]:
    """Return the values that a chart is found to require. It may fail to render even with them."""
    placeholders: dict[str, dict[ValuePath, Any]] = {}
    with suppress(BadInput):
        _render_adding(placeholders, [chart], values)
    return _nested(placeholders.get(chart, {}))


def _render_adding(
    placeholders: dict[str, dict[ValuePath, Any]], folders: Sequence[str], values: ValuesFiles
) -> list[Document]:
    charts = [each for each in folders if Path(each, "Chart.yaml").is_file()]
    with TemporaryDirectory(prefix="wavetank-") as folder:
        while True:
            files = [(chart, f"{folder}/{n}.yaml") for n, chart in enumerate(placeholders)]
            for chart, file in files:
                Path(file).write_text(json.dumps(_nested(placeholders[chart])), encoding="utf-8")
            try:
                return render_folders(folders, (*files, *values))
            except BadInput as error:
                new = [
                    (chart, path, value)
                    for chart in charts
                    for path, value in _required_values(chart, values, str(error))
                    if path not in placeholders.get(chart, ())
                ]
                if not new:
                    raise
            for chart, path, value in new:
                placeholders.setdefault(chart, {})[path] = value


def _nested(values: dict[ValuePath, Any]) -> dict[str, Any]:
    keys = dict.fromkeys(path[0] for path in values)
    below = {key: {p[1:]: v for p, v in values.items() if p[0] == key and p[1:]} for key in keys}
    return {key: _nested(each) if each else values[key,] for key, each in below.items()}


def _required_values(
    chart: str, values: ValuesFiles, error: str
) -> Iterator[tuple[ValuePath, Any]]:
    """Yield the values that Helm's error asks for, with a placeholder for each."""
    for file in sorted(filter(Path.is_file, Path(chart, "templates").rglob("*"))):
        text = file.read_text(encoding="utf-8", errors="replace")
        for call in (found for each in _REQUIRED_CALLS for found in each.finditer(text)):
            if " ".join(call["message"].replace('\\"', '"').split())[-60:] in error:
                yield tuple(call["path"].split(".")), placeholder_value(call["path"])
    own = (file for of, file in values if not of or Path(of).samefile(chart))
    with suppress(OSError, ValueError, yaml.YAMLError):  # Helm reports those
        schema = json.loads(Path(chart, "values.schema.json").read_bytes())
        sources = [
            yaml.safe_load(Path(each).read_bytes()) for each in (f"{chart}/values.yaml", *own)
        ]
        if "schema" in error:
            yield from _unset_values(schema, schema, sources, (), is_required=True)


def _unset_values(
    root: Any, schema: Any, sources: list[Any], path: ValuePath, *, is_required: bool
) -> Iterator[tuple[ValuePath, Any]]:
    """Yield what a JSON schema requires and no values file in ``sources`` sets.

    Of several alternatives, it takes one that is met, or else the first.
    """
    schema = schema if isinstance(schema, dict) else {}
    _, *keys = str(schema.get("$ref", "")).split("/")
    if len(keys) == 2:
        schema = root.get(keys[0], {}).get(keys[1], {}) | schema
    given = [each for each in sources if each is not None]
    if not (given or is_required):
        return
    maps = [each for each in given if isinstance(each, dict)]
    choices = [each.get("required", []) for each in schema.get("oneOf", schema.get("anyOf", ()))]
    is_met = any(all(any(each.get(key) for each in maps) for key in keys) for keys in choices)
    required = [*schema.get("required", ()), *(choices[0] if choices and not is_met else ())]
    properties = schema.get("properties", {})
    for key in dict.fromkeys((*properties, *required)):
        below = [each.get(key) for each in maps]
        yield from _unset_values(
            root, properties.get(key), below, (*path, key), is_required=key in required
        )
    rejects_empty = schema.keys() & {"minLength", "pattern", "format"}
    if path and not required and (not given or (given[-1] == "" and rejects_empty)):
        types = str(schema.get("type"))  # one name, or a list such as ["integer", "null"]
        typed = (value for name, value in _VALUE_BY_TYPE.items() if name in types)
        value = next(typed, placeholder_value(path[-1]))
        yield path, schema.get("enum", [schema.get("minimum", value)])[0]
