"""Numbers of things in words: ``1 group``, ``2,000 groups``."""

from __future__ import annotations


def format_count(number: int, thing: str, things: str = "") -> str:
    """``number`` with the noun in the form that fits; ``things`` is a plural that is irregular."""
    return f"{number:,} {thing if number == 1 else things or thing + 's'}"
