"""Formatting of counts: ``1 group``, ``2,000 groups``, ``a, b and 7 more``."""

from __future__ import annotations

from collections.abc import Iterable, Sequence


def format_count(number: int, thing: str, things: str = "") -> str:
    """Format ``number`` with the singular or plural noun. ``things`` is an irregular plural."""
    return f"{number:,} {thing if number == 1 else things or thing + 's'}"


def join_first(names: Sequence[str], limit: int = 3, separator: str = ", ") -> str:
    """Join up to ``limit`` names, and count the others."""
    more = f" and {len(names) - limit:,} more" if len(names) > limit else ""
    return separator.join(names[:limit]) + more


def join_with_others(names: Sequence[str], most: int = 3, separator: str = ", ") -> str:
    """Join the first names and count the rest, as in ``a, b, c and 2 others``."""
    more = f" and {format_count(len(names) - most, 'other')}" if len(names) > most else ""
    return separator.join(names[:most]) + more


def first_items(items: Sequence[str], limit: int) -> list[str]:
    """Return up to ``limit`` items, and then one such as ``and 7 more`` if there are others."""
    more = [f"and {len(items) - limit:,} more"] if len(items) > limit else []
    return [*items[:limit], *more]


def abbreviate_names(names: Iterable[str], most: int = 4) -> str:
    """Join up to ``most`` distinct names, as in ``a, b, c, d and 7 more``."""
    return join_first(list(dict.fromkeys(names)), most)


def plural_of(kind: str) -> str:
    """Return the plural of a kind's name."""
    if kind == "Endpoints":
        return kind
    if kind.endswith("y") and not kind.endswith("ay"):
        return f"{kind[:-1]}ies"
    return f"{kind}es" if kind.endswith("s") else f"{kind}s"
