"""Finds a comment that warns against a second replica, which a patch must then not add."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from itertools import takewhile
from pathlib import Path

from wavetank.core.platforms import relative_path
from wavetank.manifests.fixes import chart_values, kustomizations
from wavetank.manifests.fixes.edits import split_path, value_at_path
from wavetank.manifests.fixes.sources import Sources
from wavetank.manifests.located_yaml import SourceLocation
from wavetank.manifests.repository.renderer import Rendering

_REPLICAS = "spec.replicas"
_WARNING = re.compile(
    r"(?i)(more|greater|higher) than (1|one)\b|> ?1\b|singleton|\b(do not|don't|never) scale"
    r"|\b(single|multiple|only (1|one))[ -](replica|instance|pod|writer)"
    r"|\b(must|should) (be|stay|remain) (at )?(1|one)\b"
)


def find_replica_warning(place: SourceLocation) -> str:
    """Return the file and line of a count of 1 with a comment such as ``# must be 1``, or ""."""
    if place.tree is None or value_at_path(place.data(), split_path(_REPLICAS)) != 1:
        return ""
    folder = str(Path(place.file).resolve().parent)
    sources = Sources(place.rendering or Rendering(folder))
    for file, line in _settings(sources, place):
        if _WARNING.search(_comment_at(sources.text(file), line)):
            return f"{relative_path(file)}:{line}"
    return ""


def _settings(sources: Sources, place: SourceLocation) -> Iterator[tuple[str, int]]:
    """Yield the files and lines that set the replica count."""
    assert place.tree is not None
    if sources.rendering.is_chart:
        yield from chart_values.likely_settings(sources, place, _REPLICAS)
    elif not place.overlay:
        yield os.path.realpath(place.file), place.tree.line_of(_REPLICAS)
    elif found := kustomizations.locate_field(sources, place, _REPLICAS):
        yield found


def _comment_at(text: str, line: int) -> str:
    """Return the comment at the end of a line, and those directly above it."""
    *above, own = text.split("\n")[:line] or [""]
    comments = takewhile(lambda each: each.lstrip().startswith("#"), reversed(above))
    return "\n".join((*comments, own.partition(" #")[2]))
