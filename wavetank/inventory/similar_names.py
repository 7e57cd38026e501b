"""Tells a misspelt name from another name."""

from __future__ import annotations

import re
from difflib import SequenceMatcher


def is_typo(one: str, other: str) -> bool:
    """Return whether two names differ by a typo in one word, and not by a number or version."""
    words = one.split("-"), other.split("-")
    if len(words[0]) != len(words[1]) or re.sub(r"\d", "", one) == re.sub(r"\d", "", other):
        return False
    differing = [pair for pair in zip(*words, strict=True) if pair[0] != pair[1]]
    if len(differing) != 1:
        return False
    a, b = differing[0]
    edits = [each for each in SequenceMatcher(None, a, b).get_opcodes() if each[0] != "equal"]
    size, length = sum(max(i2 - i1, j2 - j1) for _, i1, i2, j1, j2 in edits), max(len(a), len(b))
    if size == 1:
        return length >= (4 if len(a) != len(b) else 5)
    return size == 2 and (length >= 8 or (length >= 3 and sorted(a) == sorted(b)))
