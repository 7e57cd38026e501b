"""Formatting of counts with a singular or plural noun: ``1 group``, ``2,000 groups``."""

from __future__ import annotations


def format_count(number: int, thing: str, things: str = "") -> str:
    """Format ``number`` with the singular or plural noun. ``things`` is an irregular plural."""
    return f"{number:,} {thing if number == 1 else things or thing + 's'}"
