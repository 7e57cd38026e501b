"""Parser for the subset of EDN that Jepsen histories use (github.com/edn-format/edn).

Atoms stay as their source text, because values are only compared and displayed. ``nil`` becomes
None. A vector, list, set or map becomes a tuple of its elements. Tags are dropped.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

_TOKEN = re.compile(r'"(?:[^"\\]|\\.)*"|[\[\](){}]|[^\s,\[\](){}"]+')
_CLOSING = {"[": "]", "(": ")", "{": "}"}

MAX_DEPTH = 100


def parse_edn(text: str) -> Iterator[Any]:
    """Yield the top-level values in a text. Raises ``ValueError`` for unbalanced brackets."""
    inside: list[tuple[str, list[Any]]] = []
    for token in _TOKEN.findall(text):
        value = None if token in ("nil", "null") else token
        if token in _CLOSING:
            inside.append((_CLOSING[token], []))
            if len(inside) > MAX_DEPTH:
                raise ValueError(f"brackets are nested more than {MAX_DEPTH} levels deep")
            continue
        if token in "])}":
            if not inside or inside[-1][0] != token:
                raise ValueError(f"unmatched {token}")
            value = tuple(inside.pop()[1])
        elif token.startswith("#"):
            continue
        if inside:
            inside[-1][1].append(value)
        else:
            yield value
    if inside:
        raise ValueError(f"missing closing {inside[-1][0]}")


def format_edn(value: Any) -> str:
    """Format a parsed value as EDN, for example ``[1 nil]``."""
    if isinstance(value, tuple):
        return f"[{' '.join(map(format_edn, value))}]"
    return "nil" if value is None else str(value)
