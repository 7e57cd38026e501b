"""Where a page may be written: to a new file, over an older page of ours, through a device.

Never over the trace that it is made of, nor over a file that is no page of ours. A symbolic link
stays one: what it leads to is written, under the same rules.
"""

from __future__ import annotations

import os
import tempfile
from pathlib import Path

from wavetank.support.errors import BadInput

MARK = '<meta name="generator" content="wavetank">'
"""By this a page is known as one of ours."""

LOOKED_AT = 2000
"""Characters at the beginning of a file in which the mark is looked for."""


def target_of(output: Path, trace: Path) -> Path:
    """The file, device or pipe to write; a folder stands for a page of the trace's name in it.

    Raises ``BadInput`` for what must not be replaced. Writes nothing.
    """
    try:
        if output.is_dir():
            output = output / trace.with_suffix(".html").name
        place = output.resolve()
        if not place.exists():
            return place
        if place.is_dir():
            raise BadInput(f"{output}: is a folder; name a file with -o")
        if not place.is_file():
            return place  # a device or a pipe: written through
        if trace.exists() and place.samefile(trace):
            raise BadInput(f"{output}: is the trace itself; name another file with -o")
        if not _is_ours(place):
            raise BadInput(
                f"{output}: is there already and no page that wavetank has written: "
                "it is left as it is; name another file with -o"
            )
    except OSError as error:
        raise BadInput(f"{output}: cannot be written: {error.strerror}") from None
    except (RuntimeError, ValueError) as error:
        raise BadInput(f"{output}: cannot be written: {error}") from None
    return place


def _is_ours(place: Path) -> bool:
    """Whether a regular file is empty or a page."""
    with place.open(encoding="utf-8", errors="replace") as file:
        text = file.read(LOOKED_AT)
    return not text or MARK in text


def write_to(place: Path, text: str) -> None:
    """Write a file whole or not at all; a device or pipe is written through.

    Raises ``BadInput`` when it cannot be written.
    """
    temporary = None
    try:
        if place.exists() and not place.is_file():
            with place.open("w", encoding="utf-8") as device:
                device.write(text)
            return
        handle, name = tempfile.mkstemp(dir=place.parent, suffix=".tmp")
        temporary = Path(name)
        with os.fdopen(handle, "w", encoding="utf-8") as file:
            file.write(text)
        temporary.chmod(0o644)
        temporary.replace(place)
    except OSError as error:
        if temporary is not None:
            temporary.unlink(missing_ok=True)
        raise BadInput(f"{place}: cannot be written: {error.strerror}") from None
