"""Locates the bundled examples and traces, in a source checkout or an installed package.

Paths such as ``examples/port`` and ``traces/raft-R1-....json`` resolve to the bundled files unless
they exist in the working directory. The commands in the documentation therefore work from any
directory.
"""

from __future__ import annotations

from pathlib import Path

_PACKAGE_DIR = Path(__file__).parents[2]
_BUNDLED_DIRS = {"examples": (_PACKAGE_DIR / "examples", _PACKAGE_DIR.parent / "examples")}
_BUNDLED_DIRS["traces"] = (_PACKAGE_DIR / "saved", _PACKAGE_DIR.parent / "traces")


def resolve_bundled(path: Path) -> Path:
    """Return ``path`` if it exists, else the bundled file or directory of that name, if any."""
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


def is_existing_path(name: str) -> bool:
    """Return whether ``name`` is an existing file or directory, local or bundled."""
    try:
        return resolve_bundled(Path(name)).exists()
    except (OSError, ValueError):  # too long or contains a null character: not a file name
        return False


def is_bundled(path: Path) -> bool:
    """Return whether ``path`` resolves to a bundled file rather than a local one."""
    return resolve_bundled(path) != path
