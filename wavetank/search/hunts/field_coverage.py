"""Tracks the custom resource fields that no user operation changed during a hunt.

The hunt's result says nothing about those fields.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from wavetank.core.runs.run import Run
from wavetank.manifests.edits import ResourceEdits
from wavetank.manifests.field_values import FieldPath
from wavetank.model.api.meta import key_of
from wavetank.model.cluster.config import KubeConfig
from wavetank.model.cluster.users import Apply, OfObject, configured_objects_by_name
from wavetank.search.hunts.user_controller_configs import reconciled_resources


def spec_fields(config: KubeConfig) -> Iterator[str]:
    """Yield the leaf spec fields that user controllers reconcile, as ``App spec.ports[].name``."""
    for obj in reconciled_resources(config):
        paths = ResourceEdits(obj, config.objects).fields
        parents = {path[:-1] for path in paths}
        yield from (_format_field(obj, path) for path in paths if path not in parents)


def changed_fields(run: Run[Any]) -> Iterator[str]:
    """Yield the fields that a user's apply changed from the previous manifest during a run."""
    last = {f"{obj.kind} {key_of(obj)}": obj for obj in reconciled_resources(run.config)}
    for action in run.actions:
        if isinstance(action, OfObject):
            name = action.obj.partition("#")[0]
            old = last.pop(name, None)
            if old is not None and isinstance(action, Apply):
                new = last[name] = configured_objects_by_name(run.config)[action.obj]
                specs = (ResourceEdits(each, run.config.objects).spec for each in (old, new))
                yield from (_format_field(new, path) for path in _differing_paths(*specs))


def _differing_paths(old: Any, new: Any, path: FieldPath = ()) -> Iterator[FieldPath]:
    if old == new:
        return
    yield path
    if isinstance(new, dict):
        old = old if isinstance(old, dict) else {}
        for name in {**old, **new}:
            yield from _differing_paths(old.get(name), new.get(name), (*path, name))
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for old_item, new_item in zip(old, new, strict=True):
            yield from _differing_paths(old_item, new_item, (*path, 0))


def _format_field(obj: Any, path: FieldPath) -> str:
    steps = ("[]" if isinstance(each, int) else f".{each}" for each in path)
    return f"{obj.custom_kind} spec{''.join(steps)}"
