"""Helpers for creating files atomically, which leave no temporary file behind when they fail."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path


def write_temporary(text: str, folder: Path) -> Path:
    """Write ``text`` to a new temporary file in ``folder`` and return its path."""
    handle, name = tempfile.mkstemp(dir=folder, suffix=".tmp")
    path = Path(name)
    try:
        with os.fdopen(handle, "w", encoding="utf-8") as file:
            file.write(text)
        path.chmod(0o644)
    except BaseException:
        path.unlink(missing_ok=True)
        raise
    return path


def replace_atomically(path: Path, text: str) -> None:
    """Write ``text`` to a temporary file, and move that to ``path``."""
    temporary = write_temporary(text, path.parent)
    try:
        temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)


def link_if_absent(path: Path, temporary: Path) -> bool:
    """Give the temporary file the name ``path``. Returns False if that name is taken."""
    try:
        os.link(temporary, path)
    except FileExistsError:
        return False
    except OSError:
        # Without hard links, reserve the name first and then move the file into place.
        try:
            path.touch(exist_ok=False)
        except FileExistsError:
            return False
        temporary.replace(path)
    return True
