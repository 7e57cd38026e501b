"""What differs on Windows: paths, printed commands, output, and the features that need ``fork``.

Paths keep the separators of their system. Convert one only to match it with a pattern, or to
write it into a command or a file that other systems read.
"""

from __future__ import annotations

import os
import re
import shlex
import sys
from glob import glob
from io import TextIOWrapper
from pathlib import Path

from wavetank.core.errors import BadInput
from wavetank.core.files.bundled_files import is_existing_path

_POWERSHELL_SYNTAX = re.compile(r"[`\u201c-\u201e]|\$(?=[({])")
"""What would let a file's name run code within PowerShell's double quotes."""


def require_posix(feature: str) -> None:
    """Raise ``BadInput`` on a system such as Windows."""
    if not hasattr(os, "fork"):
        raise BadInput(f"{feature} needs Linux or macOS; on Windows, run it in WSL")


def with_slashes(path: str | Path) -> str:
    """Return a path with ``/`` as its separator."""
    return str(path).replace(os.sep, "/")


def relative_path(path: str | Path, start: str | Path = ".") -> str:
    """Return the path from ``start`` with slashes, or the absolute one on another drive."""
    try:
        return with_slashes(os.path.relpath(path, start))
    except ValueError:
        return with_slashes(os.path.abspath(path))  # noqa: PTH100


def expand_wildcards(path: str | Path) -> list[str]:
    """Expand ``*`` and ``?``, which the shells of Windows leave to the program."""
    name = str(path)
    if os.name != "nt" or not re.search(r"[*?]", name):
        return [name]
    found = sorted(glob(name.replace("[", "[[]")))  # noqa: PTH207
    if not (found or is_existing_path(name)):  # a renamed trace is found by its former pattern
        raise BadInput(f"{name}: no file matches this pattern")
    return found or [name]


def quote_argument(argument: str | Path) -> str:
    """Quote an argument of a printed command. cmd and PowerShell share only double quotes."""
    word = str(argument)
    if os.name != "nt":
        return shlex.quote(word)
    if re.fullmatch(r"[\w./:=+-]+", word):
        return word
    # A program's own parser takes the backslashes before a quote for escapes.
    word = re.sub(r'\\+(?="|\Z)', r"\g<0>\g<0>", word).replace('"', '""')
    return '"' + _POWERSHELL_SYNTAX.sub(r"`\g<0>", word) + '"'


def quote_path(path: str | Path) -> str:
    """Quote a path of a printed command. Every shell takes slashes."""
    return quote_argument(with_slashes(path))


def use_utf8_output() -> None:
    """Keep Windows from writing its code page to a file or pipe, and a CR into a diff's lines."""
    for stream in (sys.stdout, sys.stderr):
        if os.name == "nt" and isinstance(stream, TextIOWrapper) and not stream.isatty():
            encoding = None if os.environ.get("PYTHONIOENCODING") else "utf-8"
            stream.reconfigure(encoding=encoding, errors=stream.errors, newline="\n")
