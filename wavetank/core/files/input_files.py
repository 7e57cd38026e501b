"""Reads input files as text, within the size limits that the manual states."""

from __future__ import annotations

import json
import os
from pathlib import Path
from typing import IO

from wavetank.core.errors import BadInput, errors_at
from wavetank.core.files.input_warnings import report_warning

MEBIBYTE = 2**20

MAX_FILE_BYTES = 128 * MEBIBYTE
"""Maximum size of a manifest, a trace or a history."""

MAX_DUMP_BYTES = 2048 * MEBIBYTE
"""Maximum size of a cluster dump. One of 150,000 pods has about 1.5 GiB as JSON."""


def read_text(path: Path, limit: int = MAX_FILE_BYTES, *, lenient: bool = False) -> str:
    """Return a file's text, as :func:`decode_text` does. Raises ``BadInput``."""
    return decode_text(read_bytes(path, limit), str(path), lenient=lenient)


def read_bytes(path: Path, limit: int = MAX_FILE_BYTES) -> bytes:
    """Return a file's content. Raises ``BadInput`` if it is unreadable or exceeds ``limit``."""
    with errors_at(f"{path}: cannot be read", OSError), path.open("rb") as file:
        size = os.fstat(file.fileno()).st_size
        if size > limit:
            raise too_large_error(str(path), limit)
        return file.read() if size else read_stream(file, str(path), limit)


def read_stream(stream: IO[bytes], name: str, limit: int = MAX_FILE_BYTES) -> bytes:
    """Read a stream of unknown length. Raises ``BadInput`` as soon as it exceeds ``limit``."""
    content = bytearray()
    while chunk := stream.read(MEBIBYTE):
        content += chunk
        if len(content) > limit:
            raise too_large_error(name, limit)
    return bytes(content)


def too_large_error(name: str, limit: int) -> BadInput:
    """Return the error for an input of more than ``limit`` bytes."""
    return BadInput(f"{name}: larger than the limit of {limit // MEBIBYTE:,} MiB; split the input")


def decode_text(content: bytes, name: str, *, lenient: bool = False) -> str:
    """Decode UTF-8, UTF-16 or UTF-32. Every line ends in a line feed.

    Invalid bytes raise ``BadInput`` with their line. ``lenient`` reads as kubectl does: they become
    U+FFFD and cause a warning, but all except UTF-8 needs a byte order mark.
    """
    encoding = json.detect_encoding(content)
    if lenient and encoding.endswith(("-le", "-be")):
        raise BadInput(f"{name}: not UTF-8 text, and it has no byte order mark; save it as UTF-8")
    try:
        text = content.decode(encoding)
    except UnicodeDecodeError as error:
        line = _with_line_feeds(error.object[: error.start].decode(error.encoding)).count("\n") + 1
        problem = f"{name}: line {line}: not {error.encoding.upper()} text; save it as UTF-8"
        if not lenient or b"\0" in content:
            raise BadInput(problem) from None
        report_warning(f"{problem}. kubectl replaces such characters by U+FFFD")
        text = content.decode(encoding, "replace")
    return _with_line_feeds(text)


def searchable_text(content: bytes) -> str:
    """Decode a file that is only searched, and so need not be valid. Lines end in a line feed."""
    return _with_line_feeds(content.decode(json.detect_encoding(content), "replace"))


def _with_line_feeds(text: str) -> str:
    return text.replace("\r\n", "\n").replace("\r", "\n") if "\r" in text else text
