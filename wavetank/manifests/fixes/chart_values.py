"""Guesses which value of a Helm chart sets a field, and proposes changes to the values.

A guess comes from the names of the values, and counts only once the chart has rendered it.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import reduce
from typing import Any

from wavetank.manifests.data_paths import walk_values
from wavetank.manifests.documents import Document
from wavetank.manifests.field_values import with_value_at_path
from wavetank.manifests.fixes.edits import Edit, split_path, value_at_path
from wavetank.manifests.fixes.sources import Sources
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.manifests.repository.workspace import merge_values
from wavetank.model.api.structural.schema import EMPTY_SCHEMA

MAX_GUESSES = 6
"""The most values that are tried for one field."""

_REFERENCE = re.compile(r"\.Values\.(\w+(?:\.\w+)*)")
_BUDGET_SWITCH = re.compile(r"(?i).*(pdb|disruptionbudget)(\.(enabled|create))?")

_Keys = tuple[str, ...]


def locate_field(sources: Sources, place: SourceLocation, path: str) -> tuple[str, int] | None:
    """Return the file and line of the value that a rendered number or string comes from."""
    assert place.tree is not None
    old = value_at_path(place.data(), keys := split_path(path))
    other = old + 1 if type(old) is int else f"{old}0"
    for value, _ in _guesses(sources, place, keys) if isinstance(old, int | str) else ():
        if (file := _setting_file(sources, _files(sources), value)) and (
            str(value_at_path(_merged(sources), value)) == str(old)
        ):
            rendered = (
                _with_values(sources, {value: other})
                .render()
                .get(Document(place.tree, place).title)
            )
            if rendered and value_at_path(rendered.item.plain(), keys) == other:
                return file, sources.settings(file).line_of(".".join(value))
    return None


def propose_changes(sources: Sources, place: SourceLocation, edit: Edit) -> Iterator[Sources]:
    """Yield ways to make an edit of the rendered object at ``place``, the likeliest first."""
    if not edit.path:
        yield from _enable_budget(sources, place, edit.value)
        return
    new = edit.applied_to(place.data())
    for value, field in _guesses(sources, place, split_path(edit.path)):
        wanted = value_at_path(new, field)
        yield _with_values(sources, {value: "" if wanted is None else wanted})


def _enable_budget(sources: Sources, place: SourceLocation, manifest: Any) -> Iterator[Sources]:
    """Switch on the chart's own PodDisruptionBudget, with the wanted fields that it offers."""
    known, spec = set(_paths_in(_merged(sources))), manifest.get("spec", {})
    switches = sorted(each for each in known if _BUDGET_SWITCH.fullmatch(".".join(each)))
    switches.sort(key=lambda each: -_names_object(each, place))
    for group in [e for e in switches if e[:-1] not in switches][:MAX_GUESSES]:
        offered = {"enabled": True, "create": True, "minAvailable": "", **spec, "selector": None}
        values = {
            (*group, k): v for k, v in offered.items() if (*group, k) in known and v is not None
        }
        if manifest["kind"] == "PodDisruptionBudget" and "maxUnavailable" in spec:
            yield _with_values(
                sources, values | {(*group, "maxUnavailable"): spec["maxUnavailable"]}
            )


def _guesses(sources: Sources, place: SourceLocation, keys: list[str]) -> list[tuple[_Keys, _Keys]]:
    """Return pairs of a value and the field that it may set, which is ``keys`` or a parent."""
    merged, built = _merged(sources), place.data()
    subcharts = tuple(re.findall(r"/charts/([^/]+)", place.template))
    template = sources.text(os.path.realpath(place.file))
    used = {(*subcharts, *each.split(".")) for each in _REFERENCE.findall(template)}
    known, old = sorted({*_paths_in(merged), *used}), value_at_path(built, keys)
    guesses: list[tuple[_Keys, _Keys]] = []
    for depth, key in enumerate(keys):
        if not key.isdecimal() and key not in ("spec", "template", "containers"):
            # A list is replaced as a whole.
            stop = next((n for n in range(depth, len(keys)) if keys[n].isdecimal()), len(keys))
            named = (each for each in known if key.lower().removesuffix("s") in each[-1].lower())
            guesses += (((*each, *keys[depth + 1 : stop]), tuple(keys[:stop])) for each in named)
    guesses += (
        (each, tuple(keys))
        for each in sorted(used)
        if old and str(value_at_path(merged, each)) == str(old)
    )

    def likelihood(guess: tuple[_Keys, _Keys]) -> tuple[bool, ...]:
        value, field = guess
        is_used = any(value[:depth] in used for depth in range(1, len(value) + 1))
        is_equal = (value_at_path(merged, value) or None) == (value_at_path(built, field) or None)
        return is_used, is_equal, _names_object(value, place)

    return sorted(dict.fromkeys(guesses), key=likelihood, reverse=True)[:MAX_GUESSES]


def _names_object(value: _Keys, place: SourceLocation) -> bool:
    return any(key.lower() in f"{place.template} {place.object}".lower() for key in value[:-1])


def _paths_in(values: Any) -> Iterator[_Keys]:
    return (path for path, _ in walk_values(values, enters_lists=False) if path)


def _files(sources: Sources) -> list[str]:
    """Return the values files, the one that takes precedence last."""
    return [os.path.realpath(f"{sources.rendering.folder}/values.yaml"), *sources.rendering.values]


def _merged(sources: Sources) -> Any:
    return reduce(merge_values, (sources.settings(each).plain() for each in _files(sources)))


def _setting_file(sources: Sources, files: Sequence[str], value: _Keys) -> str:
    setting = (
        e for e in files[::-1] if value_at_path(sources.settings(e).plain(), value) is not None
    )
    return next(setting, "")


def _with_values(sources: Sources, values: Mapping[_Keys, Any]) -> Sources:
    """Set each in the user's file that sets it, or else in the last file."""
    for keys, value in values.items():
        file = _setting_file(sources, sources.rendering.values, keys) or _files(sources)[-1]
        sources = sources.with_settings(
            file, with_value_at_path(sources.settings(file).plain(), EMPTY_SCHEMA, keys, value)
        )
    return sources
