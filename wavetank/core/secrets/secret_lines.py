"""Hides the short lines of a secret value of several lines, where a message quotes two in a row.

Any file may have a line such as ``port: 80``, so only its surroundings show that a message quotes
the value. The pytest plugin imports this in every run, so it must not import the simulator.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from itertools import pairwise

from wavetank.core.secrets.secret_annotations import MIN_FRAGMENT_LENGTH, REDACTED

NEIGHBOURING_LINES: set[tuple[str, str]] = set()
"""The pairs of successive lines in secret values, of which at least one line is short."""

_MIN_PAIR_LENGTH = 4
"""The fewest characters of a pair. Any message may have a shorter one, as in ``1, 2``."""

_WORD_CHARACTER = re.compile(r"\w")
_START = r"(?:(?<!\w)|(?<=\\[nrt]))"
_GAP = r"""(?:\\[nrt]|\bb(?=['"])|(?<=\n)E(?= )|\W){1,80}?"""
"""Matches what a list, a ``repr``, a diff, pytest's margin or ``join`` puts between two lines."""


def lines_of(text: str) -> list[str]:
    """Return the lines of a value, without those that have only punctuation."""
    return list(filter(_WORD_CHARACTER.search, text.splitlines()))


def quoted_spellings(line: str) -> tuple[str, ...]:
    """Return a line as it is, and as Python and JSON spell it between their quotes."""
    literals = repr(line), ascii(line), json.dumps(line), repr(line.encode(errors="replace"))[1:]
    return line, *(each[1:-1] for each in literals)


def register_neighbours(lines: Iterable[str]) -> None:
    """Hide these lines wherever a message has two of them in their order."""
    for first, second in pairwise(map(str.strip, lines)):
        is_short = min(len(first), len(second)) < MIN_FRAGMENT_LENGTH
        if is_short and len(first + second) >= _MIN_PAIR_LENGTH:
            pairs = zip(quoted_spellings(first), quoted_spellings(second), strict=True)
            NEIGHBOURING_LINES.update(pairs)


def hide_neighbouring_lines(text: str) -> str:
    """Return a text in which each quoted pair of a secret's lines is redacted."""
    parts = []
    position = 0
    for start, stop in sorted(_spans_of_neighbours(text)):
        if start >= position:
            parts += [text[position:start], REDACTED]
        position = max(position, stop)
    return "".join(parts) + text[position:]


def _spans_of_neighbours(text: str) -> Iterator[tuple[int, int]]:
    for first, second in tuple(NEIGHBOURING_LINES):  # a served cluster's thread may add some
        if first in text and second in text:
            pattern = rf"{_START}({re.escape(first)})(?={_GAP}({re.escape(second)})(?!\w))"
            for found in re.finditer(pattern, text):
                yield from (found.span(1), found.span(2))
