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
    distance = sum(max(i2 - i1, j2 - j1) for _, i1, i2, j1, j2 in edits)
    length = max(len(a), len(b))
    # Short words often differ by a letter or two and are still different words, so each edit
    # distance needs a minimum length. Swapped letters count from three letters on.
    if distance == 1:
        return length >= (4 if len(a) != len(b) else 5)
    return distance == 2 and (length >= 8 or (length >= 3 and sorted(a) == sorted(b)))


def normalize_service_name(name: str) -> str:
    """Return a name without its hyphens, and without a word for Service."""
    return re.sub(r"-?(svc|service)$|^svc-|-", "", name)


def differs_by_inserted_words(one: str, other: str) -> bool:
    """Return whether one name is the other with words inserted: ``a-b-db`` and ``a-db``."""
    short, long = sorted((one.split("-"), other.split("-")), key=len)
    return len(short) < len(long) and any(
        short == long[:split] + long[split - len(short) :] for split in range(1, len(short))
    )


def is_templated_name_variant(name: str, declared: str) -> bool:
    """Return whether a name is the declared one, but for what templates add to names.

    A further suffix or prefix is no variant: it usually names another component or installation.
    """
    is_same = normalize_service_name(name) == normalize_service_name(declared)
    return is_same or declared.endswith(f"-{name}") or differs_by_inserted_words(name, declared)
