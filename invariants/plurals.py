"""Formatting of counts with a singular or plural noun: ``1 group``, ``2,000 groups``."""

from __future__ import annotations


def format_count(number: int, thing: str, things: str = "") -> str:
    """Format ``number`` with the singular or plural noun. ``things`` is an irregular plural."""
    return f"{number:,} {thing if number == 1 else things or thing + 's'}"


def plural_of(kind: str) -> str:
    """Return the plural of a kind's name."""
    if kind == "Endpoints":
        return kind
    if kind.endswith("y") and not kind.endswith("ay"):
        return f"{kind[:-1]}ies"
    return f"{kind}es" if kind.endswith("s") else f"{kind}s"
