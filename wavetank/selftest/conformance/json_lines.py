"""Reading and writing recordings as JSON Lines files, plain or gzipped."""

from __future__ import annotations

import gzip
import json
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from wavetank.core.errors import BadInput, errors_at
from wavetank.core.files.input_files import decode_text
from wavetank.model.api.json_text import load_json

RECORDING_SUFFIXES = (".jsonl", ".jsonl.gz")
"""File name endings of recordings."""


def find_recordings(path: Path, suffixes: tuple[str, ...] = RECORDING_SUFFIXES) -> tuple[Path, ...]:
    """Return the file itself, or a directory's recordings by name. Raises :class:`BadInput`."""
    if not path.is_dir():
        return (path,)
    found = tuple(sorted(each for each in path.iterdir() if each.name.endswith(suffixes)))
    if not found:
        raise BadInput(
            f"{path}: no recordings in this directory; expected files *{' or *'.join(suffixes)}"
        )
    return found


def read_json_lines(path: Path, a_line: str) -> Iterator[tuple[int, Any]]:
    """Yield the line number and the parsed data of each non-empty line.

    ``a_line`` describes what a line should contain, for the error message. Raises :class:`BadInput`
    with the file and line.
    """
    try:
        data = path.read_bytes()
        content = gzip.decompress(data) if data[:2] == b"\x1f\x8b" else data
    except OSError as error:
        raise BadInput(f"{path}: {error.strerror or error}") from None
    except EOFError, zlib.error:
        raise BadInput(f"{path}: expected JSON Lines in UTF-8, plain or gzipped") from None
    lines = decode_text(content, str(path)).split("\n")
    if not any(map(str.strip, lines)):
        raise BadInput(f"{path}: the file is empty; expected {a_line} per line")
    for number, line in enumerate(lines, 1):
        if line.strip():
            with errors_at(f"{path}:{number}: invalid JSON", ValueError, RecursionError):
                yield number, load_json(line)


@contextmanager
def recording_writer(path: Path | None) -> Iterator[list[Any]]:
    """Yield a list whose items are written as the lines of a new file, even after an interrupt.

    Nothing is written if ``path`` is None or the list stays empty. Raises :class:`BadInput` before
    the block runs if the file exists or cannot be created.
    """
    lines: list[Any] = []
    if path is None:
        yield lines
        return
    with errors_at(str(path), OSError, advice="expected the name of a new file"):
        path.touch(exist_ok=False)
    try:
        yield lines
    finally:
        data = "".join(f"{json.dumps(each)}\n" for each in lines).encode()
        path.write_bytes(gzip.compress(data, mtime=0) if path.suffix == ".gz" else data)
        if not lines:
            path.unlink()
