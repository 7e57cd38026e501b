"""Makes the edits of rendered objects in their sources: an overlay's files, or a chart's values.

A change of the sources counts only if they then render the edited objects, and no other change.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from pathlib import Path
from typing import Any

from attrs import evolve

from wavetank.manifests.fixes import chart_values, kustomizations
from wavetank.manifests.fixes.edits import Edit
from wavetank.manifests.fixes.sources import Sources
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.manifests.repository.renderer import Rendering
from wavetank.model.apiserver.patch import without_nulls
from wavetank.model.identity_cache import memoize_recent_calls
from wavetank.model.json_data import without_keys

PlacedEdit = tuple[SourceLocation, Edit]
"""An edit, and the location of its object or of the one that a new object belongs to."""


def edit_sources(sources: Sources, edits: Sequence[PlacedEdit]) -> tuple[Sources, list[Edit]]:
    """Return the changed sources, and the edits that they have.

    Rendering is slow, so the proposals that are likeliest, or have worked before, are first tried
    together.
    """
    before = {title: each.item.plain() for title, each in sources.render().items()}
    chosen, changed, made = _chosen_proposals(sources.rendering), sources, list[Edit]()
    for place, edit in edits:
        if (index := chosen.get(edit, 0)) is not None:
            changed = next(islice(_proposals(changed, place, edit), index, None), changed)
            made.append(edit)
    if _renders(changed, before, made):
        return changed, made
    changed, made = sources, []
    for place, edit in (each for each in edits if chosen.get(each[1], 0) is not None):
        proposals = enumerate(_proposals(changed, place, edit))
        working = ((n, each) for n, each in proposals if _renders(each, before, [*made, edit]))
        chosen[edit], changed = next(working, (None, changed))
        made += [edit] * (chosen[edit] is not None)
    return changed, made


@memoize_recent_calls(8)
def _chosen_proposals(_rendering: Rendering) -> dict[Edit, int | None]:
    """Return the record of which proposal has worked for each edit, with None if none has."""
    return {}


def _proposals(sources: Sources, place: SourceLocation, edit: Edit) -> Iterator[Sources]:
    if sources.rendering.kustomizations:
        return kustomizations.propose_changes(sources, place, edit)
    return chart_values.propose_changes(sources, place, edit)


def _renders(sources: Sources, before: Mapping[str, Any], edits: Sequence[Edit]) -> bool:
    """Return whether the sources give the objects ``before`` with these edits.

    A chart's budget may lack its eviction policy, and may come with a second replica.
    """
    expected = dict(before)
    for edit in (each for each in edits if each.path):
        expected[edit.target] = edit.applied_to(expected.get(edit.target))
    found = {title: each.item.plain() for title, each in sources.render().items()}
    new = [each for title, each in found.items() if title not in before]
    added = [each.value for each in edits if not each.path]
    return (
        all(_spec(each) == _spec(found.get(title, {})) for title, each in expected.items())
        and all(any(_is_like(each, wanted) for each in new) for wanted in added)
        and all(e["kind"] in ("PodDisruptionBudget", *(w["kind"] for w in added)) for e in new)
    )


def _is_like(found: Any, wanted: Any) -> bool:
    optional = {"unhealthyPodEvictionPolicy": None}
    one, other = ((each["kind"], _spec(each) | optional) for each in (found, wanted))
    return one == other


def _spec(manifest: Any) -> Any:
    """Leave out nulls, and annotations, in which charts put checksums and random text."""
    return without_keys(without_nulls(manifest.get("spec") or {}), "annotations")


def setting_location(place: SourceLocation, path: str) -> SourceLocation | None:
    """Return where an overlay's files or a chart's values set a field, if that is known."""
    if place.rendering is None or place.tree is None:
        return None
    tool = kustomizations if place.rendering.kustomizations else chart_values
    if (found := tool.locate_field(Sources(place.rendering), place, path)) is None:
        return None
    file = found[0] if Path(place.file).is_absolute() else os.path.relpath(found[0])
    return evolve(place, file=file, line=found[1], path=path, template="")
