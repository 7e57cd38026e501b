"""Saves a file atomically: it is written under a temporary name, and then moved into place."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path

from wavetank.core.interrupts.signals import sigterm_as_interrupt, uninterrupted


def replace_atomically(path: Path, text: str | bytes, mode: int = 0o644) -> None:
    """Write ``text`` to ``path``, in place of any file of that name."""
    _save(path, text, mode, is_new=False)


def create_atomically(path: Path, text: str) -> bool:
    """Write ``text`` to a new file. Returns False if the name is taken."""
    try:
        _save(path, text, 0o644, is_new=True)
    except FileExistsError:
        return False
    return True


def _save(path: Path, text: str | bytes, mode: int, *, is_new: bool) -> None:
    handle, name = tempfile.mkstemp(dir=path.parent, suffix=".tmp")
    temporary = Path(name)
    try:
        with os.fdopen(handle, "wb") as file:  # text mode would change the line ends on Windows
            file.write(text.encode() if isinstance(text, str) else text)
        temporary.chmod(mode)
        if is_new:
            _move_to_free_name(temporary, path)
        else:
            temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)


def _move_to_free_name(temporary: Path, path: Path) -> None:
    """Move a file to a path that must be free. A move replaces, so first reserve the name."""
    with sigterm_as_interrupt(), uninterrupted():
        path.touch(exist_ok=False)
        try:
            temporary.replace(path)
        finally:
            if temporary.exists():
                path.unlink()
