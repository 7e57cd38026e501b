"""The examples, and the traces that the pages name: beside the code in a clone, in it installed.

``examples/port`` and ``traces/raft-R1-....json`` mean these wherever nothing of that name is in
the user's own folder, so that what the pages show can be typed anywhere.
"""

from __future__ import annotations

from pathlib import Path

_HERE = Path(__file__).parents[1]
_PLACES = {"examples": (_HERE / "examples", _HERE.parent / "examples")}
_PLACES["traces"] = (_HERE / "saved", _HERE.parent / "traces")


def shipped(path: Path) -> Path:
    """The file or folder of the user's own at ``path``, else the shipped one of that name."""
    if path.exists() or path.is_absolute() or not path.parts:
        return path
    first, *rest = path.parts
    if ".." in rest:
        return path
    for place in _PLACES.get(first, ()):
        found = place.joinpath(*rest)
        if found.exists():
            return found
    return path


def is_there(name: str) -> bool:
    """Whether a word names a file or folder, the user's own or a shipped one."""
    try:
        return shipped(Path(name)).exists()
    except (OSError, ValueError):  # too long, or with a null character: the name of no file
        return False


def is_shipped(path: Path) -> bool:
    """Whether ``path`` means a shipped file and none of the user's own."""
    return shipped(path) != path
