"""The files whose names wavetank chooses: traces, patches and pages.

Each ends with a checksum of its name and content. wavetank replaces or deletes such a file only
while the checksum is right. A file that was edited, renamed or written without one is the user's.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from hashlib import sha256
from itertools import count
from pathlib import Path

from wavetank.core.errors import errors_at
from wavetank.core.files.temporary_files import create_atomically, replace_atomically

CHECKSUM_FIELD = "file_checksum"

_LABEL = "unedited:"
_DIGITS = 16
_COMMENT_BY_SUFFIX = {".html": ("<!-- ", " -->\n"), ".mmd": ("%% ", "\n"), ".patch": ("# ", "\n")}


def is_unedited(path: Path) -> bool:
    """Return whether a file is exactly what wavetank has saved under this name."""
    try:
        content = path.read_bytes() if path.is_file() and not path.is_symlink() else b""
    except OSError:
        return False
    head, _, tail = content.rpartition(_LABEL.encode())
    return tail[:_DIGITS] == _checksum(path, head + tail[_DIGITS:]).encode()


def replace_if_unedited(path: Path, text: str) -> bool:
    """Replace a file with ``text``. Returns False, and leaves it, if it is the user's."""
    if not is_unedited(path):
        return False
    replace_atomically(path, _with_checksum(path, text))
    return True


def delete_if_unedited(path: Path) -> None:
    """Delete a file, unless it is the user's."""
    if is_unedited(path):
        path.unlink(missing_ok=True)


def save_own_file(
    path: Path, text: str, reuse: Callable[[Path, str], bool] = replace_if_unedited
) -> Path:
    """Save ``text`` as ``path``, or else as ``NAME-2``, ``NAME-3`` and so on. Return the file.

    For a name that is taken, ``reuse`` returns whether that file now stands for the text.
    Raises ``BadInput`` if the folder cannot be written.
    """
    with errors_at(f"{path.parent}: cannot be written", OSError):
        path.parent.mkdir(parents=True, exist_ok=True)
        numbers = count(2)
        chosen = path
        while not (create_atomically(chosen, _with_checksum(chosen, text)) or reuse(chosen, text)):
            stem = re.sub(r"(\.itf)?\.\w+$", "", path.name)
            chosen = path.with_name(path.name.replace(stem, f"{stem}-{next(numbers)}", 1))
    return chosen


def _with_checksum(path: Path, text: str) -> str:
    """Add a last field to a JSON object, and a comment to any other text."""
    if text.startswith("{"):
        fields = text.rstrip().removesuffix("}").rstrip()
        head = f'{fields},\n  "{CHECKSUM_FIELD}": "'
        tail = '"\n}\n'
    else:
        opening, tail = _COMMENT_BY_SUFFIX[path.suffix]
        head = text + opening
    return f"{head}{_LABEL}{_checksum(path, (head + tail).encode())}{tail}"


def _checksum(path: Path, content: bytes) -> str:
    return sha256(ascii(path.name).encode() + content).hexdigest()[:_DIGITS]
