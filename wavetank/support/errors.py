"""What the user gave us is wrong: one clear message, exit code 2, nothing written."""

from __future__ import annotations

from collections.abc import Iterable
from difflib import get_close_matches


class BadInput(Exception):
    """Bad input. The message names the file, line or field, and says what would be right."""


LONGEST = 100
"""Longer words are no misspelling of anything, and slow to compare."""


def nearest(word: str, known: Iterable[str]) -> str:
    """``; did you mean 'raft'?`` for the known words nearest to ``word``, or nothing.

    Case does not matter, and the known words are shown as they are written.
    """
    written = {name.lower(): name for name in sorted(known)}
    if len(word) > LONGEST:
        return ""
    close = get_close_matches(word.lower(), written, n=3, cutoff=0.5)
    if not close:
        return ""
    return "; did you mean " + " or ".join(repr(written[name]) for name in close) + "?"


def shortened(name: str) -> str:
    """A name in a message, which must not be longer than a line or two."""
    return name if len(name) <= LONGEST else f"{name[:60]}... ({len(name)} characters)"


def shown(value: object) -> str:
    """What was found, as it stands in the file, in a message of a line or two."""
    return shortened(repr(value))
