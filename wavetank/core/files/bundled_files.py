"""Locates the bundled examples and traces, in a source checkout or an installed package.

Paths such as ``examples/port`` and ``traces/raft-R1-....json`` resolve to the bundled files unless
they exist in the working directory. The commands in the documentation therefore work from any
directory.
"""

from __future__ import annotations

import re
from pathlib import Path

_PACKAGE_DIR = Path(__file__).parents[2]
_BUNDLED_DIRS = {"examples": (_PACKAGE_DIR / "examples", _PACKAGE_DIR.parent / "examples")}
_BUNDLED_DIRS["traces"] = (_PACKAGE_DIR / "saved", _PACKAGE_DIR.parent / "traces")
_CATALOGUE_TRACE = re.compile(r"[a-z]+-[A-Z]\d+-\w+-[0-9a-f]{8}\.json")
"""``MODEL-ID-INVARIANT-DIGEST.json``."""


def resolve_bundled(path: Path) -> Path:
    """Return ``path`` if it exists, else the bundled file or directory, if any."""
    if path.exists() or path.is_absolute() or not path.parts:
        return path
    first, *rest = path.parts
    if ".." in rest:
        return path
    for place in _BUNDLED_DIRS.get(first, ()):
        found = place.joinpath(*rest)
        if found.exists():
            return found
    return path


def catalogue_traces(model: str) -> list[Path]:
    """Return the bundled traces of a model's catalogued bugs, whatever the working directory."""
    folder = next(filter(Path.is_dir, _BUNDLED_DIRS["traces"]), None)
    paths = () if folder is None else folder.glob(f"{model}-*.json")
    return sorted(path for path in paths if _CATALOGUE_TRACE.fullmatch(path.name))


def is_existing_path(name: str) -> bool:
    """Return whether ``name`` is an existing file or directory, local or bundled."""
    try:
        return resolve_bundled(Path(name)).exists()
    except OSError, ValueError:  # too long or contains a null character: not a file name
        return False


def is_bundled(path: Path) -> bool:
    """Return whether ``path`` resolves to a bundled file rather than a local one."""
    return resolve_bundled(path) != path
