"""Recognises the files that a tool writes or copies, where it would overwrite a fix."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path

from wavetank.core.platforms import relative_path
from wavetank.manifests.confinement import git_root

HEADER_BYTES = 2_000

_LEADING_COMMENTS = re.compile(rb"(?:\s*(?:#.*|---))*")
_MARKER = re.compile(
    rb"(?i)\b(do not|don't) (manually )?(edit|modify)\b(?! (the|these|below|above)\b)"
    rb"|\b(auto-?|automatically |code |(file|manifest) (is|was) )generated\b"
    rb"|# *generated (by|from|with)\b"
    rb"|# Source: \S+/templates/"
)
_GENERATED_PATH = re.compile(
    r"(^|/)(vendor|vendored|third[-_]party|upstream|generated|rendered)/"
    r"|(^|/)gotk-(components|sync)\.yaml$|[._-]generated\.ya?ml$"
)


def path_in_repository(real: str) -> str:
    """Return a real path relative to its Git repository, or else to the current directory."""
    return relative_path(real, git_root(str(Path(real).parent)) or os.path.realpath(os.curdir))


def is_generated_file(file: str) -> bool:
    """Return whether a file's path in its repository, or its first comment, says so.

    Examples are ``vendor/redis/values.yaml``, ``# DO NOT EDIT``, and the output of Helm.
    """
    real = os.path.realpath(file)
    if _GENERATED_PATH.search(path_in_repository(real)):
        return True
    if not Path(real).is_file():
        return False
    with suppress(OSError), Path(real).open("rb") as stream:
        header = _LEADING_COMMENTS.match(stream.read(HEADER_BYTES))
        return bool(header and _MARKER.search(header[0]))
    return False
